package access

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A question is whom check, filter and where ask about, and what the question says about itself.
type question struct {
	subject
	checkflags.Flags
}

// addFlags adds the flags that questions have in common.
func (q *question) addFlags(c *api.Connection, cmd *cobra.Command, everyone string) {
	q.addFlag(c, cmd, everyone)
	q.AddTo(c, cmd)
}

func (q *question) who() (principal string, everyone bool, acting *permissionsv1.Acting) {
	return q.Who(q.principal, q.everyone)
}

// lacks says that the subject does not have something, or not together with who acts for it.
func (q *question) lacks(what string) string {
	if q.Actor == "" {
		return fmt.Sprintf("%s does not have %s", q, what)
	}
	return fmt.Sprintf("%s and %s do not both have %s", q, cli.Name(string(q.Actor)), what)
}
