package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/config/internal/budget"
	"ballast/internal/phrase"
)

// This file reads the variable blocks, and decides their values from defaults, -var, -var-file and the
// environment.

// variable is a variable block.
type variable struct {
	name string
	at   hcl.Range
	// declaredType is cty.DynamicPseudoType if the block has no type.
	declaredType cty.Type
	// defaults has the default values of the type's optional attributes.
	defaults *typeexpr.Defaults
	// defaultExpr is the expression of the attribute "default", or nil.
	defaultExpr hclsyntax.Expression
	sensitive   bool
	validations []*block
	// input is nil unless a value is given from outside of the block.
	input  *input
	failed bool
	// The field unset is true if the variable has no value, and the only cluster blocks that use it
	// are those of other clusters. That is an error only if an expression refers to it.
	unset bool
	// value is unknown if there is an error.
	value cty.Value
}

// input is a value that is given for a variable. It is either an expression from a file, or a text from -var
// or the environment.
type input struct {
	expr hclsyntax.Expression
	text string
	// The field from names the origin of the value, such as "-var", for messages.
	from string
}

// variablePrefix begins the names of the environment variables that give values to variables.
const variablePrefix = "BALLAST_VAR_"

// readVariables reads the variable blocks, and decides the values of those that are not sensitive.
func (l *loader) readVariables() {
	l.variables = map[string]*variable{}
	for _, b := range l.blocks["variable"] {
		v := l.readVariable(b)
		if first := l.variables[v.name]; first != nil {
			l.add(duplicateError("variable "+phrase.Quote(v.name), "duplicate_variable", first.at, v.at))
			continue
		}
		l.variables[v.name] = v
	}
	inputs := l.inputs()
	values := map[string]cty.Value{}
	for _, name := range slices.Sorted(maps.Keys(l.variables)) {
		v := l.variables[name]
		v.input = inputs[name]
		switch {
		case v.sensitive: // See readSensitiveVariables.
		case v.input == nil && v.defaultExpr == nil && l.isForOtherClusters(v):
			v.unset = true
		case l.isOutsideOfCommit(v):
			inCommit := l.evaluateOutsideOfCommit(v)
			if v.defaultExpr != nil {
				values[name] = inCommit
			}
		default:
			l.evaluateVariable(v)
			values[name] = v.value
		}
	}
	l.ctx.Variables["var"] = cty.ObjectVal(values)
	l.validateVariables()
}

// readSensitiveVariables decides the values of the sensitive variables, which only the cluster block sees.
// With Options.Offline they stay unknown. A variable that only other clusters use also stays unknown, because
// a CI job has only the secrets of its own cluster.
func (l *loader) readSensitiveVariables() {
	for _, name := range slices.Sorted(maps.Keys(l.variables)) {
		if v := l.variables[name]; v.sensitive && !l.options.Offline && !l.isForOtherClusters(v) {
			l.evaluateVariable(v)
		}
	}
}

// isForOtherClusters reports whether the blocks of other clusters use a variable, and the chosen one does not.
func (l *loader) isForOtherClusters(v *variable) bool {
	return slices.ContainsFunc(l.blocks["cluster"], v.isUsedBy) && !v.isUsedBy(l.cluster)
}

// isUsedBy reports whether an expression in a block refers to the variable.
func (v *variable) isUsedBy(b *hcl.Block) bool {
	syntax := &hclsyntax.Block{Type: b.Type, Body: b.Body.(*hclsyntax.Body)}
	return hclfile.UsedNames([]*hclsyntax.Block{syntax}, []string{b.Type}).Has("var", v.name)
}

func (l *loader) evaluateVariable(v *variable) {
	if v.defaultExpr != nil {
		v.value = l.evaluateInput(v, &input{expr: v.defaultExpr, from: "default"})
	}
	if v.input != nil {
		v.value = l.evaluateInput(v, v.input)
	} else if v.defaultExpr == nil && !v.failed {
		l.add(v.missing())
	}
}

// missing is the error for a variable without a value.
func (v *variable) missing() diag.Diagnostic {
	detail := fmt.Sprintf("Set it with -var %s=…, in a -var-file or in the environment variable %s.",
		v.name, variablePrefix+v.name)
	return diag.ErrorAt("missing_variable", "No value for variable "+phrase.Quote(v.name), detail, v.at)
}

// isOutsideOfCommit reports whether a commit is being loaded, and the variable's value is not in that commit.
// That is the case if the value is given from outside, or if the variable has no default.
func (l *loader) isOutsideOfCommit(v *variable) bool {
	return l.options.Commit != nil && !v.sensitive && (v.input != nil || v.defaultExpr == nil)
}

// evaluateOutsideOfCommit handles a variable whose value is not in the commit. It sets v.value,
// which only the cluster block sees. It returns the variable's default. Other blocks can see only
// that default, so that they mean the same in every CI job.
func (l *loader) evaluateOutsideOfCommit(v *variable) (inCommit cty.Value) {
	if v.defaultExpr != nil {
		inCommit = l.evaluateInput(v, &input{expr: v.defaultExpr, from: "default"})
	}
	defer l.budget.SetAside()()
	isUsed := slices.ContainsFunc(l.blocks["cluster"], v.isUsedBy)
	canStayUnknown := v.input == nil && l.options.Offline // Nothing connects, so a missing value is no error.
	switch {
	case v.input != nil && !isUsed:
		l.add(outsideOfCommit(v, v.at))
	case isUsed && !canStayUnknown:
		l.evaluateVariable(v)
	}
	return inCommit
}

// outsideOfCommit returns the error for the use of a variable whose value is not in the commit.
func outsideOfCommit(v *variable, at hcl.Range) diag.Diagnostic {
	origin, fix := "It has no default.", "Give it a default."
	if v.input != nil {
		origin, fix = "It comes from "+v.input.from+".", "Remove that value, and make it the default."
	}
	summary := "Variable " + phrase.Quote(v.name) + " must get its value from its default"
	detail := origin + " In a review and a merge, only the cluster block can use values from flags or the environment, " +
		"so that a commit means the same in every job. " + fix
	return diag.ErrorAt("variable_not_in_repository", summary, detail, at)
}

// checkInCommit reports whether a block other than cluster can use a variable, and adds a diagnostic if the
// variable's value is not in the commit. In a team's folder, a variable with a default causes only a warning.
// Otherwise, the flags of a job could decide whether the team is Broken.
func (l *loader) checkInCommit(v *variable, at hcl.Range) bool {
	if !l.isOutsideOfCommit(v) {
		return true
	}
	d := outsideOfCommit(v, at)
	if l.team != nil && v.defaultExpr != nil {
		d.Severity = diag.SeverityWarning
	}
	l.Set.Add(d) // Unlike l.add, this sets no address, so an error stops the whole folder.
	return d.Severity == diag.SeverityWarning
}

// publicVariables returns the object var as the cluster block sees it, without the sensitive variables.
func (l *loader) publicVariables() map[string]cty.Value {
	values := map[string]cty.Value{}
	for name, v := range l.variables {
		if !v.sensitive {
			values[name] = v.value
		}
	}
	return map[string]cty.Value{"var": cty.ObjectVal(values)}
}

// validateVariables evaluates the validation blocks.
func (l *loader) validateVariables() {
	in := scope{ctx: l.ctx.NewChild(), seesOutsideValues: true, allowsUnknown: l.options.Commit != nil}
	in.ctx.Variables = l.publicVariables()
	for _, name := range slices.Sorted(maps.Keys(l.variables)) {
		if l.variables[name].unset {
			continue
		}
		for _, b := range l.variables[name].validations {
			condition := b.expression("condition")
			if message := l.evaluateCondition(condition, b.expression("error_message"), in); message != "" {
				summary := "Invalid value for variable " + phrase.Quote(name)
				l.add(diag.ErrorAt("invalid_variable", summary, message, condition.Range()))
			}
		}
	}
}

func (l *loader) readVariable(syntax *hcl.Block) *variable {
	b := l.open(syntax, l.ctx)
	v := &variable{name: syntax.Labels[0], at: syntax.DefRange, declaredType: cty.DynamicPseudoType, value: cty.DynamicVal}
	if !hclsyntax.ValidIdentifier(v.name) {
		b.fail("invalid_name", "Invalid variable name "+phrase.Quote(v.name),
			"Use letters, digits, '_' and '-', and begin with a letter.", syntax.LabelRanges[0])
	}
	var description string
	read(b, "description", &description, asText)
	read(b, "sensitive", &v.sensitive, asBool)
	v.defaultExpr = b.expression("default")
	if e := b.expression("type"); e != nil {
		wanted, defaults, diags := typeexpr.TypeConstraintWithDefaults(e)
		for _, d := range diag.FromHCL(diags, "invalid_type") {
			*b.failed = true
			l.add(d)
		}
		if !diags.HasErrors() {
			v.declaredType = wanted
			v.defaults = defaults
		}
	}
	v.validations = b.innerBlocks("validation")
	v.failed = *b.failed
	return v
}

// inputs returns the values that are given for variables from outside of their blocks. -var wins over
// -var-file, and -var-file wins over the environment.
func (l *loader) inputs() map[string]*input {
	out := map[string]*input{}
	for name, v := range l.variables {
		if v.sensitive && l.isForOtherClusters(v) {
			continue
		}
		if text, ok := l.options.Env(variablePrefix + name); ok {
			out[name] = &input{text: text, from: variablePrefix + name}
		}
	}
	for _, path := range l.options.VarFiles {
		for _, a := range l.readVarFile(path) {
			if l.variables[a.Name] == nil {
				l.reportUndeclared(diag.SeverityWarning, a.Name, a.NameRange)
				continue
			}
			out[a.Name] = &input{expr: a.Expr, from: path}
		}
	}
	for _, arg := range l.options.Vars {
		name, text, ok := strings.Cut(arg, "=")
		switch {
		case !ok || name == "":
			l.add(diag.ErrorAt("invalid_variable", "Invalid -var", "Write it as -var NAME=VALUE.", hcl.Range{}))
		case l.variables[name] == nil:
			l.reportUndeclared(diag.SeverityError, name, hcl.Range{})
		default:
			out[name] = &input{text: text, from: "-var"}
		}
	}
	return out
}

// readVarFile returns the attributes of a -var-file, and reports its errors.
func (l *loader) readVarFile(path string) []*hclsyntax.Attribute {
	src, err := hclfile.Read(path)
	if err != nil {
		l.add(diag.ErrorAt("unreadable", "Cannot read a -var-file", phrase.Sentence(err), hcl.Range{}))
		return nil
	}
	f := hclfile.Parse(path, src)
	l.files[path] = f
	for _, d := range f.Diags {
		l.add(d)
	}
	if f.Body == nil {
		return nil
	}
	l.budget.Meter(f.Body)
	for _, b := range f.Body.Blocks {
		l.add(diag.ErrorAt("unknown_block", "Unexpected block in a file of variables",
			"Such a file has only attributes: NAME = VALUE", b.TypeRange))
	}
	return inOrder(f.Body.Attributes)
}

// reportUndeclared reports a value for a variable that has no block.
func (l *loader) reportUndeclared(severity diag.Severity, name string, at hcl.Range) {
	if !l.isIncomplete && l.skippedVariables[name] == nil {
		suggestion := phrase.DidYouMean(name, slices.Sorted(maps.Keys(l.variables)))
		detail := cmp.Or(suggestion, "A value was passed for this variable, but no variable block declares it.")
		l.add(diag.New(severity, "undeclared_variable", "Undeclared variable "+phrase.Quote(name), detail, at))
	}
}

// evaluateInput returns a value for a variable, or reports what is wrong with it
// and returns an unknown one.
func (l *loader) evaluateInput(v *variable, in *input) cty.Value {
	at := v.at
	wanted := v.declaredType
	var value cty.Value
	var err error
	switch {
	case in.expr != nil:
		at = in.expr.Range()
		value, err = constantValue(in.expr)
	case v.textType().IsPrimitiveType(): // The text is taken literally, so -var env=prod needs no quotes.
		wanted = v.textType()
		value = cty.StringVal(in.text)
		err = budget.CheckText(in.text)
	default:
		value, err = l.parseValue(in.from, in.text)
	}
	if l.budget.SpendOn(value) != nil {
		l.reportBudget(at)
		return cty.DynamicVal
	}
	if err == nil {
		value, err = convert.Convert(v.withAttributeDefaults(value), wanted)
	}
	if err == nil {
		return value
	}
	detail := fmt.Sprintf("The value from %s must have type %s", in.from, typeexpr.TypeString(wanted))
	if !v.sensitive && !wanted.IsPrimitiveType() {
		detail += ": " + err.Error()
	}
	detail = strings.TrimSuffix(detail, ".") + "."
	l.add(diag.ErrorAt("invalid_variable", "Invalid value for variable "+phrase.Quote(v.name), detail, at))
	return cty.DynamicVal
}

// withAttributeDefaults fills in the optional attributes that a value lacks.
func (v *variable) withAttributeDefaults(value cty.Value) cty.Value {
	if v.defaults == nil || value.IsNull() {
		return value
	}
	return v.defaults.Apply(value)
}

// textType returns the type that a value from -var or the environment is converted to. It is the declared
// type, or else the type of the default, or else string.
func (v *variable) textType() cty.Type {
	if v.declaredType != cty.DynamicPseudoType {
		return v.declaredType
	}
	if v.value.IsKnown() && !v.value.IsNull() {
		return v.value.Type()
	}
	return cty.String
}

// parseValue evaluates HCL from the command line or the environment.
func (l *loader) parseValue(name, text string) (cty.Value, error) {
	if d := hclfile.CheckLimits(name, []byte(text)); d != nil {
		return cty.DynamicVal, errors.New(d.Detail)
	}
	e, diags := hclsyntax.ParseExpression([]byte(text), name, hcl.InitialPos)
	if diags.HasErrors() {
		return cty.DynamicVal, errors.New(diags[0].Detail)
	}
	l.budget.Meter(e)
	return constantValue(e)
}

// constantValue evaluates an expression that must not use variables or functions.
func constantValue(e hclsyntax.Expression) (cty.Value, error) {
	value, diags := e.Value(nil)
	if diags.HasErrors() {
		return cty.DynamicVal, errors.New(diags[0].Detail)
	}
	return value, nil
}
