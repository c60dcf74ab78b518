package definitions_test

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/definitions"
	"github.com/remit-io/remit/cmd/remit/policy"
)

func init() {
	definitions.Commands = func() []*cobra.Command {
		c := &api.Connection{}
		return []*cobra.Command{policy.NewDiffCommand(c), policy.NewApplyCommand(c), policy.NewTestCommand()}
	}
}
