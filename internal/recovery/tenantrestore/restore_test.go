package tenantrestore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// everyKind gives /ws/1 of StartTenants a record of each kind.
const everyKind = `role create approver --scope /ws/1/billing --permission write --if amount<=500 --description Approves;
	grant cleo --role approver@/ws/1/billing --on /ws/1/billing --until 2099-01-01;
	group create ops --scope /ws/1 --description Operations; group add ops@/ws/1 dora --until 2098-01-01; group add eng@/ws/1 group:ops@/ws/1;
	group create support; group add support sam leaver; grant group:support --permission read --on /ws/1/*/public; grant group:support --permission read --on /ws/2;
	resource close /ws/1/secret --yes; resource link /ws/1/note --to /ws/1/doc; resource name /ws/1/doc Documents`

func TestRestoreAndUndo(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]string{
		"removed": "resource remove /ws/1 --yes; resource open /ws/1/secret --yes",
		"changed": `role update approver@/ws/1/billing --remove-if amount<=500 --yes; role delete reviewer@/ws/1 --yes; role create new --scope /ws/1 --permission write;
			group create new --scope /ws/1; group add new@/ws/1 eve; grant group:new@/ws/1 --role new@/ws/1 --on /ws/1; grant eve --permission read --on /ws/1/*/x;
			grant cleo --role approver@/ws/1/billing --on /ws/1/billing; group remove ops@/ws/1 dora --at 2097-01-01 --yes;
			resource close /ws/1/doc --yes; resource open /ws/1/secret --yes; resource unlink /ws/1/note --from /ws/1/doc --yes;
			resource link /ws/1/doc --to /ws/1/note; resource name /ws/1/doc Other; resource name /ws/1/x X`,
		"renamed role": "role update reviewer@/ws/1 --rename checker@/ws/1",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clitest.StartTenants(t)
			stage(t, everyKind+"; grant zoe --role viewer --on /ws/10; grant root --role viewer --on /ws/*")
			then, restore := policy(t, "/ws/1"), save(t)+" --readmit --reopen --yes"
			stage(t, damage)
			damaged := policy(t, "/")
			if preview := decode(t, restore+" --dry-run"); len(preview.Changes) == 0 || preview.Applied != 0 {
				t.Errorf("the preview is %+v", preview)
			}
			expectPolicy(t, "/", damaged)
			done := decode(t, restore)
			if done.Applied != len(done.Changes) || len(done.LeftOut) > 0 {
				t.Errorf("the result is %+v", done)
			}
			expectPolicy(t, "/ws/1", then)
			says(t, cli.ExitOK, restore, "nothing to change in /ws/1")
			stage(t, "undo --yes "+done.Revision.String())
			expectPolicy(t, "/", damaged)
		})
	}
}

func TestPreview(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, `group create support; group add support sam ben; grant group:support --permission read --on /ws/1; grant --everyone --permission read --on /ws/1/blog;
		grant ben --permission read --on /ws/1/shared; resource link /ws/1/in --to /ws/2/out; resource link /ws/2/in --to /ws/1/shared; resource link /ws/2/other --to /ws/1/doc`)
	restore := save(t)
	stage(t, `revoke group:support --permission read --on /ws/1 --yes; revoke --everyone --permission read --on /ws/1/blog --yes; principal remove anna --on /ws/1 --yes;
		resource remove /ws/1/shared --yes; resource link /ws/2/in --to /ws/1/shared; resource unlink /ws/1/in --from /ws/2/out --yes;
		resource link /ws/1/leak --to /ws/2; stop ben --on /ws/1/x --yes`)
	clitest.Replay(t, clitest.Transcript{restore + " --dry-run", cli.ExitOK, `
source: <any>
2 changes:
  remove link from /ws/1/leak to /ws/2
  add grant of permission read to ben on /ws/1/shared
1 principal gains access, 1 principal loses access
  anna loses read on /ws/1/leak
  ben gains read on /ws/1/shared
  group:eng@/ws/2 loses read on /ws/1/leak
effects on other tenants:
  those who have access to /ws/2 no longer inherit it on /ws/1/leak
  /ws/2/in inherits from /ws/1/shared, which these changes affect:
    add grant of permission read to ben on /ws/1/shared
have lost access, as by a removal or a demotion, and get this back only with --readmit:
  anna: member of group:eng@/ws/1
  group:support (with sam): read on /ws/1
left out:
  link from /ws/1/in to /ws/2/out: it links to or from a resource outside the tenant
  grant of permission read to everyone on /ws/1/blog: it has been removed since: --reopen reverts that
kept, although not in the source:
  stop of ben on /ws/1/x: stops stay as they are
`})
	says(t, cli.ExitError, restore, "not confirmed, so nothing changed")
	says(t, cli.ExitOK, restore+" --yes", "restored /ws/1: 2 changes\nto undo: remit undo ")
	expectAccess(t, "ben read /ws/2/in; !anna read /ws/1; !sam read /ws/1; !anyone read /ws/1/blog; !anna read /ws/1/leak")
	says(t, cli.ExitOK, restore+" --yes --readmit", "are readmitted", "/ws/2/other inherits from /ws/1/doc, which these changes affect:\n    add grant of permission read to group:support on /ws/1\n    add membership of anna")
	expectAccess(t, "anna read /ws/1; sam read /ws/1; !anyone read /ws/1/blog")
	stage(t, restore+" --yes --reopen")
	expectAccess(t, "anyone read /ws/1/blog")
}

// TestLeftOut_Long has what a restore does not reset, or resets only in part.
func TestLeftOut_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const reserved, remove = "permission create plan; permission update plan --reserved", "resource remove /ws/1 --yes"
	for _, c := range []struct {
		name, before, after, flags, access string
		leftOut                            []string
		says                               string
	}{
		{name: "shared records", before: "group create support; group add support sam leaver; grant group:support --role viewer --on /ws/1; principal name anna Anna",
			after: remove + "; group remove support leaver --yes; role update viewer --add-permission write --yes; principal name anna Berg",
			flags: "--readmit", access: "sam write /ws/1; !leaver read /ws/1", says: "the shared role viewer has changed since, and stays as it is: + write"},
		{name: "current stops", after: "stop anna --on /ws/1 --yes; stop ben --yes;" + remove, flags: "--readmit", access: "!anna read /ws/1; !ben read /ws/1/doc",
			says: "stop of anna on /ws/1: stops stay as they are"},
		{name: "lifted stop", before: "stop anna --on /ws/1 --yes", after: "start anna --on /ws/1", access: "anna read /ws/1", leftOut: []string{"stop STOP"}},
		{name: "stop lifted before a removal", before: "stop --everyone --on /ws/1 --permission write --yes",
			after: "start --everyone --on /ws/1 --permission write;" + remove, flags: "--readmit", access: "ben write /ws/1/doc", leftOut: []string{"stop STOP"}},
		{name: "stop removed with the tenant", before: "stop anna --on /ws/1 --yes", after: remove + " --remove-stops", flags: "--readmit",
			access: "!anna read /ws/1; ben read /ws/1/doc"},
		{name: "stops that went with their resources", before: "grant anna --permission write --on /ws/1/a; grant anna --permission write --on /ws/1/b;" +
			"stop anna --on /ws/1/a --yes; stop anna --on /ws/1/b --yes",
			after: "resource remove /ws/1/a --remove-stops --yes; resource move /ws/1/b /ws/1/c --yes", access: "!anna write /ws/1/a; !anna write /ws/1/b; anna read /ws/1"},
		{name: "stop removed with a tenant that has an admin again", before: "stop --everyone --on /ws/1 --permission write --yes",
			after: remove + " --remove-stops; grant admin --role viewer --on /ws/1", flags: "--readmit", access: "!ben write /ws/1/doc; ben read /ws/1/doc"},
		{name: "stop widened and lifted", before: "stop ben --on /ws/1 --permission write --yes", after: "stop ben --on /ws/1 --yes; start ben --on /ws/1;" + remove,
			flags: "--readmit", access: "ben write /ws/1/doc", leftOut: []string{"stop STOP"}},
		{name: "stop above", before: "stop anna --on /ws --yes; stop ben --on /ws --yes", after: "start anna --on /ws", access: "anna read /ws/1", leftOut: []string{"stop OUTSIDE"}},
		{name: "removed member with a reserved grant", before: reserved + "; grant anna --permission plan --on /ws/1", after: "group remove eng@/ws/1 anna --yes",
			access: "!anna read /ws/1; anna plan /ws/1", says: "anna: member of group:eng@/ws/1"},
		{name: "plan in a role", before: reserved + "; role create pro --permission plan; grant ben --role pro --on /ws/1", after: "revoke ben --role pro --on /ws/1 --yes",
			flags: "--readmit", access: "ben plan /ws/1",
			says: "grants of the shared role pro return, and it has the reserved permission plan"},
		{name: "deleted group whose members come with checks", before: "group create sso --scope /ws/1; grant group:sso@/ws/1 --role viewer --on /ws/1",
			after: "group delete sso@/ws/1 --yes", access: "!group:sso@/ws/1 read /ws/1", says: "group:sso@/ws/1: viewer on /ws/1"},
		{name: "cancelled plan", before: reserved + "; grant ben --permission plan --on /ws/1", after: "revoke ben --permission plan --on /ws/1 --yes",
			flags: "--readmit", access: "!ben plan /ws/1", leftOut: []string{"grant RESERVED"}},
		{name: "new plan", before: reserved, after: "grant ben --permission plan --on /ws/1; group create new --scope /ws/1; group add new@/ws/1 eve; " +
			"grant group:new@/ws/1 --permission plan --on /ws/1", access: "ben plan /ws/1; !eve plan /ws/1; group:new@/ws/1 plan /ws/1", says: "so it only loses its members"},
		{name: "reserved since", after: "role delete reviewer@/ws/1 --yes; role delete reviewer@/ws/2 --yes; permission update write --reserved", flags: "--readmit",
			access: "ben read /ws/1/doc; !ben write /ws/1/doc", leftOut: []string{"role RESERVED"}},
		{name: "links across", before: "resource link /ws/1/a --to /ws/2/doc; resource link /ws/2/b --to /ws/1/doc", after: remove, flags: "--readmit",
			access: "!ben write /ws/1/a; !ben write /ws/2/b", leftOut: []string{"link OTHER_TENANT", "link OTHER_TENANT"}},
		{name: "links across that still exist", before: "resource link /ws/1/a --to /ws/2/doc", after: "resource link /ws/2/b --to /ws/1/doc",
			access: "ben write /ws/1/a; ben write /ws/2/b"},
		{name: "cycle through another tenant", before: "resource link /ws/1/a --to /ws/1/b; resource link /ws/1/b --to /ws/2/x",
			after: "resource unlink /ws/1/a --from /ws/1/b --yes; resource link /ws/2/x --to /ws/1/a", flags: "--reopen",
			access: "anna read /ws/1", leftOut: []string{"link LINK_CYCLE"}},
		{name: "deleted definitions", before: "group create support; grant group:support --permission read --on /ws/1; grant ben --permission write --on /ws/1",
			after: "group delete support --yes; role delete viewer --yes; permission delete write --yes", flags: "--readmit", access: "!anna read /ws/1; !group:support read /ws/1",
			leftOut: []string{"grant MISSING", "grant MISSING", "grant MISSING", "role MISSING", "role MISSING"}},
		{name: "renamed role", after: remove + "; role update viewer --rename reader; role create viewer --permission write", flags: "--readmit",
			access: "anna read /ws/1; !anna write /ws/1", says: "the shared role viewer is now named reader"},
		{name: "renamed permission", before: "grant cleo --permission write --on /ws/1", after: remove + "; permission update write --rename edit; permission create write",
			flags: "--readmit", access: "cleo edit /ws/1; !cleo write /ws/1; ben edit /ws/1/doc; !ben write /ws/1/doc"},
		{name: "role recreated alike", after: "role delete viewer --yes; role create viewer --permission read", flags: "--readmit --reopen",
			access: "anna read /ws/1"},
		{name: "role recreated otherwise", after: "role delete viewer --yes; role create viewer --permission read --permission write", access: "!anna write /ws/1",
			leftOut: []string{"grant MISSING", "role MISSING"}},
		{name: "group sent with checks", before: "grant group:sso@/ws/1 --role viewer --on /ws/1", after: "group create sso --scope /ws/1; group add sso@/ws/1 eve",
			access: "group:sso@/ws/1 read /ws/1; !eve read /ws/1"},
		{name: "removed member of a shared group", before: "group create staff; group add staff anna; grant group:staff --permission read --on /ws/1/blog",
			after: "principal remove anna --on /ws/1 --yes", access: "!anna read /ws/1", says: "anna: member of group:eng@/ws/1"},
		{name: "tenant closed since", before: "grant root --role viewer --on /ws", after: "resource close /ws/1 --yes", access: "!root read /ws/1",
			says: "closed resource /ws/1: it has been closed since"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			clitest.StartTenants(t)
			stage(t, c.before)
			restore := save(t) + " " + c.flags
			stage(t, c.after)
			others := policy(t, "/ws/2") + clitest.Succeeds(t, "export", "--principal-names").Stdout
			if c.says != "" {
				says(t, cli.ExitOK, restore+" --dry-run", c.says)
			}
			if got := decode(t, restore+" --yes").reasons(); !slices.Equal(got, c.leftOut) {
				t.Errorf("left out: %q, want %q", got, c.leftOut)
			}
			expectAccess(t, c.access)
			says(t, cli.ExitOK, restore, "nothing to change")
			if got := policy(t, "/ws/2") + clitest.Succeeds(t, "export", "--principal-names").Stdout; got != others {
				t.Errorf("the others have\n%s\nwant\n%s", got, others)
			}
		})
	}
}

// A stop that went with its resource returns, also after the undo of an earlier restore, and when the history has dropped that.
func TestRemovedStop(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "grant anna --permission write --on /ws/1/a; stop anna --on /ws/1/a --yes; stop ben --on /ws/1 --yes")
	restore := save(t) + " --yes"
	stage(t, "resource remove /ws/1/a --remove-stops --yes; start ben --on /ws/1")
	stage(t, "undo --yes "+decode(t, restore).Revision.String())
	overflow := "role create editor; import " + clitest.Saved(t, "large.csv", clitest.LongRows(600)) + "; history limits --max-size 1MiB --yes"
	for _, forget := range []string{"", overflow} {
		stage(t, forget)
		if history := says(t, cli.ExitOK, "history --on /ws/1/a"); strings.Contains(history, "anna") != (forget == "") {
			t.Fatalf("the history is %s", history)
		}
		done := decode(t, restore+" --readmit") // without the history, Anna's grant counts as revoked
		expectAccess(t, "!anna write /ws/1/a; ben write /ws/1/doc")
		if want := []string{"stop STOP"}; !slices.Equal(done.reasons(), want) || done.Applied != 2 {
			t.Errorf("the result is %+v, want two changes without %q", done, want)
		}
		stage(t, "resource remove /ws/1/a --remove-stops --yes")
	}
}

func TestAccessFromAnOutsideParent(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "grant mal --role viewer --on /ws/2; resource link /ws/1/a --to /ws/2/x; resource link /ws/1/b --to /ws/2/y; resource link /ws/1/c --to /ws/1/b/z")
	restore := save(t) + " --yes"
	stage(t, "resource close /ws/1/a --yes; resource unlink /ws/1/c --from /ws/1/b/z --yes")
	says(t, cli.ExitOK, restore+" --readmit", "closed resource /ws/1/a: it has been closed since")
	expectAccess(t, "!mal read /ws/1/a; !mal read /ws/1/c")
	says(t, cli.ExitOK, restore+" --reopen", "through /ws/1/a, and these changes affect where:\n    open /ws/1/a",
		"those who have access to /ws/2/y inherit it through /ws/1/b, and these changes affect where:\n    add link from /ws/1/c to /ws/1/b/z")
	expectAccess(t, "mal read /ws/1/a; mal read /ws/1/c")
}

func TestExpiredAccess_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	clitest.StartTenants(t)
	for limit := range clustertest.Limits(time.Second) { // the snapshot must be taken before the expiry
		until := time.Now().Add(limit + time.Second).Truncate(time.Second).UTC()
		flag := " --until " + until.Format(time.RFC3339)
		granted := clitest.Remit(t, strings.Fields("grant ben --permission write --on /ws/1"+flag)...)
		restore := save(t)
		if granted.Code != cli.ExitOK || time.Now().After(until) {
			clitest.Remit(t, strings.Fields("revoke ben --permission write --on /ws/1 --yes")...)
			continue
		}
		stage(t, "grant ben --permission write --on /ws/1") // which makes it permanent
		time.Sleep(time.Until(until))
		says(t, cli.ExitOK, restore+" --yes", "it has expired", "remove grant of permission write to ben on /ws/1")
		expectAccess(t, "!ben write /ws/1")
		return
	}
	t.Error("no snapshot was taken in time")
}

func TestInvalidatedKey(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	id, _ := clitest.CreateKey(t, "key create bot --project production")
	stage(t, "grant key:"+id+" --role viewer --on /ws/1; group add eng@/ws/1 key:"+id)
	restore := save(t)
	stage(t, "resource remove /ws/1 --yes; key invalidate bot")
	if got, want := decode(t, restore+" --readmit --yes").reasons(), []string{"grant MISSING", "membership MISSING"}; !slices.Equal(got, want) {
		t.Errorf("left out: %q, want %q", got, want)
	}
	expectAccess(t, "anna read /ws/1")
}

func TestEnforcedTypes(t *testing.T) {
	t.Parallel()
	clitest.StartTracker(t)
	stage(t, "grant user:7 --role member --on /ws/1/old/1; resource name /ws/1/old/1 Old; resource link /ws/1/team/3 --to /ws/1/old/1; resource close /ws/1/old/2 --yes")
	restore := save(t) + " --readmit --yes"
	stage(t, "resource remove /ws/1 --yes; resource open /ws/1/old/2 --yes; type enforce --force")
	says(t, cli.ExitError, restore, "nothing changed: cannot close /ws/1/old/2: ")
	stage(t, "type report; resource close /ws/1/old/2 --yes; type enforce --force")
	want := []string{"display_name TYPE_MISMATCH", "grant TYPE_MISMATCH", "link TYPE_MISMATCH"}
	if done := decode(t, restore); !slices.Equal(done.reasons(), want) || done.Applied != 1 {
		t.Errorf("the result is %+v, want one change without %q", done, want)
	}
}

func TestTenantKey(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "group create support; group add support sam; grant group:support --role viewer --on /ws/1")
	own, other, restore := clitest.TenantKey(t, "/ws/1"), clitest.TenantKey(t, "/ws/2"), save(t)+" --readmit --yes "
	stage(t, "resource remove /ws/1 --yes")
	says(t, cli.ExitError, restore+other, "a restore exports the tenant")
	if got, want := decode(t, restore+own).reasons(), []string{"grant NOT_VISIBLE"}; !slices.Equal(got, want) {
		t.Errorf("left out: %q, want %q", got, want)
	}
	expectAccess(t, "anna read /ws/1; ben write /ws/1/doc; !sam read /ws/1")
	stage(t, restore)
	says(t, cli.ExitOK, restore+own, "nothing to change") // it does not revoke what it cannot see
}

func TestMistakes(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "resource close /ws/3 --yes")
	restore := save(t)
	from := strings.TrimPrefix(restore, "restore --on /ws/1") + " --yes"
	stage(t, "grant anna --role viewer --on /ws/3; resource remove /ws/1 --yes; project create later")
	before := policy(t, "/")
	for command, text := range map[string]string{
		"restore" + from:                     "use remit snapshot restore",
		"restore backup.snapshot":            "use remit snapshot restore",
		"restore --on /" + from:              "use remit snapshot restore",
		"restore --on /ws/*" + from:          "has no wildcards",
		"restore --on ws/1" + from:           "must start with '/'",
		"restore --on /ws/1":                 "--from is required",
		"restore --on /ws/3" + from:          "nothing changed: the source has nothing on or below /ws/3",
		"restore --on /ws/1 backup.snapshot": "unexpected argument backup.snapshot: specify the source with --from",
		restore + " --at 2h":                 "need a continuous backup",
		restore + ".missing":                 "no such file",
		restore + " --yes":                   "--readmit lets the listed principals back in",
		restore + " --project remit":         "has no tenants",
		restore + " --project later":         "has no project later in the source",
		restore + " --from-organisation x":   "the source has no organisation x\nhint: choose one with --from-organisation: default (",
	} {
		says(t, cli.ExitError, command, text)
	}
	expectPolicy(t, "/", before)
}
