package tenantrestore_test

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/recovery/tenantrestore"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// beforeWrite calls a function before the nth transaction reaches the node, from 1. Its commands bypass the proxy.
func beforeWrite(t *testing.T, p *clitest.Proxy, do func(n int) error) (flag string) {
	n := 0
	clitest.Setenv(t, "REMIT_ADDR", p.GRPCAddr())
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.Rejects = func(request any) error {
		if apply, ok := request.(*changesv1.ApplyRequest); ok && !apply.DryRun {
			n++
			return do(n)
		}
		return nil
	}
	return " --addr " + p.Addr
}

// meanwhile is stage for another goroutine.
func meanwhile(t *testing.T, commands string) {
	for command := range strings.SplitSeq(commands, ";") {
		if got := clitest.Remit(t, strings.Fields(command)...); got.Code != cli.ExitOK {
			t.Errorf("remit %s: %+v", command, got)
		}
	}
}

// The restore of startLarge has large changes, and a transaction has batch.
var (
	batch = tenantrestore.BatchSteps
	large = batch + batch/10 + 3
)

// startLarge returns a restore that takes two transactions. The second has the grant of zoe.
func startLarge(t *testing.T) (p *clitest.Proxy, restore string) {
	p = clitest.StartTenants(t)
	for i := range 11 {
		p.GrantMany(fmt.Sprint("user", i), "read", "/ws/1/many/%d", batch/10)
	}
	stage(t, "resource close /ws/1/secret --yes; grant zoe --permission write --on /ws/1; grant zoe --permission read --on /ws/1/kept")
	restore = save(t) + " --readmit --yes"
	stage(t, "resource remove /ws/1/many --yes; resource open /ws/1/secret --yes; grant eve --role viewer --on /ws/1; revoke zoe --permission write --on /ws/1 --yes")
	return p, restore
}

func TestLargeRestoreIsOneOperation(t *testing.T) {
	t.Parallel()
	p, restore := startLarge(t)
	before, writes := policy(t, "/"), 0
	done := decode(t, restore+beforeWrite(t, p, func(n int) error { writes = n; return nil }))
	p.Mu.Lock()
	defer p.Mu.Unlock()
	if done.Applied != large || writes != 2 {
		t.Errorf("%d changes in %d transactions, want %d in 2", done.Applied, writes, large)
	}
	stage(t, "undo --yes "+done.Revision.String())
	expectPolicy(t, "/", before)
}

func TestInterruption(t *testing.T) {
	t.Parallel()
	p, restore := startLarge(t)
	via := beforeWrite(t, p, func(n int) error {
		if n > 1 {
			return status.Error(codes.Internal, "broken")
		}
		return nil
	})
	says(t, cli.ExitError, restore+via, fmt.Sprintf("/ws/1 was not fully restored (at least %d of %d changes applied)", batch, large),
		"run the same command again", "to undo this part: remit undo ")
	expectAccess(t, "!eve read /ws/1; !anna read /ws/1/secret; !zoe write /ws/1")
	says(t, cli.ExitOK, restore, fmt.Sprintf("restored /ws/1: %d changes", large-batch))
	expectAccess(t, "zoe write /ws/1; !zoe write /ws/1/secret")
}

func TestConcurrentWrites_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		name         string
		before       int // the transaction
		writes, says string
		code         int
		access       string
	}{
		{"removal that a later transaction would revert", 1, "principal remove zoe --yes", "changed the tenant meanwhile", cli.ExitError, "!zoe write /ws/1"},
		{"removal that this transaction would revert", 2, "principal remove zoe --yes", "hint: remit history --on /ws/1 --revisions shows it", cli.ExitError, "!zoe write /ws/1"},
		{"removal of the tenant", 1, "resource remove /ws/1 --yes", "nothing changed: revision ", cli.ExitError, "!user0 read /ws/1/many/1"},
		{"other tenants", 1, "grant user0 --role viewer --on /ws/2; revoke user0 --role viewer --on /ws/2 --yes; resource remove /ws/2 --yes", "restored /ws/1", cli.ExitOK,
			"zoe write /ws/1"},
		{"addition", 1, "grant user0 --role viewer --on /ws/1/new", "restored /ws/1", cli.ExitOK, "zoe write /ws/1; user0 read /ws/1/new"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			p, restore := startLarge(t)
			says(t, c.code, restore+beforeWrite(t, p, func(n int) error {
				if n == c.before {
					meanwhile(t, c.writes)
				}
				return nil
			}), c.says)
			expectAccess(t, c.access)
		})
	}
}

func TestConcurrentRename(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	restore := save(t) + " --readmit --yes"
	stage(t, "revoke group:eng@/ws/1 --role viewer --on /ws/1 --yes")
	says(t, cli.ExitOK, restore+beforeWrite(t, p, func(n int) error {
		if n == 1 {
			meanwhile(t, "role update viewer --rename reader; role create viewer --permission write")
		}
		return nil
	}))
	expectAccess(t, "anna read /ws/1; !anna write /ws/1")
}
