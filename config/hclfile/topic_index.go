package hclfile

import (
	"regexp"

	"github.com/hashicorp/hcl/v2"
)

// TopicIndex speeds up reading a few topics from many versions of a configuration. It remembers which topic
// each part of a file declares. Versions of a file have most blocks in common, so the blocks of other topics
// are parsed only once. The zero value is ready for use.
type TopicIndex struct {
	// topics caches the results of topicOf, for each text that parses.
	topics map[string]string
}

// blockStart matches the lines that can begin a top-level block in a formatted file.
var blockStart = regexp.MustCompile(`\n[a-z_]+ ["{]`)

// Filter returns the text of a file without the topic blocks for which keep returns false. It
// keeps every block that has a "name" attribute, because only evaluation shows which topic such a
// block declares. The remaining blocks can have other line numbers than before.
//
// Filter cuts the file into parts at the matches of blockStart. That is only a guess, but both mistakes are harmless:
//   - After a cut inside a block, a comment or a heredoc, a part does not parse. Filter then returns the whole text.
//   - After a missed cut, a part has several blocks. Filter keeps such a part.
func (x *TopicIndex) Filter(src []byte, keep func(topic string) bool) (filtered []byte) {
	for rest := src; len(rest) > 0; {
		part := rest
		if next := blockStart.FindIndex(rest); next != nil {
			nextBlock := next[0] + len("\n") // The match begins with the newline that ends this part.
			part = rest[:nextBlock]
		}
		topic, parses := x.topicOf(part)
		if !parses { // The cut was wrong, or the file has an error.
			return src
		}
		if topic == "" || keep(topic) {
			filtered = append(filtered, part...)
		}
		rest = rest[len(part):]
	}
	return filtered
}

// topicOf returns the topic that a part of a file declares. It returns "" unless the text is a single topic block
// whose label is the topic's name.
func (x *TopicIndex) topicOf(part []byte) (topic string, parses bool) {
	if topic, isKnown := x.topics[string(part)]; isKnown {
		return topic, true
	}
	blocks, parses := parseBlocks("", part, hcl.InitialPos)
	if !parses {
		return "", false
	}
	isOneTopic := len(blocks) == 1 && blocks[0].Type == "topic" && len(blocks[0].Labels) == 1
	if isOneTopic && blocks[0].Body.Attributes["name"] == nil {
		topic = blocks[0].Labels[0]
	}
	if x.topics == nil {
		x.topics = map[string]string{}
	}
	x.topics[string(part)] = topic
	return topic, true
}
