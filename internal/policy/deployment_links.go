package policy

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// requireEffectiveLimits fails if somebody else's plain link would stay beside one of the file's limited links, and so void its limits.
func (d *Deployment) requireEffectiveLimits(stored, desired planner.State, isRemoved map[planner.Record]bool) error {
	var void []planner.Record
	for r := range desired.Records {
		plain := planner.Record{Kind: planner.Link, Resource: r.Resource, Name: r.Name}
		isLimitedLink := r.Kind == planner.Link && r.HasLimits()
		isLeftAlone := !desired.Has(plain) && !isRemoved[plain]
		if isLimitedLink && stored.Has(plain) && isLeftAlone {
			void = append(void, r)
		}
	}
	if len(void) == 0 {
		return nil
	}
	first := slices.MinFunc(void, planner.Record.Compare)
	return &cli.Failure{
		Message: fmt.Sprintf("nothing changed: the %s would limit nothing, because the project also has that link without limits, "+
			"and this deployment does not own it", subject(first)),
		Hint: "remove that link first: " +
			d.target.Connection.Command("resource unlink", []string{first.Resource}, "--from", first.Name, "--without-limits"),
	}
}
