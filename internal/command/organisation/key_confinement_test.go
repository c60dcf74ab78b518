package organisation_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

const tenantsPolicy = `
permissions: {read: , write: , impersonate: {reserved: true}, enter: {reserved: true}}
roles:
  viewer: [read]
  member: {permissions: [read, enter], tenant_grantable: true}
  senior: {includes: [member]}
  staff: [read, impersonate]
  support: {includes: [staff]}
`

// A tenant runs commands with the key of /ws/1.
type tenant struct {
	t       *testing.T
	id, key string
}

func startTenant(t *testing.T) tenant {
	t.Helper()
	clitest.StartEmptyNode(t)
	applied := clitest.Succeeds(t, "apply", "--yes", "-f", clitest.Saved(t, "policy.yaml", tenantsPolicy))
	if strings.Contains(applied.Stderr, "warning") {
		t.Errorf("the policy is safe, but: %s", applied.Stderr)
	}
	clitest.Stage(t, "grant anna --role member --on /ws/1", "grant ben --role member --on /ws/1", "grant cleo --role member --on /ws/2")
	id, secret := clitest.CreateKey(t, "key create acme --scope /ws/1")
	return tenant{t, id, " --key " + secret}
}

func (k tenant) can(commands ...string) {
	k.t.Helper()
	for _, command := range commands {
		clitest.Stage(k.t, command+k.key)
	}
}

func (k tenant) cannot(reason string, commands ...string) {
	k.t.Helper()
	for _, command := range commands {
		got := clitest.Remit(k.t, strings.Fields(command+k.key)...)
		if got.Code == cli.ExitOK || !strings.Contains(got.Stdout+got.Stderr, reason) {
			k.t.Errorf("remit %s: want a failure with %q, got %+v", command, reason, got)
		}
	}
}

func TestTenantHandsOutOnlyGrantableRoles(t *testing.T) {
	t.Parallel()
	k := startTenant(t)
	clitest.Stage(t,
		"role create helpdesk --scope /ws/1 --role staff --if ticket=open",
		"group create helpers --scope /ws/1", "grant group:helpers@/ws/1 --role staff --on /ws/1",
		"group create inner --scope /ws/1", "group add helpers@/ws/1 group:inner@/ws/1",
		"group create payers --scope /ws/1", "grant group:payers@/ws/1 --permission impersonate --on /ws/1",
		"grant anna --role staff --on /ws/1/sandbox", "resource link /ws/1/nested --to /ws/1/sandbox",
		"grant dora --role staff --on /ws/1 --until 1h", "grant operator --role staff --on /",
	)
	k.can(
		"grant erin --role member --role senior --role viewer --on /ws/1",
		"role create custom --scope /ws/1 --role member", "grant erin --role custom@/ws/1 --on /ws/1/folder",
		"group create team --scope /ws/1", "grant group:team@/ws/1 --role member --on /ws/1", "group add team@/ws/1 erin",
		"resource move /ws/1/folder /ws/1/archive --yes", "resource link /ws/1/doc --to /ws/1/archive",
		"revoke dora --role staff --on /ws/1",
	)
	revoked := clitest.LastRevision(t)
	rows := clitest.Saved(t, "rows.csv", "principal,role,resource\nben,staff,/ws/1\nerin,staff,/ws/1\n")
	k.cannot("reserved permission",
		"grant ben --role staff --on /ws/1", "grant ben --role support --on /ws/1", "grant ben --role helpdesk@/ws/1 --on /ws/1",
		"role create mine --scope /ws/1 --role support", "role update custom@/ws/1 --add-role staff --yes",
		"role update helpdesk@/ws/1 --remove-if ticket=open --yes",
		"group add helpers@/ws/1 ben", "group add inner@/ws/1 ben", "group add payers@/ws/1 ben",
		"resource link /ws/1/doc --to /ws/1/sandbox/deep", "resource link /ws/1/doc --to /ws/1/nested",
		"undo "+revoked+" --yes", "import "+rows+" --yes",
	)
	clitest.Stage(t, "grant anna --role staff --on /ws/1/trial")
	k.cannot("reserved permission", "resource move /ws/1/trial /ws/1/doc2 --yes")
	k.cannot("role.update", "role update staff --tenant-grantable")
	clitest.ExpectAccess(t, "!ben impersonate /ws/1; !dora impersonate /ws/1; !anna impersonate /ws/1/doc; erin enter /ws/1")
}

func TestTenantGrantableIsPartOfTheRole(t *testing.T) {
	t.Parallel()
	k := startTenant(t)
	policy := clitest.Saved(t, "policy.yaml", tenantsPolicy)
	const grant = "grant ben --role staff --on /ws/1"

	clitest.Stage(t, "role update staff --tenant-grantable")
	marked := clitest.LastRevision(t)
	clitest.Mentions(t, cli.ExitOK, "made role staff tenant-grantable", "history --limit 1")
	clitest.Mentions(t, cli.ExitDenied, "- tenant_grantable", "diff -f "+policy)
	k.can(grant)
	clitest.Stage(t, "undo "+marked+" --yes")
	k.cannot("tenant-grantable", grant)

	clitest.Stage(t, "role update member --description Everybody", "role delete member --yes")
	clitest.Stage(t, "undo "+clitest.LastRevision(t)+" --yes")
	k.can("grant erin --role member --on /ws/1")

	exported := clitest.Succeeds(t, "export", "--format", "yaml").Stdout
	clitest.Stage(t, "project create copy", "apply --yes --project copy -f "+clitest.Saved(t, "copy.yaml", exported))
	clitest.Mentions(t, cli.ExitOK, "can grant it", "role get member --project copy")

	clitest.Stage(t, "role update staff --tenant-grantable --project production", "apply --yes --project production -f "+policy)
	k.cannot("tenant-grantable", grant)
}

func TestTenantLiftsOnlyItsOwnRestrictions(t *testing.T) {
	t.Parallel()
	k := startTenant(t)
	k.can(
		"stop anna --on /ws/1 --yes", "start anna --on /ws/1",
		"stop anna --on /ws/1/a --permission write --yes", "resource close /ws/1/a --yes", "resource move /ws/1/a /ws/1/b --yes",
	)
	clitest.Stage(t, "permission update write --rename edit")
	k.can("start anna --on /ws/1/b", "resource open /ws/1/b --yes", "stop anna --on /ws/1/c --yes", "resource remove /ws/1/c --remove-stops --yes")

	k.can("stop ben --on /ws/1/first --yes", "stop ben --on /ws/1/merged --yes", "stop ben --on /ws/1/filed --yes", "resource close /ws/1/shut --yes")
	clitest.Stage(t,
		"stop ben --on /ws/1/first --yes", "stop ben --on /ws/1/old --yes", "resource move /ws/1/old /ws/1/merged --yes",
		"resource close /ws/1/shut --yes", "resource close /ws/1/vault --yes",
		"apply --yes -f "+clitest.Saved(t, "stops.yaml", "owns: {exactly: /ws/1/filed}\nstops:\n  - {principal: ben, on: /ws/1/filed}\n"),
		"grant ben --role viewer --on /ws/1/held/doc", "stop ben --on /ws/1/held --yes",
	)
	k.cannot("is the project's", "undo "+clitest.LastRevision(t)+" --yes")
	k.can("stop ben --on /ws/1/held --yes", "resource close /ws/1/vault --yes")
	k.cannot("is the project's",
		"start ben --on /ws/1/held", "start ben --on /ws/1/first", "start ben --on /ws/1/merged", "start ben --on /ws/1/filed",
		"resource remove /ws/1/held --remove-stops --yes",
		"resource move /ws/1/held /ws/1/free --yes", "resource move /ws/1/held/doc /ws/1/free --yes --leave-stops",
	)
	k.cannot("closed by the project",
		"resource open /ws/1/vault --yes", "resource open /ws/1/shut --yes", "resource move /ws/1/vault /ws/1/free --yes",
		"resource move /ws/1/vault/doc /ws/1/free --yes",
	)
	clitest.ExpectAccess(t, "!ben read /ws/1/held/doc; !ben read /ws/1/first; !anna read /ws/1/vault; anna read /ws/1/b")

	clitest.Stage(t, "stop anna --on /ws/1 --permission enter --yes")
	k.can("stop anna --on /ws/1 --yes", "start anna --on /ws/1 --keep-limited")
	clitest.ExpectAccess(t, "anna read /ws/1; !anna enter /ws/1")
}

func TestTenantChecksOnlyInItsTenant(t *testing.T) {
	t.Parallel()
	k := startTenant(t)
	k.can("check anna read --on /ws/1/doc --parent /ws/1/folder", "check anna read --on /ws/1 --on /ws/1/doc")
	const missing = "principal.assignment.get"
	k.cannot(missing,
		"check cleo read --on /ws/2", "check nobody read --on /ws/2", "check cleo read --on /ws/1 --on /ws/2", "check cleo read --on /ws",
		"check cleo read --on /ws/1/doc --parent /ws/2", "check cleo read --on /ws/2 --explain",
	)

	clitest.Stage(t, "admin grant key:"+k.id+" --permission apiKeys.create --on /project/production")
	_, secret := clitest.CreateKey(t, "key create child"+k.key)
	tenant{t: t, key: " --key " + secret}.cannot(missing, "check cleo read --on /ws/2")

	clitest.Stage(t, "admin revoke key:"+k.id+" --role editor --on /project/production/resource/ws/1")
	k.cannot(missing, "check cleo read --on /ws/2")

	// The admin grants make a tenant's key, whichever client sends them.
	id, secret := clitest.CreateKey(t, "key create by-hand")
	byHand := tenant{t, id, " --key " + secret}
	byHand.can("check cleo read --on /ws/2")
	clitest.Stage(t, "admin grant key:"+id+" --role viewer --on /project/production/resource/ws/1")
	byHand.cannot(missing, "check cleo read --on /ws/2")
}
