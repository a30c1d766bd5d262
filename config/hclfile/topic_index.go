package hclfile

import (
	"regexp"

	"github.com/hashicorp/hcl/v2"
)

// TopicIndex speeds up reading a few topics from many versions of a configuration. It remembers which topic
// each piece of text declares. Versions of a file have most blocks in common, so the blocks of other topics
// are parsed only once. The zero value is ready for use.
type TopicIndex struct {
	// topics maps the text of a valid topic block to the topic's name. It maps any other valid HCL to "".
	topics map[string]string
}

// blockStart matches the lines that can begin a top-level block in a formatted file.
var blockStart = regexp.MustCompile(`\n[a-z_]+ ["{]`)

// Filter returns the text of a file without the topic blocks for which keep returns false. It
// keeps every block that has a "name" attribute, because only evaluation shows which topic such a
// block declares. If a piece of the file does not parse on its own, Filter returns the whole text.
func (x *TopicIndex) Filter(src []byte, keep func(topic string) bool) (filtered []byte) {
	for rest := src; len(rest) > 0; {
		part := rest
		if next := blockStart.FindIndex(rest); next != nil {
			nextBlock := next[0] + len("\n") // The match begins with the newline that ends this part.
			part = rest[:nextBlock]
		}
		topic, parses := x.topicOf(part)
		if !parses { // The file has an error, or the part ends inside a block, a comment or a heredoc.
			return src
		}
		if topic == "" || keep(topic) {
			filtered = append(filtered, part...)
		}
		rest = rest[len(part):]
	}
	return filtered
}

// topicOf returns the topic that a piece of text declares. It returns "" unless the text is a single topic block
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
