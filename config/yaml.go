package config

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	ctyyaml "github.com/zclconf/go-cty-yaml"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"go.yaml.in/yaml/v3"

	"ballast/config/internal/budget"
)

// yamlDecode is the language's function yamldecode. go-cty-yaml has no limits and does not export its parser, so
// another library reads the text first.
var yamlDecode = function.New(&function.Spec{
	Params: ctyyaml.YAMLDecodeFunc.Params(),
	Type:   function.StaticReturnType(cty.DynamicPseudoType),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		text, err := safeYAML(budget.TextOf(args[0]))
		if err != nil {
			return cty.NilVal, err
		}
		return ctyyaml.YAMLDecodeFunc.Call([]cty.Value{cty.StringVal(text)})
	},
})

// tagDirective matches %TAG wherever a line could start. Parsers copy its prefix into each node that uses it.
var tagDirective = regexp.MustCompile(`(^|[^ -~\t])%TAG[ \t]`)

// safeYAML rejects YAML that is invalid or is nested too deeply. It also rejects aliases, merge keys and %TAG, with
// which a short text can describe any amount of work.
//
// It returns the text with quotes around each value that would be a huge number, such as the commit ID 12e4567.
func safeYAML(text string) (string, error) {
	if tagDirective.MatchString(text) {
		return "", errors.New("the YAML directive %TAG is not supported. Remove it, and its tags")
	}
	decoder := yaml.NewDecoder(strings.NewReader(text))
	var document yaml.Node
	if err := decoder.Decode(&document); err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	hasQuoted, err := checkYAMLNodes(document.Content, 0)
	if err != nil || !hasQuoted {
		return text, err
	}
	if err := decoder.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return "", errors.New("only a single YAML document is allowed")
	}
	quoted, err := yaml.Marshal(document.Content[0])
	return string(quoted), err
}

// checkYAMLNodes checks nodes and their children, and prepares them for being written as text again. It quotes the
// values that would be huge numbers, and reports whether there are any.
func checkYAMLNodes(nodes []*yaml.Node, depth int) (hasQuoted bool, err error) {
	for _, node := range nodes {
		node.HeadComment, node.LineComment, node.FootComment = "", "", ""
		// YAML allows underscores between the digits of a number.
		isHuge := budget.IsHugeNumber(strings.ReplaceAll(node.Value, "_", ""))
		isQuoted := node.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0
		switch {
		case depth > budget.MaxValueDepth:
			return false, fmt.Errorf("the YAML is nested more than %d levels deep", budget.MaxValueDepth)
		case node.Kind == yaml.AliasNode || node.Tag == "!!merge" || node.Value == "<<":
			return false, fmt.Errorf("line %d: YAML aliases and merge keys are not supported. "+
				"Repeat the value, or combine values with merge()", node.Line)
		case isHuge && node.Style&yaml.TaggedStyle != 0 && node.Tag != "!!str":
			return false, fmt.Errorf("line %d has a huge number", node.Line)
		case isHuge && !isQuoted:
			node.Style, node.Tag, hasQuoted = yaml.DoubleQuotedStyle, "!!str", true
		case node.Tag == "!!null" && node.Value == "":
			node.Value = "null" // Between braces, an empty value would be written as an empty string.
		}
		hasQuotedChild, err := checkYAMLNodes(node.Content, depth+1)
		if err != nil {
			return false, err
		}
		hasQuoted = hasQuoted || hasQuotedChild
	}
	return hasQuoted, nil
}
