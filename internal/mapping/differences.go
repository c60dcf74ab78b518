package mapping

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// PlaceOf returns the resource that a record belongs to.
func PlaceOf(r planner.Record) string { return cmp.Or(r.Resource, api.ScopeInName(r.Name), "/") }

// columns are the fields of a record, under the names that the JSON output uses.
type columns struct {
	Group      string `json:"group,omitempty"`
	Principal  string `json:"principal,omitempty"`
	Everyone   bool   `json:"everyone,omitempty"`
	Resource   string `json:"resource,omitempty"`
	Role       string `json:"role,omitempty"`
	Permission string `json:"permission,omitempty"`
	Parent     string `json:"parent,omitempty"`
	HoldersOf  string `json:"holders_of,omitempty"`
	UpTo       string `json:"up_to,omitempty"`
}

// columnsOf returns the fields of a record.
func columnsOf(r planner.Record) columns {
	c := columns{Principal: cli.Holder(r.Principal).GetPrincipalId(), Everyone: cli.Holder(r.Principal).GetEveryone(), Resource: r.Resource}
	switch {
	case r.Kind == planner.Role || r.IsRole:
		c.Role = r.Name
	case r.Kind == planner.Grant || r.Kind == planner.StoppedOn:
		c.Permission = r.Name
	case r.Kind == planner.Link:
		c.Parent = r.Name
		c.HoldersOf = r.HoldersOf
		c.UpTo = r.UpTo
	default:
		c.Group = r.Name
	}
	return c
}

// Differences are the records on which the database and remit disagree.
type Differences []*planner.Difference

// MarshalJSON returns a list, even if it is empty.
func (all Differences) MarshalJSON() ([]byte, error) {
	type difference struct {
		Action planner.Action `json:"action"`
		Kind   string         `json:"kind"`
		columns
		Until            string              `json:"until,omitempty"`
		Stored           string              `json:"stored_until,omitempty"`
		Definition       *planner.Definition `json:"definition,omitempty"`
		StoredDefinition *planner.Definition `json:"stored_definition,omitempty"`
		DisplayName      string              `json:"display_name,omitempty"`
	}
	list := make([]difference, len(all))
	for i, d := range all {
		list[i] = difference{
			d.Action, kindOf(d), columnsOf(d.Record), d.Until.String(), d.Stored.String(), d.Definition, d.StoredDefinition, d.DisplayName,
		}
	}
	var text bytes.Buffer
	err := cli.WriteIndented(&text, list)
	return text.Bytes(), err
}

// kindOf keeps a script that does not know limits from reading a link with a limit or an expiry as a plain one.
func kindOf(d *planner.Difference) string {
	if d.Kind == planner.Link && (d.HasLimits() || !d.Until.IsZero() || !d.Stored.IsZero()) {
		return "limited_link"
	}
	return d.Kind.String()
}

// Describe names the record of a difference, and its new content.
func Describe(d *planner.Difference) string {
	switch {
	case d.DisplayName != "":
		return DescribeRecord(d.Record) + ": " + strconv.Quote(d.DisplayName)
	case d.Definition != nil:
		return strings.TrimSuffix(DescribeRecord(d.Record)+": "+strings.Join(d.Definition.ChangesFrom(d.StoredDefinition), ", "), ": ")
	}
	return DescribeRecord(d.Record)
}

// DescribeRecord names a record without its kind.
func DescribeRecord(r planner.Record) string {
	switch r.Kind {
	case planner.Membership:
		return cli.Name(r.Principal) + " in " + cli.Name(r.Name)
	case planner.Link:
		return cli.Name(r.Resource) + " to " + cli.Name(r.Name) + r.LimitsText()
	case planner.StoppedOn:
		return r.Stop()
	case planner.Grant:
		return r.Granted() + " to " + cli.Holder(r.Principal).String() + " on " + cli.Name(r.Resource)
	default:
		return cli.Name(cmp.Or(r.Name, r.Resource, r.Principal))
	}
}

// IsDeletion reports whether a mapping that yields too little could cause it. That includes dropping a restriction.
func IsDeletion(d *planner.Difference) bool {
	if d.Action == planner.Widen {
		return len(d.StoredDefinition.Conditions.Minus(d.Definition.Conditions)) > 0
	}
	return slices.Contains([]planner.Action{planner.Narrow, planner.Remove, planner.Shorten, planner.Open, planner.Start}, d.Action)
}
