package e2etest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Unwrapped returns the output on one line, without the bars beside a message.
func Unwrapped(text string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "│", "")), " ")
}

// PrintedRemedy returns the lines to declare and the command of the first remedy with a purpose. Both are empty if
// the output has no such remedy.
func PrintedRemedy(purpose, output string) (lines, command string) {
	start := strings.ReplaceAll(regexp.QuoteMeta(purpose), " ", `\s+`)
	const oneLine, moreLines = ` [^\n]+`, `(?:\n +(?:[a-z_]+ +[="{]|"[a-z.]+" =|\})[^\n]*)+`
	m := regexp.MustCompile(start + `(?:,\s+declare(?:\s+this\s+in\s(?:[^:]|:\S)+)?:(` + oneLine + `|` + moreLines +
		`)(?:\s+Then run: ([^\n]+))?|: +(ballast [^\n]+))(\s+Then run: [^\n]+)?`).
		FindStringSubmatch(output)
	if m == nil {
		return "", ""
	}
	return m[1], m[2] + m[3] + m[4]
}

// PrintedBlocks returns the principal blocks that release a first ACL, with a principal for each placeholder.
func PrintedBlocks(t *testing.T, printed string) string {
	blocks, _ := PrintedRemedy(`With the clients' principals as labels, such as "User:app"`, printed)
	require.NotEmpty(t, blocks, printed)
	blocks = strings.ReplaceAll(blocks, `"STREAMS_APPLICATION"`, `"User:scorer"`)
	return regexp.MustCompile(`principal "([A-Z]+)"`).ReplaceAllString(blocks, `principal "User:$1"`) + "\n"
}

// Advice is a remedy as it is printed.
type Advice struct {
	// File is a new file in the folder that the remedy names.
	File, HCL string
	Command   []string
}

// AdviceIn returns the first remedy with a purpose. It must declare whole blocks, if anything.
func AdviceIn(t *testing.T, report, purpose string) (a Advice) {
	t.Helper()
	start := strings.ReplaceAll(regexp.QuoteMeta(purpose), " ", `\s+`)
	const declaration = `(?:,\s+declare(?:\s+this\s+in\s+(?:(\S+/)|the\s+top\s+folder))?:` +
		`( .+|(?:\n +(?:[a-z_]+ +[="{]|"|\}).*)+))`
	m := regexp.MustCompile(start + `(?:` + declaration + `(?:\s+Then run: (.+))?|: (.+))`).FindStringSubmatch(report)
	require.NotNil(t, m, "no advice %q in:\n%s", purpose, report)
	return Advice{File: m[1] + "advice.hcl", HCL: m[2], Command: strings.Fields(strings.ReplaceAll(m[3]+m[4], "'", ""))}
}
