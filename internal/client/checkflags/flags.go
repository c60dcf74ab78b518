// Package checkflags has the flags that describe a check's request, for all commands that ask for a decision.
package checkflags

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// Text explains --as and --value.
const Text = `

--as names an actor that works on behalf of the principal, such as an AI agent or a support
engineer. Access is allowed only if both the actor and the principal have it.

--value supplies context for role conditions, such as the amount of a refund. A conditional role
does not apply if a value that it needs is missing.`

// Flags are what a request has beside its principal, permission and resource.
type Flags struct {
	Actor   cli.Actor // empty if the principal acts itself
	Groups  []string
	Values  Values
	Parents Parents
	// Row has a flag only in commands about one resource.
	Row Row
}

// AddTo adds all flags but --row. Admin permissions depend only on groups.
func (f *Flags) AddTo(c *api.Connection, cmd *cobra.Command) {
	cmd.Flags().Var((*groupNames)(&f.Groups), "group", "additional `group` that the principal belongs to, such as engineering; can be repeated")
	f.Parents.AddFlag(c, cmd)
	if c.Admin {
		return
	}
	cmd.Flags().Var(&f.Actor, "as", "`actor` that acts on behalf of the principal, such as agent:invoices; both must be allowed")
	cmd.Flags().Var(&f.Values, "value", "context `value` for role conditions, such as amount=300; can be repeated")
}

// Who returns a request's fields for a principal, or for everyone. With an actor, only acting is set, so that a node that does not know
// actors rejects the request.
func (f *Flags) Who(principal string, everyone bool) (principalID string, isEveryone bool, acting *permissionsv1.Acting) {
	if f.Actor == "" {
		return principal, everyone, nil
	}
	return "", false, &permissionsv1.Acting{PrincipalId: principal, Everyone: everyone, ActorId: string(f.Actor)}
}

// groupNames are the values of a flag that names groups.
type groupNames []string

func (g *groupNames) String() string { return strings.Join(*g, ", ") }

func (g *groupNames) Type() string { return "stringArray" }

func (g *groupNames) Set(name string) error {
	if name == "" {
		return errors.New("must not be empty")
	}
	*g = append(*g, cli.GroupName(name))
	return nil
}

// Values are those of a request, by name.
type Values map[string]string

func (v *Values) String() string { return "" }

// Type is that of the flags of pflag that can be repeated.
func (v *Values) Type() string { return "stringArray" }

func (v *Values) Set(text string) error {
	name, value, found := strings.Cut(text, "=")
	_, isGiven := (*v)[name]
	switch {
	case !found || !fsm.IsValueName(name):
		return errors.New("expected NAME=VALUE, such as amount=300")
	case isGiven:
		return fmt.Errorf("%s is specified more than once", name)
	case *v == nil:
		*v = Values{}
	}
	(*v)[name] = value
	return nil
}
