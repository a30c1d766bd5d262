package planner

import (
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// diagnostics collects errors and warnings. Their topic is "" if they are not about one topic, and their
// source is the zero Source if no line causes them.
type diagnostics struct{ list []diag.Diagnostic }

// fail adds an error.
func (r *diagnostics) fail(code, topic string, at diag.Source, summary, detail string) {
	r.list = append(r.list, newDiagnostic(diag.SeverityError, code, topic, at, summary, detail))
}

// warn adds a warning.
func (r *diagnostics) warn(code, topic string, at diag.Source, summary, detail string) {
	r.list = append(r.list, newDiagnostic(diag.SeverityWarning, code, topic, at, summary, detail))
}

// failAbout is Fail for an error that a broker, a principal or the balance causes.
func (r *diagnostics) failAbout(address plans.Address, code string, at diag.Source, summary, detail string) {
	r.fail(code, "", at, summary, detail)
	r.list[len(r.list)-1].Address = string(address)
}

// warnAbout is the same for a warning.
func (r *diagnostics) warnAbout(address plans.Address, code string, at diag.Source, summary, detail string) {
	r.warn(code, "", at, summary, detail)
	r.list[len(r.list)-1].Address = string(address)
}

// newDiagnostic returns an error or a warning with the address of its topic, if it has one.
func newDiagnostic(severity diag.Severity, code, topic string, at diag.Source, summary, detail string) diag.Diagnostic {
	d := diag.Diagnostic{Severity: severity, Code: code, Topic: topic, File: at.File, Line: at.Line, Summary: summary, Detail: detail}
	if topic != "" {
		d.Address = string(plans.TopicAddress(topic))
	}
	return d
}

// supersedes reports whether a warning of package config about a config key is redundant, because
// the report has the brokers' verdict on the same line.
func (r *diagnostics) supersedes(warning *diag.Diagnostic) bool {
	isAboutKey := warning.Code == "unknown_config_key" || warning.Code == "vendor_config_key"
	return isAboutKey && slices.ContainsFunc(r.list, func(d diag.Diagnostic) bool {
		return d.Code == "config_key_unknown" && d.File == warning.File && d.Line == warning.Line
	})
}

// waitAdvice says what to do about brokers that are restarting.
func waitAdvice(ids []state.BrokerID) string {
	return "Wait for " + phrase.Brokers(ids) + " to come back, and plan again."
}
