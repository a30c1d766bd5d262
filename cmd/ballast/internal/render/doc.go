// Package render shows documents to people: plans, the events and the result of an
// apply, the status of a cluster. It decides nothing, and equal documents give equal
// output.
//
// To change what a plan shows, start in plan.go, plan_cost.go, plan_summary.go and
// notices.go: they have the words for all formats.
// plan_text.go, plan_markdown.go and plan_html.go lay them out.
// events.go and result.go are about runs, and status.go about live clusters.
// brokers.go has the tables of brokers for both plans and status.
//
// All views use the same few tools: write.go wraps and folds text, table.go aligns tables,
// and words.go has sizes, times and lists in words. escape.go escapes all values, since
// topic names and configs of a pull request are not trusted.
package render
