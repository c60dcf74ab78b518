package api

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/proto/reason"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// maxEditAttempts is also how many concurrent edits of one record are certain to succeed, since each round has a winner.
const maxEditAttempts = 10

// RestartOnConflict wraps a command that reads a record, and writes it back with a precondition. If somebody else has changed the record
// in between, the command starts over. So its flags apply to the current version, and it asks for any confirmation again.
func RestartOnConflict[C any](run func(*cobra.Command, C, []string) error) func(*cobra.Command, C, []string) error {
	return func(cmd *cobra.Command, client C, args []string) error {
		for attempt := 1; ; attempt++ {
			err := run(cmd, client, args)
			if reason.Of(err) != "CHANGED_SINCE" {
				return err
			}
			if attempt == maxEditAttempts {
				return &cli.Failure{
					Message: "nothing was changed, because others keep changing the same record",
					Hint:    "remit history --since 5m shows their changes; run the command again",
					Cause:   err,
				}
			}
			if revision := reason.Metadata(err)["revision"]; revision != "" {
				cmd.PrintErrf("note: revision %s has changed this concurrently: starting over from the current version\n", revision)
			}
		}
	}
}

// CurrentToken returns a revision token for the precondition of a creation. Get it before checking that the name is free, since the
// error that says so has none.
func (c *Connection) CurrentToken(cmd *cobra.Command) (string, error) {
	me, err := organisationv1.NewOrganisationServiceClient(c.node).WhoAmI(cmd.Context(), &organisationv1.WhoAmIRequest{Pagination: Page(1)})
	return me.GetToken(), err
}

// IfUnchanged puts UnchangedSince before some changes. Without a token, they are based on no read, and stay as they are.
func IfUnchanged(token string, changes ...*changesv1.Change) []*changesv1.Change {
	if token == "" {
		return changes
	}
	return slices.Concat([]*changesv1.Change{UnchangedSince(token)}, changes)
}

// LastResult returns the result of a transaction's last change. It is nil in the response to a retry.
func LastResult(applied *changesv1.ApplyResponse) *changesv1.Result {
	results := applied.GetResults()
	if len(results) == 0 {
		return nil
	}
	return results[len(results)-1]
}
