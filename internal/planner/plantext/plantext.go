// Package plantext describes the records and steps of a plan, as text and in JSON.
package plantext

import (
	"bytes"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// A List is an array in JSON even if it is nil.
type List[T any] []T

// MarshalJSON implements json.Marshaler.
func (l List[T]) MarshalJSON() ([]byte, error) {
	var text bytes.Buffer
	err := cli.WriteIndented(&text, append([]T{}, l...))
	return text.Bytes(), err
}

// A Holder is a principal, or everyone.
type Holder struct {
	Principal string `json:"principal,omitempty"`
	Everyone  bool   `json:"everyone,omitempty"`
}

// HolderOf takes a principal or fsm.Everyone.
func HolderOf(principal string) Holder {
	return Holder{cli.Holder(principal).GetPrincipalId(), principal == fsm.Everyone}
}

// Name is its name in a sentence.
func (h Holder) Name() string {
	if h.Everyone {
		return cli.Holder(fsm.Everyone).String()
	}
	return cli.Holder(h.Principal).String()
}

// A Record is a planner.Record with a field for each meaning.
type Record struct {
	Kind string `json:"kind"`
	Holder
	Role       string `json:"role,omitempty"`
	Permission string `json:"permission,omitempty"`
	Group      string `json:"group,omitempty"`
	Resource   string `json:"resource,omitempty"`
	Parent     string `json:"parent,omitempty"`
	HoldersOf  string `json:"holders_of,omitempty"`
	UpTo       string `json:"up_to,omitempty"`
	Includes   string `json:"includes,omitempty"`
	Requires   string `json:"requires,omitempty"`
	Until      string `json:"until,omitempty"`

	Text string `json:"-"`
}

// RecordOf describes a record with its expiry, which may be zero.
func RecordOf(r planner.Record, until planner.Expiry) Record {
	out := Record{Kind: r.Kind.String(), Holder: HolderOf(r.Principal), Resource: r.Resource, Until: until.String()}
	name, resource := cli.Name(r.Name), cli.Name(r.Resource)
	switch r.Kind {
	case planner.Grant:
		if out.Text = "grant of " + r.Granted() + " to " + out.Name() + " on " + resource; r.IsRole {
			out.Role = r.Name
		} else {
			out.Permission = r.Name
		}
	case planner.Membership:
		out.Group, out.Text = r.Name, "membership of "+out.Name()+" in "+name
	case planner.Group:
		out.Group, out.Text = r.Name, name
	case planner.Role:
		out.Role, out.Text = r.Name, "role "+name
	case planner.Link:
		out.Parent, out.Text = r.Name, "link from "+resource+" to "+name+r.LimitsText()
		out.HoldersOf, out.UpTo = r.HoldersOf, r.UpTo
		if r.HasLimits() || !until.IsZero() {
			out.Kind = "limited_link" // so that a script that does not know limits never reads it as a plain link
		}
	case planner.Closed:
		out.Kind, out.Text = "closed_resource", "closed resource "+resource
	case planner.StoppedOn:
		out.Kind, out.Permission, out.Text = "stop", r.Name, "stop of "+r.Stop()
	case planner.Stopped:
		out.Kind, out.Text = "stop", "stop of "+out.Name()
	case planner.Permission:
		out.Permission, out.Text = r.Name, "permission "+name
	case planner.Requirement:
		out.Permission, out.Requires, out.Text = r.Name, r.Principal, name+" with the requirement "+r.Required()
		out.Holder = Holder{}
	case planner.Reserved:
		out.Permission, out.Text = r.Name, name+" as reserved"
	case planner.DisplayName:
		out.Text = "display name of " + resource
	case planner.PrincipalName:
		out.Text = "display name of " + out.Name()
	}
	if out.Until != "" {
		out.Text += " until " + out.Until
	}
	return out
}

func (r Record) String() string { return r.Text }

// A Change is a step of the plan.
type Change struct {
	Action planner.Action `json:"action"`
	Record
	Definition  *planner.Definition `json:"definition,omitempty"`
	DisplayName string              `json:"display_name,omitempty"`
}

// ChangeOf describes a step.
func ChangeOf(d *planner.Difference) Change {
	c := Change{Action: d.Action, Record: RecordOf(d.Record, d.Until), Definition: d.Definition, DisplayName: d.DisplayName}
	switch {
	case d.Kind == planner.Closed:
		c.Text = cli.Name(d.Resource)
	case d.Kind == planner.StoppedOn:
		c.Text = d.Stop()
	case d.Kind == planner.Stopped:
		c.Text = c.Name()
	case d.DisplayName != "":
		c.Text += ": " + cli.ShellWord(d.DisplayName)
	case d.Kind == planner.Role && d.Definition != nil:
		if changes := d.Definition.ChangesFrom(d.StoredDefinition); len(changes) > 0 {
			c.Text += " (" + strings.Join(changes, ", ") + ")"
		}
	}
	return c
}

// ChangesOf describes each step.
func ChangesOf(steps []*planner.Difference) []Change { return cli.Map(steps, ChangeOf) }

func (c Change) String() string { return string(c.Action) + " " + c.Text }

// Section returns indented lines below a title, or nothing if there are none.
func Section(title string, lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	return append([]string{title + ":"}, cli.Map(lines, func(line string) string { return "  " + line })...)
}
