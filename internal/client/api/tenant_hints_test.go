package api_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestTenantKeyIsFirstToUseScopes(t *testing.T) {
	for _, kind := range []string{"group", "role"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			clitest.StartEmptyNode(t)
			id, secret := clitest.CreateKey(t, "key create tenant")
			clitest.Stage(t, "admin grant key:"+id+" --role editor --on /project/production/resource/ws/1")
			key := " --key=" + secret
			const off = "project production does not use scopes yet"
			clitest.Mentions(t, cli.ExitError, off+", so you cannot query or preview /ws/1; the first scoped role or group turns them on: "+
				"remit group create GROUP --scope /ws/1\n", "export --on /ws/1"+key)
			clitest.Mentions(t, cli.ExitError, "create first checks whether the "+kind+" exists", kind+" create first --scope /ws/2"+key)
			clitest.Mentions(t, 0, "first@/ws/1", kind+" create first --scope /ws/1"+key)
			clitest.Mentions(t, cli.ExitError, "already exists", kind+" create first --scope /ws/1"+key)
			if got := clitest.Remit(t, strings.Fields("export --on /ws/2"+key)...); got.Code != cli.ExitError || strings.Contains(got.Stderr, off) {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestTenantKeyIsToldWhatItCannotSee(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	clitest.Stage(t, "group create staff sam")
	clitest.Stage(t, "group add eng@/ws/1 group:staff")
	clitest.Stage(t, "grant anna --permission write --on /ws/2")
	clitest.Stage(t, "grant cleo --permission write --on /ws/2")
	_, secret := clitest.CreateKey(t, "key create tenant --scope /ws/1")
	key := " --key=" + secret

	for command, flag := range map[string]string{"where anna": "--below", "grants anna": "--below", "export": "--on", "principal remove anna --yes": "--on"} {
		clitest.Mentions(t, cli.ExitError, "to work there, add "+flag+" /ws/1", command+key)
	}
	clitest.Mentions(t, 0, "you are not allowed to see the members of group:staff", "who --on /ws/1"+key)
	clitest.Mentions(t, cli.ExitDenied, "anna does not have write on /ws/1.", "check anna write --on /ws/1 --explain"+key)
	clitest.Mentions(t, cli.ExitDenied, "cleo does not have write on /ws/1.", "check cleo write --on /ws/1 --explain"+key)

	exported := clitest.Succeeds(t, "export", "--on", "/ws/1", "--format", "yaml", "--key="+secret).Stdout
	clitest.Prints(t, "project production matches the file: nothing to change\n", "diff", "--prune", "-f", clitest.Saved(t, "a.yaml", exported), "--key="+secret)
	mistyped := clitest.Saved(t, "b.yaml", strings.Replace(exported, "group:staff", "group:stuff", 1))
	if got := clitest.Remit(t, "apply", "-f", mistyped, "--key="+secret); got.Code != cli.ExitError || !strings.Contains(got.Stderr, `"group:stuff" does not exist`) {
		t.Errorf("%+v", got)
	}
}
