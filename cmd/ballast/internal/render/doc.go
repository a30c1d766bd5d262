// Package render shows plans and the state of a cluster to people. It decides nothing, and equal
// documents give equal output.
//
// To change what a plan shows, start in plan.go, plan_cost.go, plan_summary.go and
// notices.go: they have the words for all formats.
// plan_text.go, plan_markdown.go and plan_html.go lay them out.
// status.go is about live clusters. brokers.go has the tables of brokers for both plans and status.
//
// events.go and result.go show a run. Each other command has the file of its name. All write through package layout.
package render
