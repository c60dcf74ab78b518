package reconcile

import (
	"cmp"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
)

// Kinds lists the kinds of records that can have a query.
var Kinds = []planner.Kind{
	planner.Grant, planner.Group, planner.Membership, planner.Link, planner.Role, planner.Closed, planner.Stopped, planner.StoppedOn, planner.DisplayName,
	planner.PrincipalName,
}

// Flag is the name of the flag that has a kind's query.
func Flag(k planner.Kind) string {
	return cmp.Or(map[planner.Kind]string{planner.Closed: "closed", planner.Stopped: "stops"}[k], strings.ReplaceAll(k.String(), "_", "-")+"s")
}

// Plural names the records of a kind.
func Plural(k planner.Kind) string {
	return cmp.Or(map[planner.Kind]string{
		planner.Role: "scoped roles", planner.Closed: "closed resources", planner.Stopped: "stops", planner.StoppedOn: "stops on resources",
	}[k], k.Noun()+"s")
}
