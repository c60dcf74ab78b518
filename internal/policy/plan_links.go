package policy

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// requireEffectiveLimits fails if a plan would leave a plain link beside a limited one, of which one is the file's and the other is
// somebody else's. The plain one voids the limits.
func requireEffectiveLimits(c *api.Connection, plan planner.Comparison) error {
	stays := func(r planner.Record) bool { return plan.Stored.Has(r) && !plan.Desired.Has(r) && !plan.Boundary(r) }
	var void, lifted []planner.Record
	for r := range plan.Desired.Records {
		if r.HasLimits() && stays(link(r.Resource, r.Name)) {
			void = append(void, r)
		}
	}
	for r := range plan.Stored.Records {
		plain := link(r.Resource, r.Name)
		if r.HasLimits() && stays(r) && plan.Desired.Has(plain) && !plan.Stored.Has(plain) {
			lifted = append(lifted, r)
		}
	}
	if len(void) > 0 {
		first := slices.MinFunc(void, planner.Record.Compare)
		return &cli.Failure{
			Message: fmt.Sprintf("nothing changed: the %s would limit nothing, because the project also has that link without limits, "+
				"which is not this file's to remove", subject(first)),
			Hint: "remove that link first: " + c.Command("resource unlink", []string{first.Resource}, "--from", first.Name, "--without-limits"),
		}
	}
	if len(lifted) > 0 {
		first := slices.MinFunc(lifted, planner.Record.Compare)
		return &cli.Failure{
			Message: fmt.Sprintf("nothing changed: the project has a %s, whose limits the file's link without limits would lift", subject(first)),
			Hint: "give the file's link the same limits, or remove the other one first: " +
				c.Command("resource unlink", []string{first.Resource}, "--from", first.Name),
		}
	}
	return nil
}
