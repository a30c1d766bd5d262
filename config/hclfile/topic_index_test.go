package hclfile

import "testing"

func TestAFilterRemovesOnlyWholeBlocksOfOtherTopics(t *testing.T) {
	const (
		a     = "topic \"a\" {\n  partitions = 1\n}\n"
		b     = "topic \"b\" {}\n"
		named = "topic \"b\" { name = \"a\" }\n"
	)
	var index TopicIndex
	for name, c := range map[string]struct {
		src     string
		removes bool
	}{
		"between other blocks":      {a + b + "locals {}\n" + named, true},
		"in a comment":              {a + "/*\n" + b + "*/\n", false},
		"in a heredoc":              {"locals {\n  x = <<EOT\n}\n" + b + "EOT\n}\n", false},
		"before an indented block":  {b + "  topic \"a\" {}\n", false},
		"in a file that has errors": {b + "topic {", false},
		"with another type":         {"absent_topic \"b\" {}\n", false},
		"without a label":           {"topic {}\n", false},
	} {
		want := c.src
		if c.removes {
			want = a + "locals {}\n" + named
		}
		if got := index.Filter([]byte(c.src), func(topic string) bool { return topic == "a" }); string(got) != want {
			t.Errorf("%s: got %s, want got = %v", name, got, want)
		}
	}
}
