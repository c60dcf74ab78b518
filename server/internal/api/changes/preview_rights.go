package changes

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/rpc"
)

// mayPreview fails unless the caller may list who has access: everywhere or, in a project that uses scopes, on some resources. It returns
// which differences that covers.
func (t *transaction) mayPreview(c *rpc.Call) (mayList func(*fsm.Project, fsm.Difference) bool, err error) {
	organisation := fsm.ManagementURI(c.Caller.Organisation.ID)
	var confined []string
	for _, needed := range [...]struct{ right, on string }{{"principal.list", organisation}, {"principal.assignment.list", organisation + "/principal"}} {
		if c.Caller.Holds(needed.right, needed.on) {
			continue
		}
		if p, ok := c.Caller.Organisation.Project(t.projectName(c)); !ok || len(c.Caller.Subtrees(p, needed.right)) == 0 {
			return nil, fsm.Denied(needed.right, needed.on)
		}
		confined = append(confined, needed.right)
	}
	return func(p *fsm.Project, d fsm.Difference) bool {
		return !slices.ContainsFunc(confined, func(right string) bool {
			return !c.Caller.HoldsWithin(p, right, d.URI) || !c.Caller.HoldsWithin(p, right, cmp.Or(d.PreviousURI, d.URI))
		})
	}, nil
}

// projectName returns the project of the call, or else that of its first change.
func (t *transaction) projectName(c *rpc.Call) string {
	type inProject interface{ GetProjectName() string }
	name := c.Request.(inProject).GetProjectName()
	if name == "" && len(t.parts) > 0 {
		if first, ok := t.parts[0].call.Request.(inProject); ok {
			return first.GetProjectName()
		}
	}
	return name
}
