package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state/sandbox"
	"ballast/test/slow"
)

func TestATeamsRefusedGrantFailsDrift(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newTeams(t)
	accept := b.box.InjectFault(sandbox.Fault{Key: kmsg.CreateACLs.Int16(), Code: kerr.InvalidRequest.Code})
	b.write(folderTwo, topicB+`principal "User:app" { reads = ["b"] }`)
	b.merge(exitPartWay, "", twoTeams)
	b.ballast(exitChanges, "", "drift")

	b.write(folderOne, topicWith("a", segmentOf("1h")))
	assert.Contains(t, unwrapped(b.merge(exitPartWay, "", twoTeams)), `needs the grant to principal "User:app" (team two)`)
	assert.Regexp(t, `topic "a".*refused a grant to .*team two`, unwrapped(b.ballast(exitChanges, "", "drift")))
	accept()
	b.job(exitDone, "1 ACL revoked")
}

func TestAMalformedRangeOfHostsFailsItsReview(t *testing.T) {
	newBranch(t, topicA).reviewLive(exitError, topicA+`
		principal "User:app" {
			allow {
				resources  = ["topic:a"]
				operations = ["Read"]
				hosts      = ["10.0.0.0/255.0.0.0"]
			}
		}`, "invalid range of hosts")
}
