package session

import (
	"fmt"
	"strings"
)

// Refusal is the error of a command that has written nothing. Its exit status is 1.
type Refusal struct {
	Code    string   // stable, e.g. "stale_plan", "locked", "other_cluster"
	Summary string   // one line, what is wrong
	Items   []string // one line each, what exactly
	Next    string   // what to do, or to type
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

// RefuseIfAny returns a *Refusal with some items, or nil if there are none.
func RefuseIfAny(items []string, code, summary, next string) error {
	if len(items) == 0 {
		return nil
	}
	return &Refusal{Code: code, Summary: summary, Items: items, Next: next}
}
