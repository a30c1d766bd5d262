package hclfile

import (
	"regexp"

	"github.com/hashicorp/hcl/v2"
)

// TopicIndex remembers which parts of files are the blocks of single topics. Versions of a file have most
// of these in common, so a reader of a few topics in many versions parses the others only once. The zero
// value is ready for use.
type TopicIndex struct {
	topics map[string]string // by the text of a part that parses: the topic that is all it declares, or ""
}

// blockStart matches the lines that can begin a top-level block in a formatted file.
var blockStart = regexp.MustCompile(`\n[a-z_]+ ["{]`)

// Filter returns the text of a file without the blocks of other topics than those to keep. It leaves blocks
// with the attribute name, since only their evaluation shows what they declare.
func (x *TopicIndex) Filter(src []byte, keep func(topic string) bool) (filtered []byte) {
	for rest := src; len(rest) > 0; {
		part := rest
		if next := blockStart.FindIndex(rest); next != nil {
			part = rest[:next[0]+len("\n")]
		}
		topic, parses := x.topicOf(part)
		if !parses { // the file has an error, or the part ends within a block, a comment or a heredoc
			return src
		}
		if topic == "" || keep(topic) {
			filtered = append(filtered, part...)
		}
		rest = rest[len(part):]
	}
	return filtered
}

func (x *TopicIndex) topicOf(part []byte) (topic string, parses bool) {
	if topic, parses = x.topics[string(part)]; parses {
		return topic, true
	}
	blocks, parses := parseBlocks("", part, hcl.InitialPos)
	if !parses {
		return "", false
	}
	if len(blocks) == 1 && blocks[0].Type == "topic" && len(blocks[0].Labels) == 1 && blocks[0].Body.Attributes["name"] == nil {
		topic = blocks[0].Labels[0]
	}
	if x.topics == nil {
		x.topics = map[string]string{}
	}
	x.topics[string(part)] = topic
	return topic, true
}
