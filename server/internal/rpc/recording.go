package rpc

import (
	"time"

	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/shadow"
	"github.com/remit-io/remit/server/internal/usage"
)

// Differs reports whether another system answered otherwise.
func (d *Decision) Differs() bool { return d.Expected != nil && *d.Expected != d.Passed }

// compare notes the decisions of a call that came with the response of another system.
func (b *boundary) compare(c *EndedCall) {
	if a := c.Agreements; a.Count > 0 {
		b.Compared.AddAgreed(c.Caller.Organisation.ID, a.Project, int64(a.Count), c.Ended)
	}
	for i := range c.Decisions {
		if d := &c.Decisions[i]; d.Expected != nil {
			check := shadow.Check{
				Principal: d.Principal, Groups: d.Groups, Permissions: d.Permissions, Resources: d.Resources, Expected: *d.Expected, Actor: d.Actor, Values: d.Values,
			}
			for _, link := range d.Parents {
				check.Parents = append(check.Parents, shadow.Link{Child: link.Child, Parent: link.Parent})
			}
			b.Compared.Add(c.Caller.Organisation.ID, d.Project, check, d.Passed, c.Ended)
		}
	}
}

// countUsage counts the checks of a call that came in here. Grants and revocations are counted where they are written.
func (b *boundary) countUsage(c *EndedCall) {
	if len(c.Decisions) == 0 {
		return
	}
	took := c.Took / time.Duration(len(c.Decisions))
	b.usage.Check(c.Caller.Organisation.ID, func(yield func(usage.Check) bool) {
		for i := range c.Decisions {
			d := &c.Decisions[i]
			name, _ := convert.Named(d.Principal)
			if !yield(usage.Check{Allowed: d.Passed, Took: took, Principal: name, Actor: d.Actor, Permissions: d.Permissions, Resources: d.Resources}) {
				return
			}
		}
	}, c.Ended)
	for i := range c.Decisions {
		for _, grant := range c.Decisions[i].Used {
			b.usage.Use(c.Decisions[i].Project, grant.Principal, grant.Pattern, c.Ended)
		}
	}
}
