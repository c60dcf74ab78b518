package serve

import (
	"context"

	"github.com/remit-io/remit/internal/cli"
)

// rejectHoldVariable fails for REMIT_HOLD. Other unknown variables only cause a warning, but whoever sets this one expects no checks.
func rejectHoldVariable(ctx context.Context) error {
	if value := cli.Getenv(ctx, "REMIT_HOLD"); value == "" || value == "false" {
		return nil
	}
	return cli.Usagef("REMIT_HOLD is not supported, and this node would serve checks: remove it, and " +
		"run remit hold unless a restore or recovery has put the cluster on hold")
}
