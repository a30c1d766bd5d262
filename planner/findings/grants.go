package findings

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file names the declared ACLs that cannot work, and the DENY rules that a plan removes.
// c.live is the cluster as it was read. c.snapshot is the state to diagnose, such as the cluster after a plan.

// ineffectiveGrants names the declared ACLs that cannot give a client access.
func ineffectiveGrants(c *cluster) (found []Finding) {
	if len(c.config.Principals) == 0 {
		return nil
	}
	denials := lists.Filter(c.snapshot.ACLs(), func(acl state.ACL) bool { return acl.Deny })
	spellings := liveSpellings(c)
	type identity struct{ code, subject string }
	indexOf := map[identity]int{} // The values are indexes in found.
	for i := range c.config.Principals {
		block := &c.config.Principals[i]
		meant := usualSpelling(block.Name, spellings)
		for _, acl := range block.ACLs {
			// ACLs with the same mistake share one finding, which lists them all in its settings.
			for _, f := range slices.Concat(misspellings(block.Name, meant, acl), c.uselessGrant(acl, denials)) {
				id := identity{f.Code, f.subject}
				if earlier, exists := indexOf[id]; exists {
					found[earlier].settings = append(found[earlier].settings, plans.ACLKey(acl))
					continue
				}
				f.Address, f.Source = plans.AccessAddress(c.config.GranteeOf(acl)), block.Source
				f.settings = append(f.settings, plans.ACLKey(acl))
				indexOf[id] = len(found)
				found = append(found, f)
			}
		}
	}
	return found
}

// misspellings names the principal and the host of an ACL if they match no client. The argument meant is the usual
// spelling of the principal. The findings have no address yet.
func misspellings(principal, meant string, acl state.ACL) (found []Finding) {
	if meant != principal {
		found = append(found, Finding{
			Code:    "principal_misspelt",
			Summary: fmt.Sprintf("Principal %q probably matches no client", principal),
			Detail:  fmt.Sprintf("Kafka compares principals exactly. Did you mean %q?", meant),
			subject: principal,
		})
	}
	if advice := hostAdvice(acl.Host); advice != "" {
		found = append(found, Finding{
			Code:    "principal_misspelt",
			Summary: fmt.Sprintf("Host %q of principal %q matches no client", acl.Host, principal),
			Detail:  advice,
			subject: principal + " " + acl.Host,
		})
	}
	return found
}

// uselessGrant names an ALLOW rule if its topic is missing, or if one of the denials overrides it. The findings
// have no address yet.
func (c *cluster) uselessGrant(acl state.ACL, denials []state.ACL) (found []Finding) {
	if acl.Deny {
		return nil
	}
	if c.lacksTopicOf(acl) {
		why, advice := "does not exist and is not declared", ""
		if c.live.Topic(acl.Name) != nil {
			why = "will be deleted"
			advice = "The ACL would also apply to a future topic with that name. Remove the topic from the principal block."
		}
		found = append(found, Finding{
			Code:    "grant_without_topic",
			Summary: fmt.Sprintf("Principal %q has access to topic %q, which %s", acl.Principal, acl.Name, why),
			Detail:  advice,
			subject: acl.Principal + " " + acl.Name,
			topic:   acl.Name,
		})
	}
	overrides := func(deny state.ACL) bool { return deny.Covers(acl.Resource) && deny.Matches(acl.Attempt()) }
	if i := slices.IndexFunc(denials, overrides); i >= 0 {
		deny := denials[i]
		found = append(found, Finding{
			Code:    "grant_denied",
			Summary: fmt.Sprintf("Principal %q is denied %s", acl.Principal, acl),
			Detail:  fmt.Sprintf("%q has %s, and a DENY wins over every grant. Remove one of the two.", deny.Principal, deny),
			subject: acl.Principal + " " + acl.String(),
		})
	}
	return found
}

// readersWithoutGroup names the declared principals that can read a topic, but cannot join any group. Only a
// consumer that assigns itself partitions and commits no offsets works like that. TestAccessOnRealKafka
// tests a consumer without the right to its group.
func readersWithoutGroup(c *cluster) (found []Finding) {
	hasGroup := map[string]bool{}
	reads := map[string]state.ACL{}
	for _, acl := range c.snapshot.ACLs() {
		switch {
		case acl.Kind == state.OnGroup && acl.Allows(state.OpRead, acl.Resource):
			hasGroup[acl.Principal] = true
		case acl.Kind == state.OnTopic && acl.Operation == state.OpRead && !acl.Deny:
			if _, seen := reads[acl.Principal]; !seen {
				reads[acl.Principal] = acl
			}
		}
	}
	for i := range c.config.Principals {
		block := &c.config.Principals[i]
		read, isReader := reads[block.Name]
		canJoinGroup := hasGroup[block.Name] || hasGroup[state.AnyUser]
		if !isReader || canJoinGroup || block.Name == state.AnyUser {
			continue
		}
		delete(reads, block.Name) // A principal with several blocks gets only one finding.
		found = append(found, Finding{
			Code:    "reader_without_group",
			Address: plans.AccessAddress(c.config.GranteeOf(read)),
			Source:  block.Source,
			Summary: fmt.Sprintf("Principal %q can read %s, but cannot use any consumer group", block.Name, read.Words()),
			Detail: "Its consumers will fail when they join a group or commit offsets. " +
				"Add the group's name to `groups` in the principal block.",
			subject: block.Name,
		})
	}
	return found
}

// hostAdvice says why the host of an ACL matches no client, or returns "". Kafka compares it with the text of a
// client's IP address, as Java writes it.
func hostAdvice(host string) string {
	network, _ := netip.ParsePrefix(host) // Kafka 4.4 also accepts a range.
	address, err := netip.ParseAddr(host)
	switch {
	case host == state.Wildcard, network.IsValid():
		return ""
	case err != nil:
		return "Kafka compares it with the IP address of a client, and knows no names or patterns. " +
			"List the addresses instead."
	case address.Is4(), address.Zone() != "": // Only IPv6 addresses without a zone are checked for their spelling.
		return ""
	}
	// Java writes "::ffff:10.0.0.1" as "10.0.0.1", and "::1" as "0:0:0:0:0:0:0:1".
	spelling := address.Unmap().String()
	if !address.Is4In6() {
		groups := strings.Split(address.StringExpanded(), ":")
		withoutLeadingZeros := func(group string) string { return cmp.Or(strings.TrimLeft(group, "0"), "0") }
		spelling = strings.Join(lists.Map(groups, withoutLeadingZeros), ":")
	}
	return sentenceIf(spelling != host, "Kafka compares addresses as text. Write it as %q.", spelling)
}

// lacksTopicOf reports whether an ACL names a single topic that does not exist, and that neither ballast nor the
// ACL's principal is going to create.
func (c *cluster) lacksTopicOf(acl state.ACL) bool {
	_, isPrefix := acl.Prefix()
	namesOneTopic := acl.Kind == state.OnTopic && !isPrefix
	if !namesOneTopic || c.snapshot.Topic(acl.Name) != nil {
		return false
	}
	d := c.config
	mayBeDeclared := d.Topic(acl.Name) != nil || slices.Contains(d.Broken, acl.Name) || d.IsOfBrokenTeam(acl.Name)
	needsNoBlock := acl.Name == d.Journal.Topic || d.Expects(&state.Topic{Name: acl.Name})
	if mayBeDeclared || needsNoBlock {
		return false
	}
	mustBeAbsent := slices.ContainsFunc(d.Absent, func(a config.AbsentTopic) bool { return a.Name == acl.Name })
	if mustBeAbsent {
		return true
	}
	if c.snapshot.IsUnread(state.PartTopic, state.PartTopicList, state.PartReplicas) {
		return false // The topic may exist, although the snapshot lacks it.
	}
	createsTopic := func(a state.ACL) bool { return a.Allows(state.OpCreate, acl.Resource) }
	canCreate := slices.ContainsFunc(d.Principals, func(p config.Principal) bool {
		return p.Name == acl.Principal && slices.ContainsFunc(p.ACLs, createsTopic)
	})
	return !canCreate
}

// liveSpellings helps to find typos in the names of principal blocks. It maps a lower-case name to the principal
// that has live ACLs but no block. If "User:App" is such a principal, a block for "User:app" is probably misspelt.
//
// If the declared "User:app" has live ACLs too, both spellings are in use. The result then leaves out "User:App".
func liveSpellings(c *cluster) map[string]string {
	declared := map[string]bool{}
	for i := range c.config.Principals {
		declared[c.config.Principals[i].Name] = true
	}
	undeclared := map[string]string{}
	for _, acl := range c.live.ACLs() {
		if !declared[acl.Principal] {
			undeclared[strings.ToLower(acl.Principal)] = acl.Principal
		}
	}
	for _, acl := range c.live.ACLs() {
		if declared[acl.Principal] {
			delete(undeclared, strings.ToLower(acl.Principal))
		}
	}
	return undeclared
}

// certificatePart matches a key of a distinguished name, such as "OU=", with the spaces around it. It has two groups:
//  1. The comma before the key, or "" for the first key. The group starts at the last character of the previous
//     value, because a comma after a backslash is not a separator.
//  2. The key.
var certificatePart = regexp.MustCompile(`(?i)(^|[^\\ ] *,) *(CN|OU|O|L|ST|C|DC|UID|STREET) *= *`)

// usualSpelling returns a principal in the spelling that Kafka gives to clients. The type is "User". A certificate
// is named as in RFC 2253, with upper-case keys and no spaces around commas. This comes from Kafka's
// source (DefaultKafkaPrincipalBuilder), and was not tested.
//
// The argument spellings comes from liveSpellings. If it has the name, the result is the live spelling.
func usualSpelling(principal string, spellings map[string]string) string {
	kind, name, _ := strings.Cut(principal, ":")
	if strings.EqualFold(kind, "User") {
		kind = "User"
	}
	name = certificatePart.ReplaceAllStringFunc(strings.TrimSpace(name), func(part string) string {
		m := certificatePart.FindStringSubmatch(part)
		upToComma, key := m[1], m[2]
		return strings.ReplaceAll(upToComma, " ", "") + strings.ToUpper(key) + "="
	})
	spelling := kind + ":" + name
	if other, exists := spellings[strings.ToLower(spelling)]; exists {
		return other
	}
	return spelling
}

// removedDenials names the DENY rules that a plan removes. That widens access, although it looks like a
// revocation.
func removedDenials(c *cluster) (found []Finding) {
	for _, acl := range c.live.ACLs() {
		if !acl.Deny {
			continue
		}
		if _, stays := slices.BinarySearchFunc(c.snapshot.ACLs(), acl, state.ACL.Compare); !stays {
			found = append(found, Finding{
				Code:    "wide_access",
				Address: plans.AccessAddress(c.config.GranteeOf(acl)),
				Summary: fmt.Sprintf("Principal %q gets wider access: %s is removed", acl.Principal, acl),
				Detail: "This DENY rule will no longer override any ALLOW rules. " +
					"To keep the DENY rule, declare it in the principal's block.",
				subject: acl.Principal + " " + acl.String(),
			})
		}
	}
	return found
}
