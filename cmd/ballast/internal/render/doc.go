// Package render shows plans and the state of a cluster to people. It decides nothing, and the same
// input always gives the same output.
//
// To change what a plan shows, start in plan.go, plan_cost.go, plan_summary.go and notices.go, which
// have the wording that all formats share. plan_text.go, plan_markdown.go and plan_html.go lay it out.
// A review groups its changes by object: see plan_objects.go.
//
// events.go, result.go and result_markdown.go show a run of apply, and share their words through outline.go. The other
// commands have files that are named after what they show, such as status.go and elections.go. Package layout escapes,
// wraps and aligns their text.
package render
