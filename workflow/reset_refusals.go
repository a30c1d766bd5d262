package workflow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/workflow/offsets"
)

// This file says why a reset or a deletion of offsets is refused.

// readAndCheck reads the group and its logs, and refuses a group that cannot be changed now.
func (r *Reset) readAndCheck(ctx context.Context) (*state.GroupsReading, error) {
	reading, err := r.read(ctx)
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return nil, r.denied(ctx, state.Permission{Group: r.request.Group})
	case kafka.IsCoordinatorChange(err):
		return nil, diag.Fail("The coordinator of group "+phrase.Quote(r.request.Group)+" is moving or starting",
			"%v\nNothing was written. Retry in a minute. If that fails too, `ballast status` shows the cause.", err)
	case err != nil:
		return nil, ReadError(ctx, err)
	}
	hidden := lists.Filter(reading.Cluster.Unread, func(u state.Unread) bool { return u.What == state.PartTopic })
	switch g := &reading.Groups[0]; {
	case g.Type == state.ShareGroup:
		return nil, diag.Fail("Group "+phrase.Quote(g.Name)+" is a share group",
			"ballast cannot change its offsets. Use kafka-share-groups with --reset-offsets, --delete-offsets or --delete.")
	case len(hidden) > 0:
		return nil, r.denied(ctx, lists.Map(hidden, func(u state.Unread) state.Permission {
			return state.Permission{Topic: u.Name}
		})...)
	case len(r.request.MembersToStop(g)) > 0 && !r.isDryRun:
		return nil, r.hasMembers(r.request.MembersToStop(g))
	}
	return reading, nil
}

// checkExists refuses a request that has no group or no partition to change.
func (r *Reset) checkExists(reading *state.GroupsReading, partitions []state.TopicPartition) error {
	g := &reading.Groups[0]
	name, similar := phrase.Quote(g.Name), phrase.DidYouMeanAs("%q", g.Name, reading.Names)
	_, isFile := r.request.To.(offsets.File) // It can undo the deletion of a group with any name.
	switch {
	case g.IsMissing && r.request.Deletes():
		return diag.Fail("Group "+name+" does not exist", "%s`ballast groups` lists the groups.", similar)
	case g.IsMissing && (len(partitions) == 0 || (isGlob(g.Name) && !isFile)):
		return diag.Fail("Group "+name+" does not exist", "%sTo create a group, give its exact name, and -topic.", similar)
	case len(partitions) == 0 && !r.request.Deletes():
		return diag.Fail("Group "+name+" has no offsets", "Name its topics with -topic.")
	}
	return nil
}

// checkTopicPermissions prevents a partial change, in which Kafka refuses only some topics.
func (r *Reset) checkTopicPermissions(ctx context.Context) error {
	if r.isDryRun || r.request.DeletesGroup() {
		return nil
	}
	needed := lists.Map(r.Plan.Changed(), func(c offsets.Change) state.Permission {
		return state.Permission{Operation: state.OpRead, Topic: c.Topic}
	})
	missing, err := r.ws.Client.MissingPermissions(ctx, slices.Compact(needed))
	if err != nil {
		return ReadError(ctx, err)
	} else if len(missing) > 0 {
		return r.denied(ctx, missing...)
	}
	return nil
}

// denied returns the error for resources on which a permission is missing. It fills in the operation.
func (r *Reset) denied(ctx context.Context, missing ...state.Permission) error {
	principal := r.ws.Client.PrincipalForGrants(ctx)
	return diag.Fail("A permission is missing", "Nothing was written.\n%v",
		errors.Join(lists.Map(missing, func(p state.Permission) error {
			switch {
			case r.isDryRun:
				p.Operation = state.OpDescribe
			case r.request.Deletes() && p.Group != "":
				p.Operation = state.OpDelete
			default:
				p.Operation = state.OpRead
			}
			return &state.MissingPermissionError{Subject: "The " + r.request.Noun(), Permission: p, Principal: principal}
		})...))
}

func (r *Reset) hasMembers(members []state.GroupMember) error {
	lines := lists.Map(members, func(m state.GroupMember) string {
		return fmt.Sprintf("member %s: client id %s, host %s", phrase.Quote(m.ID), phrase.Quote(m.ClientID), m.Host)
	})
	if len(lines) == 0 {
		lines = []string{"a member that has just joined"}
	}
	summary := "Group " + phrase.Quote(r.request.Group) + " has members"
	if r.request.Deletes() && !r.request.DeletesGroup() {
		summary += " that may use these offsets"
	}
	return diag.Fail(summary, "%s\nNothing was written. Stop these consumers, and run the command again. "+
		"A static or crashed member stays until its session ends.", phrase.Lines(lines, 20))
}

// explainRefusal returns the error for a write that has changed nothing.
func (r *Reset) explainRefusal(ctx context.Context, topic string, refusal error) error {
	is := func(kind *kerr.Error) bool { return errors.Is(refusal, kind) }
	switch {
	case is(kerr.GroupAuthorizationFailed):
		return r.denied(ctx, state.Permission{Group: r.request.Group})
	case is(kerr.TopicAuthorizationFailed):
		return r.denied(ctx, state.Permission{Topic: topic})
	}
	var members []state.GroupMember
	if now, err := r.read(ctx); err == nil {
		members = now.Groups[0].Members
	}
	isInUse := is(kerr.UnknownMemberID) || is(kerr.RebalanceInProgress) || is(kerr.NonEmptyGroup) ||
		is(kerr.GroupSubscribedToTopic)
	if isInUse || (len(members) > 0 && !r.request.Deletes()) {
		return r.hasMembers(members)
	}
	return diag.Fail("Kafka has refused the "+r.request.Noun(),
		"%v\nNothing was written. Fix the cause, and try again.", refusal)
}
