package deploy_test

import (
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestCheckListsOmissions(t *testing.T) {
	clitest.StartNode(t)
	const plain = "owns: /ws\npermissions: {read: , plan: {reserved: true}}\n"

	// What a deployment has declared needs no section to be removed.
	deploys(t, plain+"links: {/ws/a: /ws/b}\neveryone: {/ws/1: {permission: plan}}\ngroups: {team: [anna]}", "", 0)
	deploys(t, plain+"groups: {team: }", "--yes", 0, "- link /ws/a to /ws/b", "- everyone: permission plan on /ws/1", "- anna in group:team")
	deploys(t, plain+"groups: {team: }", "--check", 0)

	others := "owns: /ws\nlinks: {/ws/c: /ws/b}\neveryone: {/ws/2: {permission: plan}}\nscopes: {/ws/1: {roles: {custom: [read]}}}"
	clitest.Succeeds(t, "apply", "-f", clitest.Saved(t, "others.yaml", others))
	clitest.Stage(t, "group add team ben")
	omitted := []string{"link /ws/c to /ws/b, because", "plan on /ws/2, because", "role custom@/ws/1, because", "ben in group:team, because"}
	deploys(t, plain+"groups: {team: }", "", 0, omitted...)
	deploys(t, plain+"groups: {team: }", "--check", 1, omitted...)
	deploys(t, plain+"groups: {team: {}}\nmanaged_elsewhere: [links, scopes, {permission: plan}]", "--check", 0)
}
