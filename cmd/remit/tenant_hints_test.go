package main

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/cmd/remit/cli"
)

// This file tests what the CLI tells a tenant's key about the things that it cannot see.

// mentions runs a command, and checks its exit code and that its output contains a text exactly once.
func mentions(t *testing.T, code int, text, command string) {
	t.Helper()
	if got := remit(t, strings.Fields(command)...); got.code != code || strings.Count(got.stdout+got.stderr, text) != 1 {
		t.Errorf("remit %s: want exit code %d and %q once, got %+v", command, code, text, got)
	}
}

func TestTenantKeyIsFirstToUseScopes(t *testing.T) {
	for _, kind := range []string{"group", "role"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			startEmptyNode(t)
			id, secret := createKey(t, "key create tenant")
			stage(t, "admin grant key:"+id+" --role editor --on /project/production/resource/ws/1")
			key := " --key=" + secret
			const off = "project production does not use scopes yet"
			mentions(t, cli.ExitError, off+", so you cannot query or preview /ws/1; the first scoped role or group turns them on: "+
				"remit group create GROUP --scope /ws/1\n", "export --on /ws/1"+key)
			mentions(t, cli.ExitError, "create first checks whether the "+kind+" exists", kind+" create first --scope /ws/2"+key)
			mentions(t, 0, "first@/ws/1", kind+" create first --scope /ws/1"+key)
			mentions(t, cli.ExitError, "already exists", kind+" create first --scope /ws/1"+key)
			if got := remit(t, strings.Fields("export --on /ws/2"+key)...); got.code != cli.ExitError || strings.Contains(got.stderr, off) {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestTenantKeyIsToldWhatItCannotSee(t *testing.T) {
	t.Parallel()
	startTenants(t)
	stage(t, "group create staff sam")
	stage(t, "group add eng@/ws/1 group:staff")
	stage(t, "grant anna --permission write --on /ws/2")
	stage(t, "grant cleo --permission write --on /ws/2")
	_, secret := createKey(t, "key create tenant --scope /ws/1")
	key := " --key=" + secret

	for command, flag := range map[string]string{"where anna": "--below", "grants anna": "--below", "export": "--on", "principal remove anna --yes": "--on"} {
		mentions(t, cli.ExitError, "to work there, add "+flag+" /ws/1", command+key)
	}
	mentions(t, 0, "you are not allowed to see the members of group:staff", "who --on /ws/1"+key)
	mentions(t, cli.ExitDenied, "does not have write on any resource that you can see", "check anna write --on /ws/1 --explain"+key)
	mentions(t, cli.ExitDenied, "cleo has no grants on the resources that you can see", "check cleo write --on /ws/1 --explain"+key)

	exported := succeeds(t, "export", "--on", "/ws/1", "--format", "yaml", "--key="+secret).stdout
	prints(t, "project production matches the file: nothing to change\n", "diff", "--prune", "-f", saved(t, "a.yaml", exported), "--key="+secret)
	mistyped := saved(t, "b.yaml", strings.Replace(exported, "group:staff", "group:stuff", 1))
	if got := remit(t, "apply", "-f", mistyped, "--key="+secret); got.code != cli.ExitError || !strings.Contains(got.stderr, `"group:stuff" does not exist`) {
		t.Errorf("%+v", got)
	}
}
