package state

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"pgregory.net/rapid"

	"ballast/internal/lists"
)

func TestASearchFindsTheSameCoveringACLsAsAScan(t *testing.T) {
	anyACL := rapid.Custom(func(t *rapid.T) ACL {
		return ACL{Principal: rapid.SampledFrom([]string{"User:a", "User:b"}).Draw(t, "principal"), Resource: Resource{
			Kind:     rapid.SampledFrom([]ResourceKind{OnTopic, OnGroup}).Draw(t, "kind"),
			Name:     rapid.StringMatching(`[*aä]{1,2}`).Draw(t, "name"),
			Prefixed: rapid.Bool().Draw(t, "prefixed"),
		}}
	})
	rapid.Check(t, func(t *rapid.T) {
		sorted := SortedACLs(rapid.SliceOfN(anyACL, 0, 60).Draw(t, "acls"))
		for _, rule := range sorted {
			want := lists.Filter(sorted, func(a ACL) bool { return a.Principal == rule.Principal && a.Covers(rule.Resource) })
			assert.ElementsMatch(t, want, ACLsCovering(sorted, rule.Principal, rule.Resource))
		}
	})
}
