package e2e

import (
	"bytes"
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

const bothMechanisms = `mechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512"]`

var loginKey = plans.ValueKey(state.LoginOf("User:app"), state.ScramSHA512)

// loginOf returns a scram_credential block with further lines.
var loginOf = hcltext.Login

// passwordOf returns the password that the tests use for a key such as "app.1".
var passwordOf = e2etest.PasswordOf

var passwordsFor = e2etest.PasswordsFor

// keepPasswords gives each later apply exactly these passwords.
func (b *branch) keepPasswords(keys ...string) {
	file := filepath.Join(b.TempDir(), "passwords.json")
	require.NoError(b, os.WriteFile(file, []byte(passwordsFor(keys...)), 0o600))
	b.applyFlags = []string{"-scram-passwords", file}
}

// setPasswordByHand sets a credential as kafka-configs would.
func (b *branch) setPasswordByHand(user, mechanism string) {
	b.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.box.Bootstrap()...))
	require.NoError(b, err)
	defer client.Close()
	req := kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: user, Mechanism: state.ScramCodes[mechanism], Iterations: 4096},
	}}
	resp, err := req.RequestWith(b.Context(), client)
	require.NoError(b, err)
	require.Zero(b, resp.Results[0].ErrorCode)
}

// checkLogin checks a user's live versions for SCRAM-SHA-256 and SCRAM-SHA-512, such as "-/2".
func (b *branch) checkLogin(user, want string) {
	b.Helper()
	live, _ := b.box.Snapshot().ValuesOf(state.LoginOf("User:" + user))
	require.Equal(b, want, cmp.Or(live[state.ScramSHA256], "-")+"/"+cmp.Or(live[state.ScramSHA512], "-"), user)
}

// newBranchWithLogin is a branch on which a merge has set version 1 of the user "app", who reads topic "a".
func newBranchWithLogin(t *testing.T) *branch {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "", readACL("User:app", "a"))
	b.keepPasswords("app.1", "app.2")
	b.merge(exitDone, `Created scram_credential "User:app"`, loginOf("app", "1"))
	return b
}

// newBranchWithForeignLogin is a branch that has adopted the login of the user "app", who reads topic "a".
func newBranchWithForeignLogin(t *testing.T) *branch {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "", readACL("User:app", "a"))
	b.setPasswordByHand("app", state.ScramSHA512)
	b.merge(exitDone, "Nothing to do", loginOf("app", "0"))
	return b
}

func TestMergesCreateRotateRevertAndDeleteALogin(t *testing.T) {
	b := newBranchWithLogin(t)
	b.checkLogin("app", "-/1")

	review := unwrapped(b.reviewOf(exitDone, "password version 2 replaces password version 1", loginOf("app", "2")))
	assert.Contains(t, review, "opens no new connection")
	assert.Contains(t, review, "Delegation tokens")
	assert.Contains(t, review, "connections.max.reauth.ms")
	b.job(exitDone, "")
	b.checkLogin("app", "-/2")

	b.commit(loginOf("app", "1"))
	b.apply(exitDone, "password_version_lowered", "scram_credential.User:app")
	b.job(exitDone, "")
	b.checkLogin("app", "-/1")

	b.merge(exitDone, "", loginOf("app", "1", `mechanisms = ["SCRAM-SHA-256"]`))
	b.checkLogin("app", "1/-")
	b.ballast(exitDone, "No drift", "drift")

	b.reviewOf(exitDone, "The deleted login", "")
	b.job(exitDone, `Deleted scram_credential "User:app"`)
	b.checkLogin("app", "-/-")
}

func TestNeitherFormOfAPasswordIsWrittenAnywhere(t *testing.T) {
	b := newBranch(t, "")
	b.keepPasswords("app.1", "app.2")
	var written strings.Builder
	run := func(code int, args ...string) {
		cmd := exec.Command(os.Args[0], args...)
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "BALLAST_LOG=debug"), &written, &written
		_ = cmd.Run()
		require.Equal(t, code, cmd.ProcessState.ExitCode(), "%v\n%s", args, &written)
	}
	plan, report := filepath.Join(b.root, "saved.plan"), filepath.Join(b.root, "report.md")
	b.commit(loginOf("app", "1"))
	run(exitDone, "plan", "-out", plan, b.dir)
	run(exitDone, append([]string{"apply", "-config", b.dir, "-report", report, plan}, b.applyFlags...)...)
	b.job(exitDone, "Nothing to do")
	b.commit(loginOf("app", "2"))
	key := kmsg.AlterUserSCRAMCredentials.Int16()
	b.box.InjectFault(sandbox.Fault{Key: key, NoRequest: true, Times: 1})
	run(exitDone, append([]string{"apply", "-changed", "-log-format=json", b.dir}, b.applyFlags...)...)
	require.Contains(t, written.String(), "AlterUser", "the debug log lacks the request")
	require.NoError(t, filepath.WalkDir(b.root, func(name string, _ fs.DirEntry, err error) error {
		written.WriteString(read(name)) // That includes the journal.
		return err
	}))

	requests := b.box.Requests(key)
	require.NotEmpty(t, requests)
	for _, r := range requests {
		u := r.Message.(*kmsg.AlterUserSCRAMCredentialsRequest).Upsertions[0]
		assert.Empty(t, u.SaltedPassword, "the sandbox's log has it")
		password := passwordOf("app." + state.PasswordVersionOf(u.Iterations))
		salted, err := pbkdf2.Key(sha512.New, password, u.Salt, int(u.Iterations), sha512.Size)
		require.NoError(t, err)
		for _, secret := range [][]byte{[]byte(password)[:9], salted[:12]} {
			for _, form := range []string{
				string(secret), strings.Trim(fmt.Sprint(secret), "[]"), hex.EncodeToString(secret),
				base64.StdEncoding.EncodeToString(secret),
			} {
				assert.Zero(t, strings.Count(written.String(), form), "a password is written somewhere")
			}
		}
	}
}

func TestAMissingPasswordLeavesOutOnlyItsLogin(t *testing.T) {
	b := newBranchWithLogin(t)
	b.keepPasswords("other.1")
	out := b.merge(exitPartWay, `"new.1"`, topicC+loginOf("new", "1")+loginOf("other", "1"))
	assert.Contains(t, out, "-scram-passwords")
	assert.NotContains(t, out, "Outside the scope")
	assert.NotNil(t, b.box.Snapshot().Topic("c"))
	b.checkLogin("other", "-/1")
	b.checkLogin("new", "-/-")
	b.checkLogin("app", "-/1") // The merge may rename it.
	b.job(exitPartWay, `"new.1"`)
	b.checkLogin("app", "-/1")

	b.merge(exitPartWay, `"newer.1"`, topicC+loginOf("newer", "1")+loginOf("other", "1"))
	b.checkLogin("app", "-/1")

	b.keepPasswords("newer.1")
	b.job(exitDone, "")
	b.checkLogin("newer", "-/1")
	b.checkLogin("app", "-/-")
}

func TestAnAbsentPrincipalDoesNotWaitForAPassword(t *testing.T) {
	b := newBranchWithLogin(t)
	b.merge(exitPartWay, `"new.1"`, loginOf("new", "1")+`absent_principal "User:app" {}`)
	b.checkLogin("app", "-/-")
}

func TestWithoutAPasswordAPlainApplyDoesTheRestAndASavedPlanNothing(t *testing.T) {
	b := newBranch(t, topicC+loginOf("app", "1"))
	file := filepath.Join(t.TempDir(), "saved.plan")
	b.ballast(exitDone, "-scram-passwords FILE", "plan", "-out", file)
	code, _, errOut := ballast("apply", "-config", b.dir, file)
	require.Equal(t, exitError, code, errOut)
	assert.Contains(t, errOut, `"app.1"`)
	assert.Nil(t, b.box.Snapshot().Topic("c"))

	b.takeSnapshot()
	b.ballast(exitDone, "", "apply", "-sandbox", b.snapshotFile(), "-auto-approve")
	out := b.ballast(exitPartWay, `"app.1"`, "apply", "-auto-approve")
	assert.NotContains(t, out, "ballast plan", "a plan does not know that a password is missing")
	assert.NotNil(t, b.box.Snapshot().Topic("c"))
}

func TestAnOldMechanismStaysIfTheNewOneIsRefused(t *testing.T) {
	b := newBranchWithLogin(t)
	sets := func(r kmsg.Request) bool { return len(r.(*kmsg.AlterUserSCRAMCredentialsRequest).Upsertions) > 0 }
	b.box.InjectFault(sandbox.Fault{
		Key: kmsg.AlterUserSCRAMCredentials.Int16(), Only: sets, Code: kerr.UnacceptableCredential.Code,
	})
	b.commit(loginOf("app", "1", `mechanisms = ["SCRAM-SHA-256"]`))
	code, out := b.applyBesideOthers("-changed")
	assert.NotEqual(t, exitDone, code, out)
	b.checkLogin("app", "-/1")
}

func TestAnOldLoginStaysIfTheNewOneOfItsMergeIsRefused(t *testing.T) {
	b := newBranchWithLogin(t)
	b.keepPasswords("new.1")
	sets := func(r kmsg.Request) bool { return len(r.(*kmsg.AlterUserSCRAMCredentialsRequest).Upsertions) > 0 }
	heal := b.box.InjectFault(sandbox.Fault{
		Key: kmsg.AlterUserSCRAMCredentials.Int16(), Only: sets, Code: kerr.UnacceptableCredential.Code,
	})
	b.commit(loginOf("new", "1"))
	code, out := b.applyBesideOthers("-changed")
	assert.NotEqual(t, exitDone, code, out)
	b.checkLogin("app", "-/1")
	heal()
	b.job(exitDone, "")
	b.checkLogin("app", "-/-")
}

func TestAnotherToolsPasswordIsNeverLostByTheWay(t *testing.T) {
	for name, story := range map[string]func(*branch){
		"its block is removed": func(b *branch) {
			b.reviewOf(exitDone, "still works", "")
			b.job(exitDone, "")
		},
		"its block is removed while a rotation waits": func(b *branch) {
			b.merge(exitPartWay, `"app.1"`, loginOf("app", "1"))
			b.merge(exitDone, "", "")
		},
		"a rotation that waits is reverted": func(b *branch) {
			b.merge(exitPartWay, `"app.1"`, loginOf("app", "1"))
			b.reviewOf(exitDone, "", loginOf("app", "0"))
			b.job(exitDone, "")
		},
		"its block omits the mechanism": func(b *branch) {
			b.keepPasswords("app.1")
			b.reviewOf(exitError, "omits SCRAM-SHA-512", loginOf("app", "1", `mechanisms = ["SCRAM-SHA-256"]`))
			b.job(exitPartWay, "")
			b.ballast(exitError, "omits SCRAM-SHA-512", "plan", "-target", "scram_credential.*")
		},
		"its principal is absent": func(b *branch) {
			b.reviewOf(exitDone, "delete_password = true", `absent_principal "User:app" {}`)
			b.job(exitDone, "1 ACL revoked")
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWithForeignLogin(t)
			story(b)
			b.checkLogin("app", "-/0")
		})
	}
}

func TestAnotherToolsPasswordEndsIfTheFilesSaySo(t *testing.T) {
	t.Run("a rotation", func(t *testing.T) {
		b := newBranchWithForeignLogin(t)
		b.keepPasswords("app.1")
		b.reviewLive(exitDone, loginOf("app", "1"), "cannot be undone", "the brokers do not log in with it")
		b.job(exitDone, "")
		b.checkLogin("app", "-/1")
		b.reviewOf(exitError, "cannot set password version 0", loginOf("app", "0"))
	})
	t.Run("delete_password", func(t *testing.T) {
		b := newBranchWithForeignLogin(t)
		b.merge(exitDone, "", `absent_principal "User:app" { delete_password = true }`)
		b.checkLogin("app", "-/-")
	})
	t.Run("a later delete_password", func(t *testing.T) {
		b := newBranchWithForeignLogin(t)
		b.merge(exitDone, "", `absent_principal "User:app" {}`)
		b.reviewOf(exitError, "can be a super user", `absent_principal "User:app" { delete_password = true }`)
		b.job(exitPartWay, "")
		b.checkLogin("app", "-/0")
		b.merge(exitDone, "",
			blockWith(`absent_principal "User:app"`, "delete_password = true", "allow_cluster_lockout = true"))
		b.checkLogin("app", "-/-")
	})
	t.Run("a target", func(t *testing.T) {
		b := newBranchWithForeignLogin(t)
		b.keepPasswords("app.1")
		b.commit(loginOf("app", "1", `mechanisms = ["SCRAM-SHA-256"]`))
		b.apply(exitDone, "", "scram_credential.User:app")
		b.checkLogin("app", "1/-")
	})
}

func TestAFirstBlockDoesNotReplaceAnExistingLogin(t *testing.T) {
	b := newBranch(t, "", readACL("User:app", "a"))
	b.keepPasswords("app.1")
	b.setPasswordByHand("app", state.ScramSHA512)
	assert.Contains(t, unwrapped(b.reviewOf(exitError, "", loginOf("app", "1"))), "password_version = 0")
	b.job(exitPartWay, "Conflict")
	b.checkLogin("app", "-/0")
}

func TestANewMechanismDoesNotBringBackAPasswordThatWasEndedByHand(t *testing.T) {
	for _, mechanisms := range []string{bothMechanisms, `mechanisms = ["SCRAM-SHA-256"]`} {
		for live, end := range endsOfAPassword {
			t.Run(mechanisms+live, func(t *testing.T) {
				b := newBranchWithLogin(t)
				end(b)
				b.letAnHourPass()
				b.reviewLive(exitError, loginOf("app", "1", mechanisms), "Raise its password_version", "!-target")
				assert.Contains(t, b.job(exitPartWay, "Conflict"), "leaked")
				b.job(exitDone, "")
				b.checkLogin("app", live)
			})
		}
	}
}

func TestAPrintedTargetSelectsOnlyItsLogin(t *testing.T) {
	b := newBranchWithLogin(t)
	const consent = "allow_cluster_lockout = true"
	b.keepPasswords("a*b.1", "a.b.1")
	b.merge(exitDone, "", loginOf("a*b", "1", consent)+loginOf("a.b", "1", consent))
	b.setPasswordByHand("a*b", state.ScramSHA256)
	b.setPasswordByHand("a.b", state.ScramSHA256)
	report := b.ballast(exitChanges, "-target scram_credential.User:a.b", "drift")
	assert.Contains(t, report, "-target scram_credential.User:a%2Ab")
	assert.NotContains(t, report, `topic "scram_credential`)
	assert.NotContains(t, b.ballast(exitDone, "User:a*b", "plan", "-target", "scram_credential.User:a%2Ab"), "User:a.b")
	b.ballast(exitError, "omits", "plan", "-target", "scram_credential.User:a?b")

	b.commit(loginOf("a b", "1") + loginOf("a%20b", "1"))
	assert.NotContains(t, b.ballast(exitDone, `"User:a b"`, "plan", "-target", "scram_credential.User:a%20b"), `"User:a%20b"`)
}

func TestASnapshotWithoutLoginsPromisesNoPassword(t *testing.T) {
	b := newBranchWithForeignLogin(t)
	b.keepPasswords("new.1")
	b.merge(exitDone, "", loginOf("app", "0")+loginOf("new", "1"))
	snap := b.box.Snapshot()
	delete(snap.Values, state.ScramCredentials.Block)
	var file bytes.Buffer
	require.NoError(t, state.Encode(&file, snap))
	require.NoError(t, os.WriteFile(b.snapshotFile(), file.Bytes(), 0o644))
	b.ballast(exitDone, "", "apply", "-sandbox", b.snapshotFile(), "-auto-approve")

	b.commit(`absent_principal "User:app" { delete_password = true }`)
	review := unwrapped(b.ballast(exitDone, "", "plan", "-base", "HEAD~1", "-snapshot", b.snapshotFile()))
	assert.Contains(t, review, "cannot be undone")
	assert.Contains(t, review, "password version 1 is deleted")
	assert.NotContains(t, review, "stay")
}

func TestPasswordsOnTheCommandLineAreNotRepeated(t *testing.T) {
	code, out, errOut := ballast("apply", "-scram-passwords", `{"app.1":`, `"secret"}`)
	assert.Equal(t, exitError, code)
	assert.NotContains(t, out+errOut, "secret")
}

// endsOfAPassword has the ways in which somebody ends the password of "app" by hand, by the versions that they leave.
var endsOfAPassword = map[string]func(*branch){
	"-/0": func(b *branch) { b.setPasswordByHand("app", state.ScramSHA512) },
	"-/-": func(b *branch) {
		b.write("main.hcl", `absent_principal "User:app" {}`)
		b.ballast(exitDone, "", "apply", "-auto-approve")
		b.git("checkout", "--", ".")
	},
}

const loginTarget = "-target scram_credential.User:app"

func TestDriftsAdviceForALeakedPasswordEndsInANewOne(t *testing.T) {
	for live, end := range endsOfAPassword {
		for _, mechanisms := range []string{"", bothMechanisms} {
			t.Run(mechanisms+live, func(t *testing.T) {
				b := newBranchWithLogin(t)
				end(b)
				b.letAnHourPass()
				assert.Contains(t, unwrapped(b.ballast(exitChanges, "", "drift")), "first merge a higher password_version")

				b.reviewLive(exitDone, loginOf("app", "2", mechanisms), "Warning: The login", "!-target", "!do not merge")
				assert.NotContains(t, b.job(exitPartWay, loginTarget), "leaked")
				b.checkLogin("app", live)
				assert.NotContains(t, b.ballast(exitChanges, loginTarget, "drift"), "undo it")
				b.apply(exitDone, "", "scram_credential.User:app")
				b.checkValue(loginKey, "2")
				b.ballast(exitDone, "No drift", "drift")
			})
		}
	}
}

func TestEachWayBackToAnEarlierPasswordNamesTheLeak(t *testing.T) {
	t.Run("the revert of a rotation", func(t *testing.T) {
		b := newBranchWithLogin(t)
		b.letAnHourPass()
		b.setPasswordByHand("app", state.ScramSHA512)
		b.merge(exitPartWay, loginTarget, loginOf("app", "2"))
		b.reviewLive(exitError, loginOf("app", "1"), "Raise its password_version", "!-target")
		assert.Contains(t, b.job(exitPartWay, loginTarget), "leaked")
		assert.Contains(t, b.ballast(exitChanges, loginTarget, "drift"), "leaked")
		b.checkLogin("app", "-/0")
	})
	t.Run("a change from version 0", func(t *testing.T) {
		b := newBranchWithForeignLogin(t)
		b.reviewLive(exitDone, loginOf("app", "1"), "may have leaked")
	})
	t.Run("a change from a version 0 that was deleted", func(t *testing.T) {
		b := newBranchWithForeignLogin(t)
		b.write("main.hcl", `absent_principal "User:app" { delete_password = true }`)
		b.ballast(exitDone, "", "apply", "-auto-approve")
		assert.Contains(t, b.merge(exitPartWay, loginTarget, loginOf("app", "1")), "leaked")
	})
}

func TestAnotherMechanismHidesNoOlderPassword(t *testing.T) {
	const other = `mechanisms = ["SCRAM-SHA-256"]`
	b := newBranchWithLogin(t)
	b.merge(exitDone, "", loginOf("app", "2", other))
	b.reviewOf(exitError, "old password", loginOf("app", "1"))
	b.git("reset", "--hard", "HEAD~1")
	b.setPasswordByHand("app", state.ScramSHA256)
	b.merge(exitPartWay, "leaked", loginOf("app", "1"))
	b.checkLogin("app", "0/-")
}

func TestARotationToTheSamePasswordIsNotSet(t *testing.T) {
	b := newBranchWithLogin(t)
	keep := func(text string) { require.NoError(t, os.WriteFile(b.applyFlags[1], []byte(text), 0o600)) }
	keep(`{"app.1": "never-say-it", "app.2": "never-say-it"}`)
	b.commit(loginOf("app", "2"))
	for _, out := range []string{b.job(exitPartWay, `"app.1"`), b.apply(exitPartWay, `"app.1"`)} {
		assert.Contains(t, out, `"app.2"`)
		assert.NotContains(t, out, "never-say-it")
	}
	b.checkLogin("app", "-/1")
	keep(`{"app.2": "never-say-it"}`)
	b.job(exitDone, "")
	b.checkLogin("app", "-/2")
}

func TestDriftDoesNotAdviseToEndARotationThatAwaitsItsPassword(t *testing.T) {
	b := newBranchWithLogin(t)
	b.merge(exitPartWay, `"app.3"`, loginOf("app", "3")+topicA)
	report := b.ballast(exitChanges, "Drift: 1 blocked change", "drift")
	assert.Contains(t, report, `"app.3"`)
	assert.NotContains(t, report, "import -update")

	b.setByHand("a", segment, anHour)
	b.ballast(exitChanges, "can also revert the pending changes", "drift")

	b.letAnHourPass()
	b.setPasswordByHand("app", state.ScramSHA512)
	b.ballast(exitChanges, "another tool's password", "drift")
}

func TestDriftUndoesALoginOnlyByItsOwnCommand(t *testing.T) {
	b := newBranchWithLogin(t)
	b.merge(exitDone, "", loginOf("app", "1")+topicA)
	b.setPasswordByHand("stranger", state.ScramSHA512)
	b.ballast(exitDone, `scram_credential "User:stranger"`, "drift")

	b.setPasswordByHand("app", state.ScramSHA512)
	b.setByHand("a", segment, anHour)
	report := b.followDrift("To undo it", "-auto-approve")
	assert.Contains(t, unwrapped(report), "may have leaked")
	b.checkConfig("a", segment, "")
	b.checkLogin("app", "-/0")
	b.followDrift("If no password has leaked, undo it", "-auto-approve")
	b.checkLogin("app", "-/1")

	b.setPasswordByHand("app", state.ScramSHA256)
	assert.NotContains(t, b.followDrift("If no password has leaked, undo it", "-auto-approve"), "import -update")
	b.checkLogin("app", "-/1")
	b.checkLogin("stranger", "-/0")
}

func TestDriftOffersNoUndoOfALoginThatCannotWork(t *testing.T) {
	b := newBranchWithLogin(t)
	b.commit(loginOf("app", "0") + loginOf("gone", "0"))
	b.job(exitDone, "", "-since", "HEAD")
	assert.NotContains(t, b.ballast(exitChanges, "2 differences", "drift"), "undo it")
	b.followDrift("To keep it")
	b.ballast(exitDone, "No changes", "plan")
}

func TestTheLoginOfAnAdministratorNeedsConsent(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for _, op := range []state.Operation{state.OpClusterAction, state.OpAlter, state.OpAll} {
		t.Run(fmt.Sprint(op), func(t *testing.T) {
			right := state.ACL{Principal: "User:app", Resource: state.WholeCluster, Operation: op, Host: "*"}
			other := state.ACL{Principal: "User:ci", Resource: state.WholeCluster, Operation: state.OpAll, Host: "*"}
			b := newBranch(t, "", right, other)
			b.keepPasswords("app.1", "app.2")
			b.reviewLive(exitDone, loginOf("app", "1"), "the permissions of a broker or an administrator")
			b.job(exitDone, "")
			b.reviewOf(exitError, "can lock out", loginOf("app", "2"))
			b.job(exitPartWay, "")
			b.checkLogin("app", "-/1")
			b.merge(exitDone, "", loginOf("app", "2", "allow_cluster_lockout = true"))
			b.checkLogin("app", "-/2")
		})
	}
}

func TestAReviewWarnsOfANewLoginThatClientsCannotUse(t *testing.T) {
	b := newBranch(t, "")
	b.setPasswordByHand("old", state.ScramSHA256)
	b.reviewLive(exitDone, loginOf("new", "1"), "lacks SCRAM-SHA-256")
	b.git("reset", "--hard", "HEAD~1")
	b.setPasswordByHand("other", state.ScramSHA512)
	b.reviewLive(exitDone, loginOf("new", "1"), "!Warning")
	b.reviewLive(exitDone, loginOf("café", "1"), "outside of ASCII")
	b.reviewLive(exitDone, loginOf("Shop", "1")+`principal "User:shop" { reads = ["a"] }`, `Did you mean "User:shop"?`)
}

func TestAClusterWithoutSCRAMMattersOnlyIfALoginIsDeclared(t *testing.T) {
	slow.Test(t, "runs many commands")
	for name, fault := range map[string]sandbox.Fault{
		"it lacks the request":  {Unknown: true},
		"it denies the request": {Code: kerr.ClusterAuthorizationFailed.Code},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA+topicB, readACL("User:app", "a"))
			fault.Key = kmsg.DescribeUserSCRAMCredentials.Int16()
			b.box.InjectFault(fault)
			const retired = topicA + topicB + `absent_principal "User:app" {}` + "\n"
			assert.NotContains(t, b.merge(exitDone, "1 ACL revoked", retired), "SCRAM credentials")
			file := filepath.Join(t.TempDir(), "snapshot.json")
			for _, command := range [][]string{{"drift"}, {"snapshot", "-out", file}, {"plan", "-snapshot", file}, {"import"}} {
				assert.NotContains(t, b.ballast(exitDone, "", command...), "credentials", command[0])
			}
			b.keepPasswords("new.1")
			b.merge(exitPartWay, "SCRAM credentials", retired+topicC+loginOf("new", "1"))
			assert.NotNil(t, b.box.Snapshot().Topic("c"))
			assert.Len(t, b.pendingInJournal(), 1)
		})
	}
}

func TestAJobThatIsKilledAtAnyWriteOfLoginsEndsRight(t *testing.T) {
	for nth := range int32(3) {
		for _, isLost := range []bool{false, true} {
			t.Run(fmt.Sprintf("write %d, lost: %t", nth+1, isLost), func(t *testing.T) {
				b := newBranchWithLogin(t)
				b.keepPasswords("app.2", "new.1")
				b.commit(loginOf("app", "2", `mechanisms = ["SCRAM-SHA-256"]`) + loginOf("new", "1", bothMechanisms) + topicC)
				_, out, stopped := b.stopJobAt(nth+1, os.Kill, isLost)
				require.True(t, stopped, out)
				b.job(exitDone, "")
				b.checkLogin("app", "2/-")
				b.checkLogin("new", "1/1")
			})
		}
	}
}

func TestImportWritesAndUpdatesLogins(t *testing.T) {
	b := newBranchWithLogin(t)
	b.setPasswordByHand("legacy", state.ScramSHA256)
	b.ballast(exitDone, "", "import")
	assert.Equal(t, `scram_credential "User:legacy" { password_version = 0 mechanisms = ["SCRAM-SHA-256"] }`,
		strings.Join(strings.Fields(b.read("scram-credentials.hcl")), " "))

	b.setPasswordByHand("app", state.ScramSHA256)
	b.ballast(exitPartWay, "different password versions", "import", "-update")
	b.setPasswordByHand("app", state.ScramSHA512)
	b.ballast(exitDone, "", "import", "-update")
	assert.Contains(t, b.read("main.hcl"), "password_version = 0")
	b.ballast(exitDone, "No changes", "plan")
}
