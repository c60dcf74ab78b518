package access

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"
)

// noteRowTypes says that a list of resources lacks the access that depends on their rows. A type without permissions can have any.
func noteRowTypes(c *api.Connection, cmd *cobra.Command, permission string) {
	var names []string
	for _, t := range c.PeekAtTypes(cmd.Context()).Types() {
		if len(t.Edges)+len(t.RowValues) > 0 && (permission == "" || len(t.Permissions) == 0 || slices.Contains(t.Permissions, permission)) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		cmd.PrintErrf("note: access to resources of type %s also depends on their rows: --type %s prints a filter for them.\n", sources.FirstNames(names), names[0])
	}
}

// noteDeniedRows says for each type among some denied resources what the question omitted.
func (q *question) noteDeniedRows(c *api.Connection, cmd *cobra.Command, denied []string) {
	noted := map[*fsm.ResourceType]bool{nil: true}
	for _, resource := range denied {
		types := q.Row.Peek(c, cmd)
		if t := q.Row.TypeOf(resource); !noted[t] {
			if d := q.Row.Missing(c, cmd, resource, q.Omitted(types, resource)); d.Exist() {
				noted[t] = true
				cmd.PrintErrf("note: the result for %s depends on %s: use remit check --row for one resource, or remit where --type for a table.\n",
					cli.Name(resource), d.Subject())
			}
		}
	}
}
