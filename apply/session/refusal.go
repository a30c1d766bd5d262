package session

import (
	"fmt"
	"strings"
)

// Refusal is the error of a command that refuses to start, and has written nothing. The command exits with
// status 1.
type Refusal struct {
	Code    string   // It is stable for scripts, such as "stale_plan" or "locked".
	Summary string   // It says in one line what is wrong.
	Items   []string // Each item is one line of detail.
	Next    string   // It says what the user can do next.
}

func (r *Refusal) Error() string {
	var b strings.Builder
	b.WriteString(r.Summary)
	for _, item := range r.Items {
		fmt.Fprintf(&b, "\n  %s", item)
	}
	if r.Next != "" {
		fmt.Fprintf(&b, "\n%s", r.Next)
	}
	return b.String()
}

// RefuseIfAny returns a *Refusal that lists the items, or nil if there are no items.
func RefuseIfAny(items []string, code, summary, next string) error {
	if len(items) == 0 {
		return nil
	}
	return &Refusal{Code: code, Summary: summary, Items: items, Next: next}
}
