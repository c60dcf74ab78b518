package definitions_test

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/command/policy"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/definitions"
)

func init() {
	definitions.Commands = func() []*cobra.Command {
		c := &api.Connection{}
		return []*cobra.Command{policy.NewDiffCommand(c), policy.NewApplyCommand(c), policy.NewTestCommand()}
	}
}
