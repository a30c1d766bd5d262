package report

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// Report collects errors and warnings. Their topic is "" if they are not about one topic, and their
// source is the zero Source if no line causes them.
type Report struct{ List []diag.Diagnostic }

// Fail adds an error.
func (r *Report) Fail(code, topic string, at config.Source, summary, detail string) {
	r.List = append(r.List, Diagnostic(diag.SeverityError, code, topic, at, summary, detail))
}

// Warn adds a warning.
func (r *Report) Warn(code, topic string, at config.Source, summary, detail string) {
	r.List = append(r.List, Diagnostic(diag.SeverityWarning, code, topic, at, summary, detail))
}

// FailAbout is Fail for an error that a broker, a principal or the balance causes.
func (r *Report) FailAbout(address plans.Address, code string, at config.Source, summary, detail string) {
	r.Fail(code, "", at, summary, detail)
	r.List[len(r.List)-1].Address = string(address)
}

// WarnAbout is the same for a warning.
func (r *Report) WarnAbout(address plans.Address, code string, at config.Source, summary, detail string) {
	r.Warn(code, "", at, summary, detail)
	r.List[len(r.List)-1].Address = string(address)
}

// Diagnostic returns an error or a warning with the address of its topic, if it has one.
func Diagnostic(severity diag.Severity, code, topic string, at config.Source, summary, detail string) diag.Diagnostic {
	d := diag.Diagnostic{Severity: severity, Code: code, Topic: topic, File: at.File, Line: at.Line, Summary: summary, Detail: detail}
	if topic != "" {
		d.Address = string(plans.TopicAddress(topic))
	}
	return d
}

// Supersedes reports whether a warning of package config about a config key is redundant, because
// the report has the brokers' verdict on the same line.
func (r *Report) Supersedes(warning *diag.Diagnostic) bool {
	isAboutKey := warning.Code == "unknown_config_key" || warning.Code == "vendor_config_key"
	return isAboutKey && slices.ContainsFunc(r.List, func(d diag.Diagnostic) bool {
		return d.Code == "config_key_unknown" && d.File == warning.File && d.Line == warning.Line
	})
}

// WaitAdvice says what to do about brokers that are restarting.
func WaitAdvice(ids []state.BrokerID) string {
	return "Wait for " + phrase.Brokers(ids) + " to come back, and plan again."
}
