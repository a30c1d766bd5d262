// Package render shows plans and the state of a cluster to people. It decides nothing, and equal
// documents give equal output.
//
// To change what a plan shows, start in plan.go, plan_cost.go, plan_summary.go and
// notices.go: they have the words for all formats.
// plan_text.go, plan_markdown.go and plan_html.go lay them out.
// status.go is about live clusters. brokers.go has the tables of brokers for both plans and status.
//
// Packages runs and calculators have the other views. All write through package layout.
package render
