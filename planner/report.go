package planner

import (
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
)

// report collects errors and warnings. Their topic is "" if they are not about one topic, and their
// source is the zero Source if no line causes them.
type report struct{ list []config.Diagnostic }

func (r *report) fail(code, topic string, at config.Source, summary, detail string) {
	r.list = append(r.list, diagnostic(config.SeverityError, code, topic, at, summary, detail))
}

func (r *report) warn(code, topic string, at config.Source, summary, detail string) {
	r.list = append(r.list, diagnostic(config.SeverityWarning, code, topic, at, summary, detail))
}

func (r *report) addErrorsOf(topics []*topic) {
	for _, t := range topics {
		r.list = append(r.list, t.errors...)
	}
}

// failAbout is fail for an error that a broker, a principal or the balance causes.
func (r *report) failAbout(address plans.Address, code string, at config.Source, summary, detail string) {
	r.fail(code, "", at, summary, detail)
	r.list[len(r.list)-1].Address = string(address)
}

// warnAbout is the same for a warning.
func (r *report) warnAbout(address plans.Address, code string, at config.Source, summary, detail string) {
	r.warn(code, "", at, summary, detail)
	r.list[len(r.list)-1].Address = string(address)
}

func diagnostic(severity config.Severity, code, topic string, at config.Source, summary, detail string) config.Diagnostic {
	d := config.Diagnostic{Severity: severity, Code: code, Topic: topic, File: at.File, Line: at.Line, Summary: summary, Detail: detail}
	if topic != "" {
		d.Address = string(plans.TopicAddress(topic))
	}
	return d
}

// supersedes reports whether a warning of package config about a config key is redundant, because
// the report has the brokers' verdict on the same line.
func (r *report) supersedes(warning *config.Diagnostic) bool {
	isAboutKey := warning.Code == "unknown_config_key" || warning.Code == "vendor_config_key"
	return isAboutKey && slices.ContainsFunc(r.list, func(d config.Diagnostic) bool {
		return d.Code == "config_key_unknown" && d.File == warning.File && d.Line == warning.Line
	})
}

// nounAndList returns "broker 1" or "brokers 1, 2". The verb is that of phrase.List.
func nounAndList[T any](noun, verb string, items []T) string {
	return english.PluralWord(len(items), noun, "") + " " + phrase.List(verb, items)
}
