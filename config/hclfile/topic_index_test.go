package hclfile

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAFilterRemovesOnlyWholeBlocksOfOtherTopics(t *testing.T) {
	const (
		a = `topic "a" {
  partitions = 1
}
`
		b       = "topic \"b\" {}\n"
		named   = "topic \"b\" { name = \"a\" }\n"
		heredoc = `locals {
  x = <<EOT
}
topic "b" {}
EOT
}
`
	)
	var index TopicIndex
	for name, c := range map[string]struct {
		src     string
		removes bool
	}{
		"between other blocks":      {a + b + "locals {}\n" + named, true},
		"in a comment":              {a + "/*\n" + b + "*/\n", false},
		"in a heredoc":              {heredoc, false},
		"before an indented block":  {b + "  topic \"a\" {}\n", false},
		"in a file that has errors": {b + "topic {", false},
		"with another type":         {"absent_topic \"b\" {}\n", false},
		"without a label":           {"topic {}\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			want := c.src
			if c.removes {
				want = a + "locals {}\n" + named
			}
			assert.Equal(t, want, string(index.Filter([]byte(c.src), func(topic string) bool { return topic == "a" })))
		})
	}
}
