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
//
// A git commit (Options.Commit) must have the same meaning in every CI job, whatever flags the job has. So when a
// commit is loaded, only the cluster block can use a value from -var, -var-file or the environment.
//
// For example, the variable env has the default "prod", and a job passes -var env=test:
//   - In the cluster block, var.env is "test".
//   - In a team's folder, var.env is "prod", and its use causes a warning.
//   - In any other block, the use of var.env is an error.

// variable is a variable block.
type variable struct {
	name string
	at   hcl.Range
	// declaredType is cty.DynamicPseudoType if the block has no type.
	declaredType cty.Type
	// attributeDefaults has the default values of the type's optional attributes.
	attributeDefaults *typeexpr.Defaults
	// defaultExpr is the expression of the attribute "default", or nil.
	defaultExpr hclsyntax.Expression
	sensitive   bool
	validations []*block
	// input is the value from -var, -var-file or the environment, or nil.
	input *input
	// failed means that the block has an error.
	failed bool
	// unset is true if the variable has no value, and only other clusters or a replaced login use it. The missing
	// value is an error only if an evaluated expression refers to the variable.
	unset bool
	// value is what the cluster block sees. It is unknown if there is an error.
	value cty.Value
}

// input is the unevaluated value of a variable. It is either an expression (from a -var-file or a
// default), or a text (from -var or the environment).
type input struct {
	expr hclsyntax.Expression
	text string
	// origin says where the value comes from, such as "-var". It appears in messages.
	origin string
}

// variablePrefix begins the names of the environment variables that give values to variables.
const variablePrefix = "BALLAST_VAR_"

// readVariables reads the variable blocks, and decides the values of those that are not sensitive.
func (l *loader) readVariables() {
	l.variables = map[string]*variable{}
	for _, b := range l.blocks["variable"] {
		v := l.readVariableBlock(b)
		if first := l.variables[v.name]; first != nil {
			l.add(duplicateError("variable "+phrase.Quote(v.name), "duplicate_variable", first.at, v.at))
			continue
		}
		l.variables[v.name] = v
	}
	inputs := l.inputs()
	forOtherBlocks := map[string]cty.Value{} // This becomes "var" in all blocks except the cluster block.
	for _, name := range slices.Sorted(maps.Keys(l.variables)) {
		v := l.variables[name]
		v.input = inputs[name]
		if v.sensitive {
			continue // See readSensitiveVariables.
		}
		if value, exists := l.decideValue(v); exists {
			forOtherBlocks[name] = value
		}
	}
	l.ctx.Variables["var"] = cty.ObjectVal(forOtherBlocks)
	l.validateVariables()
}

// decideValue sets v.value, which the cluster block sees, and returns the value that all other blocks see. The two
// differ only when a commit is loaded; see the example at the top of this file.
//
// If the other blocks get no value, exists is false. referenceError or checkInCommit then reports each use.
func (l *loader) decideValue(v *variable) (forOtherBlocks cty.Value, exists bool) {
	hasDefault := v.defaultExpr != nil
	hasValue := v.input != nil || hasDefault
	if !hasValue && (l.isForOtherClusters(v) || l.loginInputs["var."+v.name]) {
		v.unset = true
		return cty.NilVal, false
	}
	if l.isOutsideOfCommit(v) {
		defaultValue := l.evaluateDefault(v)
		l.evaluateForClusterBlock(v)
		return defaultValue, hasDefault
	}
	l.evaluateVariable(v)
	return v.value, true
}

// readSensitiveVariables decides the values of the sensitive variables, which only the cluster block sees.
// With Options.Offline or CallerSuppliesLogin they stay unknown. So does a variable that only other clusters use,
// because a CI job has only the secrets of its own cluster.
func (l *loader) readSensitiveVariables() {
	if l.options.Offline || l.options.CallerSuppliesLogin {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(l.variables)) {
		if v := l.variables[name]; v.sensitive && !l.isForOtherClusters(v) {
			l.evaluateVariable(v)
		}
	}
}

// isForOtherClusters reports whether the blocks of other clusters use a variable, and the chosen one does not.
func (l *loader) isForOtherClusters(v *variable) bool {
	return l.isUsedByAnyCluster(v) && !v.isUsedBy(l.cluster)
}

// isUsedByAnyCluster reports whether any cluster block uses a variable, whether or not that cluster is the chosen one.
func (l *loader) isUsedByAnyCluster(v *variable) bool {
	return slices.ContainsFunc(l.blocks["cluster"], v.isUsedBy)
}

// isUsedBy reports whether an expression in a block refers to the variable directly. A use through a local does not
// count.
func (v *variable) isUsedBy(b *hcl.Block) bool {
	// UsedNames takes blocks of package hclsyntax, and searches only those of the given kinds.
	blocks := []*hclsyntax.Block{{Type: b.Type, Body: b.Body.(*hclsyntax.Body)}}
	kinds := []string{b.Type}
	return hclfile.UsedNames(blocks, kinds).Has("var", v.name)
}

// evaluateVariable sets v.value to the variable's input, or else to its default.
func (l *loader) evaluateVariable(v *variable) {
	defaultValue := l.evaluateDefault(v)
	switch {
	case v.input != nil:
		v.value = l.evaluateInput(v, v.input, defaultValue)
	case v.defaultExpr != nil:
		v.value = defaultValue
	case !v.failed: // A block that already has an error gets no second one.
		l.add(v.missing())
	}
}

// evaluateDefault returns the default of a variable. The result is unknown if the default is missing or invalid.
func (l *loader) evaluateDefault(v *variable) cty.Value {
	if v.defaultExpr == nil {
		return cty.DynamicVal
	}
	return l.evaluateInput(v, &input{expr: v.defaultExpr, origin: "default"}, cty.DynamicVal)
}

// missing is the error for a variable without a value.
func (v *variable) missing() diag.Diagnostic {
	detail := fmt.Sprintf("Set it with -var %s=…, in a -var-file or in the environment variable %s.",
		v.name, variablePrefix+v.name)
	return diag.ErrorAt("missing_variable", "No value for variable "+phrase.Quote(v.name), detail, v.at)
}

// isOutsideOfCommit reports whether a commit is being loaded, and that commit does not decide the variable's value.
// Either an input overrides the default, or there is no default. Sensitive variables do not count, because only the
// cluster block can use them anyway.
func (l *loader) isOutsideOfCommit(v *variable) bool {
	usesDefault := v.input == nil && v.defaultExpr != nil
	return l.options.Commit != nil && !v.sensitive && !usesDefault
}

// evaluateForClusterBlock sets v.value for a variable whose value is not in the commit. Only cluster blocks can use
// such a value. If none of them uses the variable, v.value stays unknown, and an input for it is an error.
func (l *loader) evaluateForClusterBlock(v *variable) {
	// The value can differ between jobs, so it must not use up the evaluation budget of the commit.
	restoreBudget := l.budget.SetAside()
	defer restoreBudget()
	if !l.isUsedByAnyCluster(v) {
		if v.input != nil {
			l.add(notInCommitError(v, v.at))
		}
		return
	}
	if v.input == nil && l.options.Offline {
		return // Nothing connects, so a missing value is no error.
	}
	l.evaluateVariable(v)
}

// notInCommitError returns the error for the use of a variable whose value is not in the commit.
func notInCommitError(v *variable, at hcl.Range) diag.Diagnostic {
	origin, fix := "It has no default.", "Give it a default."
	if v.input != nil {
		origin, fix = "It comes from "+v.input.origin+".", "Remove that value, and make it the default."
	}
	summary := "Variable " + phrase.Quote(v.name) + " must get its value from its default"
	detail := origin + " In a review and a merge, only the cluster block can use values from flags or the environment, " +
		"so that a commit means the same in every job. " + fix
	return diag.ErrorAt("variable_not_in_repository", summary, detail, at)
}

// checkInCommit checks a use of a variable outside of the cluster block, and reports whether the use is allowed:
//   - If no commit is loaded, or the value is in the commit, the use is allowed.
//   - If an input overrides the default, a team's folder gets the default and a warning. The flags of a job must
//     not make a team's folder fail.
//   - Any other use is an error.
func (l *loader) checkInCommit(v *variable, at hcl.Range) bool {
	if !l.isOutsideOfCommit(v) {
		return true
	}
	d := notInCommitError(v, at)
	if isInTeamFolder := l.team != nil; isInTeamFolder && v.defaultExpr != nil {
		d.Severity = diag.SeverityWarning
		l.addForFolder(d)
		return true
	}
	l.addForFolder(d)
	return false
}

// addForFolder reports a diagnostic without an address. An error without an address stops all changes of the folder
// that is being read; see diag.IsGeneralError. l.add cannot do this: inside a principal block, it fills in that
// principal's address.
func (l *loader) addForFolder(d diag.Diagnostic) { l.Set.Add(d) }

// publicVariables returns the Variables for an hcl.EvalContext. The only key is "var". Its object has the values
// that the cluster block sees, except for the sensitive ones.
func (l *loader) publicVariables() map[string]cty.Value {
	values := map[string]cty.Value{}
	for name, v := range l.variables {
		if !v.sensitive {
			values[name] = v.value
		}
	}
	return map[string]cty.Value{"var": cty.ObjectVal(values)}
}

// validateVariables evaluates the validation blocks. They see the same values as the cluster block, except for secrets.
// A condition that refers to a sensitive variable is an error, even in that variable's own block.
func (l *loader) validateVariables() {
	// In a commit, a variable without a default can stay unknown. Its conditions then cannot be checked.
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

// readVariableBlock reads one variable block. It does not decide the value yet.
func (l *loader) readVariableBlock(syntax *hcl.Block) *variable {
	b := l.open(syntax, l.ctx)
	v := &variable{name: syntax.Labels[0], at: syntax.DefRange, declaredType: cty.DynamicPseudoType, value: cty.DynamicVal}
	if !hclsyntax.ValidIdentifier(v.name) {
		b.fail("invalid_name", "Invalid variable name "+phrase.Quote(v.name),
			"Use letters, digits, '_' and '-', and begin with a letter.", syntax.LabelRanges[0])
	}
	var description string // The description is only checked. ballast does not use it.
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
			v.attributeDefaults = defaults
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
			out[name] = &input{text: text, origin: variablePrefix + name}
		}
	}
	for _, path := range l.options.VarFiles {
		for _, a := range l.readVarFile(path) {
			if l.variables[a.Name] == nil {
				l.reportUndeclared(diag.SeverityWarning, a.Name, a.NameRange)
				continue
			}
			out[a.Name] = &input{expr: a.Expr, origin: path}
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
			out[name] = &input{text: text, origin: "-var"}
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
	f.RefuseMisleadingText()
	l.files[path] = f
	for _, d := range f.Diags {
		l.add(d)
	}
	if f.Body == nil {
		return nil
	}
	l.instrument(f.Body)
	for _, b := range f.Body.Blocks {
		l.add(diag.ErrorAt("unknown_block", "Unexpected block in a file of variables",
			"Such a file has only attributes: NAME = VALUE", b.TypeRange))
	}
	return inOrder(f.Body.Attributes)
}

// reportUndeclared reports a value for a variable that has no block.
func (l *loader) reportUndeclared(severity diag.Severity, name string, at hcl.Range) {
	// The block can be in a file that could not be parsed, or can have been skipped as unused.
	mayBeDeclared := l.isIncomplete || l.skippedVariables[name] != nil
	if !mayBeDeclared {
		suggestion := phrase.DidYouMean(name, slices.Sorted(maps.Keys(l.variables)))
		detail := cmp.Or(suggestion, "A value was passed for this variable, but no variable block declares it.")
		l.add(diag.New(severity, "undeclared_variable", "Undeclared variable "+phrase.Quote(name), detail, at))
	}
}

// evaluateInput returns the value that an input gives to a variable. After reporting an error, it returns an
// unknown value. defaultValue can be unknown, and only helps to choose the type of a text: see textType.
func (l *loader) evaluateInput(v *variable, in *input, defaultValue cty.Value) cty.Value {
	at := v.at
	if in.expr != nil {
		at = in.expr.Range()
	}
	value, wanted, err := l.unconvertedValue(v, in, defaultValue)
	if l.budget.SpendOn(value) != nil {
		l.reportBudget(at)
		return cty.DynamicVal
	}
	if err != nil {
		l.add(v.invalidInput(in, wanted, err, at))
		return cty.DynamicVal
	}
	if err := l.budget.CheckConversion(value, wanted); err != nil || l.budget.Err != nil {
		l.add(v.invalidInput(in, wanted, cmp.Or(err, l.budget.Err), at))
		return cty.DynamicVal
	}
	converted, err := convert.Convert(v.withAttributeDefaults(value), wanted)
	if err == nil {
		err = budget.CheckNumbers(converted)
	}
	if err != nil {
		cause := err
		if wanted.IsPrimitiveType() {
			cause = nil // It would only repeat the type, as in "a number is required".
		}
		l.add(v.invalidInput(in, wanted, cause, at))
		return cty.DynamicVal
	}
	return converted
}

// unconvertedValue returns the value of an input as it is written, and the type to convert that value to. The value is
// a valid cty.Value even if there is an error, so the caller can charge it to the budget.
func (l *loader) unconvertedValue(v *variable, in *input, defaultValue cty.Value) (cty.Value, cty.Type, error) {
	if in.expr != nil {
		value, err := l.constantValue(in.expr)
		return value, v.declaredType, err
	}
	if textType := v.textType(defaultValue); textType.IsPrimitiveType() {
		// The text is taken literally, so -var env=prod needs no quotes.
		return cty.StringVal(in.text), textType, budget.CheckText(in.text)
	}
	value, err := l.parseValue(in.origin, in.text)
	return value, v.declaredType, err
}

// invalidInput returns the error for an input that gives no value of the wanted type. cause can be nil. It is not
// shown for a sensitive variable, because it could quote the secret.
func (v *variable) invalidInput(in *input, wanted cty.Type, cause error, at hcl.Range) diag.Diagnostic {
	detail := fmt.Sprintf("The value from %s must have type %s", in.origin, typeexpr.TypeString(wanted))
	if errors.As(cause, new(misleadingError)) {
		detail = fmt.Sprintf("The value from %s has a key twice", in.origin)
	}
	if cause != nil && !v.sensitive {
		detail += ": " + cause.Error()
	}
	detail = strings.TrimSuffix(detail, ".") + "."
	return diag.ErrorAt("invalid_variable", "Invalid value for variable "+phrase.Quote(v.name), detail, at)
}

// withAttributeDefaults fills in the optional attributes that a value lacks.
func (v *variable) withAttributeDefaults(value cty.Value) cty.Value {
	if v.attributeDefaults == nil || value.IsNull() {
		return value
	}
	return v.attributeDefaults.Apply(value)
}

// textType returns the declared type, or else the type of the default, or else string. If that type is primitive,
// a text from -var or the environment is converted to it. Otherwise the text is parsed as HCL.
func (v *variable) textType(defaultValue cty.Value) cty.Type {
	if v.declaredType != cty.DynamicPseudoType {
		return v.declaredType
	}
	if defaultValue.IsKnown() && !defaultValue.IsNull() {
		return defaultValue.Type()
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
	l.instrument(e)
	return l.constantValue(e)
}

// constantValue evaluates an expression that must not use variables or functions.
func (l *loader) constantValue(e hclsyntax.Expression) (cty.Value, error) {
	value, diags, isMisleading := l.evaluateChecked(e, nil)
	if isMisleading {
		return cty.DynamicVal, misleadingError{errors.New(diags[0].Detail)}
	}
	if diags.HasErrors() {
		return cty.DynamicVal, errors.New(diags[0].Detail)
	}
	return value, nil
}
