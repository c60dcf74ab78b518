package reconcile

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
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

// PlaceOf returns the resource that a record belongs to.
func PlaceOf(r planner.Record) string { return cmp.Or(r.Resource, api.ScopeInName(r.Name), "/") }

// columns are the fields of a record, under the names that queries and the JSON output use.
type columns struct {
	Group      string `json:"group,omitempty"`
	Principal  string `json:"principal,omitempty"`
	Everyone   bool   `json:"everyone,omitempty"`
	Resource   string `json:"resource,omitempty"`
	Role       string `json:"role,omitempty"`
	Permission string `json:"permission,omitempty"`
	Parent     string `json:"parent,omitempty"`
}

func columnsOf(r planner.Record) columns {
	c := columns{Principal: cli.Holder(r.Principal).GetPrincipalId(), Everyone: cli.Holder(r.Principal).GetEveryone(), Resource: r.Resource}
	switch {
	case r.Kind == planner.Role || r.IsRole:
		c.Role = r.Name
	case r.Kind == planner.Grant || r.Kind == planner.StoppedOn:
		c.Permission = r.Name
	case r.Kind == planner.Link:
		c.Parent = r.Name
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
		list[i] = difference{d.Action, d.Kind.String(), columnsOf(d.Record), d.Until.String(), d.Stored.String(), d.Definition, d.StoredDefinition, d.DisplayName}
	}
	var text bytes.Buffer
	err := cli.WriteIndented(&text, list)
	return text.Bytes(), err
}

// Describe names the record of a difference, and its new content.
func Describe(d *planner.Difference) string {
	switch {
	case d.DisplayName != "":
		return describe(d.Record) + ": " + strconv.Quote(d.DisplayName)
	case d.Definition != nil:
		return strings.TrimSuffix(describe(d.Record)+": "+strings.Join(d.Definition.ChangesFrom(d.StoredDefinition), ", "), ": ")
	}
	return describe(d.Record)
}

func describe(r planner.Record) string {
	switch r.Kind {
	case planner.Membership:
		return cli.Name(r.Principal) + " in " + cli.Name(r.Name)
	case planner.Link:
		return cli.Name(r.Resource) + " to " + cli.Name(r.Name)
	case planner.StoppedOn:
		return r.Stop()
	case planner.Grant:
		return r.Granted() + " to " + cli.Holder(r.Principal).String() + " on " + cli.Name(r.Resource)
	default:
		return cli.Name(cmp.Or(r.Name, r.Resource, r.Principal))
	}
}
