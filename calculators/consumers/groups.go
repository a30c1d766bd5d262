package consumers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/state"
)

// Cluster is the part of a Kafka client that reads consumer groups.
type Cluster interface {
	// ListAllGroups also returns why the list can be incomplete.
	ListAllGroups(context.Context, *state.Snapshot) ([]state.GroupListing, []state.Unread, error)
	// DescribeGroups returns one group and one error for each listing. The last result is the error of the whole call.
	DescribeGroups(context.Context, []state.GroupListing) ([]state.Group, []error, error)
}

// ReadGroups reads consumer groups from the cluster into r. Which groups it keeps depends on the request:
//   - With globs, it keeps the groups that match.
//   - With a plan and no globs, it keeps a group if the plan can affect it, or if it has unassigned partitions.
//   - With neither, it keeps all groups.
//
// It returns true if globs has the exact name of a group that could not be read. It fails if the groups cannot be
// listed or described at all.
func (r *Reading) ReadGroups(ctx context.Context, client Cluster, globs []string) (missed bool, err error) {
	resizedTopics := resized(r.Before, r.After)
	listed, unread, err := client.ListAllGroups(ctx, r.Before)
	if err != nil {
		return false, diag.Fail("Cannot read the consumer groups", "%v", err)
	}
	r.Unread = unread
	chosen, err := matchGroups(globs, listed, len(unread) == 0)
	if err != nil {
		return false, err
	}
	groups, errs, err := client.DescribeGroups(ctx, chosen)
	if err != nil {
		return false, diag.Fail("Cannot read the consumer groups", "%v", err)
	}
	hasPlan := r.Plan != ""
	skipsUnchanged := len(globs) == 0 && hasPlan
	for i := range groups {
		g := &groups[i]
		isDescribed := errs[i] == nil
		if skipsUnchanged && !assignmentMayChange(g, isDescribed, resizedTopics, r.Before) {
			continue
		}
		isAskedForByName := slices.Contains(globs, g.Name)
		if isAskedForByName && !isDescribed {
			missed = true
		}
		r.Groups = append(r.Groups, *g)
		r.Errors = append(r.Errors, explainGroupError(g.Name, errs[i], listed))
	}
	return missed, nil
}

// assignmentMayChange reports whether a group's assignment may change at its next rebalance.
func assignmentMayChange(g *state.Group, isDescribed bool, resizedTopics []Topic, before *state.Snapshot) bool {
	if !isDescribed {
		return len(resizedTopics) > 0 // The group's subscriptions are unknown, so it may read any topic.
	}
	mayReadResized := len(resizedTopics) > 0 && isAffected(g, resizedTopics)
	return mayReadResized || hasUnassigned(g, before)
}

// matchGroups returns the listed groups that match globs, or all of them if there are no globs. A
// name without wildcards is returned even if it is not listed, because the group may exist although
// ballast has no permission to list it. isComplete is false if the list can lack groups for another cause.
func matchGroups(globs []string, listed []state.GroupListing, isComplete bool) ([]state.GroupListing, error) {
	if len(globs) == 0 {
		return listed, nil
	}
	var out []state.GroupListing
	for _, l := range listed {
		if wildcard.MatchAny(globs, l.Name) {
			out = append(out, l)
		}
	}
	// Handle the globs that match no listed group: an exact name is added, and a wildcard is a mistake.
	for _, glob := range globs {
		if slices.ContainsFunc(out, func(l state.GroupListing) bool { return wildcard.Match(glob, l.Name) }) {
			continue
		}
		if !strings.ContainsAny(glob, "*?") {
			out = append(out, state.GroupListing{Name: glob})
		} else if isComplete {
			return nil, diag.Fail("No consumer group matches "+strconv.Quote(glob),
				"ballast has permission to see %s. `ballast consumers -group '*'` lists them.", phrase.Count(len(listed), "group"))
		}
	}
	return out, nil
}

// explainGroupError adds advice to the common errors of DescribeGroups. It returns any other error, or nil, unchanged.
func explainGroupError(name string, err error, listed []state.GroupListing) error {
	var response *state.Error
	switch {
	case !errors.As(err, &response):
		return err
	case response.Code == kerr.GroupIDNotFound.Code:
		names := make([]string, len(listed))
		for i, l := range listed {
			names[i] = l.Name
		}
		suggestion := phrase.DidYouMeanAs("%q", name, names)
		return fmt.Errorf("the group does not exist. %sTo list all groups: ballast consumers -group '*'", suggestion)
	case response.Code == kerr.GroupAuthorizationFailed.Code:
		return errors.New("GROUP_AUTHORIZATION_FAILED: reading it needs Describe on the group")
	}
	return err
}
