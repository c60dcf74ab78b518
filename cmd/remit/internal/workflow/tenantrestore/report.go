package tenantrestore

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// shownChanges is how many changes the text lists. The other lists are always complete.
const shownChanges = 100

// A report is the command's output.
type report struct {
	Tenant       string          `json:"tenant"`
	Source       string          `json:"source"`
	IsMove       bool            `json:"move"`
	DryRun       bool            `json:"dry_run"`
	Readmit      bool            `json:"readmit"`
	Changes      list[change]    `json:"changes"`
	Effect       json.RawMessage `json:"effect,omitempty"`
	OtherTenants list[crossing]  `json:"other_tenants"`
	// Readmissions are among the changes only with Readmit.
	Readmissions list[readmission] `json:"readmissions"`
	LeftOut      list[omission]    `json:"left_out"`
	Kept         list[omission]    `json:"kept"`
	Notes        list[string]      `json:"notes"`
	// Applied counts the changes that are known to be committed, from the first.
	Applied   int    `json:"applied"`
	Operation string `json:"operation,omitempty"`
	Revision  uint64 `json:"revision,omitempty"`
	Token     string `json:"token,omitempty"`

	effect *changesv1.Effect
}

// A list is an array in JSON even if it is nil.
type list[T any] []T

// MarshalJSON implements json.Marshaler.
func (l list[T]) MarshalJSON() ([]byte, error) {
	var text bytes.Buffer
	err := cli.WriteIndented(&text, append([]T{}, l...))
	return text.Bytes(), err
}

type holder struct {
	Principal string `json:"principal,omitempty"`
	Everyone  bool   `json:"everyone,omitempty"`
}

func holderOf(principal string) holder {
	return holder{cli.Holder(principal).GetPrincipalId(), principal == fsm.Everyone}
}

func (h holder) name() string {
	if h.Everyone {
		return cli.Holder(fsm.Everyone).String()
	}
	return cli.Holder(h.Principal).String()
}

// A record is a planner.Record with a field for each meaning.
type record struct {
	Kind string `json:"kind"`
	holder
	Role       string `json:"role,omitempty"`
	Permission string `json:"permission,omitempty"`
	Group      string `json:"group,omitempty"`
	Resource   string `json:"resource,omitempty"`
	Parent     string `json:"parent,omitempty"`
	Includes   string `json:"includes,omitempty"`
	Until      string `json:"until,omitempty"`

	text string
}

func recordOf(r planner.Record, until planner.Expiry) record {
	out := record{Kind: r.Kind.String(), holder: holderOf(r.Principal), Resource: r.Resource, Until: until.String()}
	name, resource := cli.Name(r.Name), cli.Name(r.Resource)
	switch r.Kind {
	case planner.Grant:
		if out.text = "grant of " + r.Granted() + " to " + out.name() + " on " + resource; r.IsRole {
			out.Role = r.Name
		} else {
			out.Permission = r.Name
		}
	case planner.Membership:
		out.Group, out.text = r.Name, "membership of "+out.name()+" in "+name
	case planner.Group:
		out.Group, out.text = r.Name, name
	case planner.Role:
		out.Role, out.text = r.Name, "role "+name
	case planner.Link:
		out.Parent, out.text = r.Name, "link from "+resource+" to "+name
	case planner.Closed:
		out.Kind, out.text = "closed_resource", "closed resource "+resource
	case planner.StoppedOn:
		out.Kind, out.Permission, out.text = "stop", r.Name, "stop of "+r.Stop()
	case planner.Stopped:
		out.Kind, out.text = "stop", "stop of "+out.name()
	case planner.DisplayName:
		out.text = "display name of " + resource
	}
	if out.Until != "" {
		out.text += " until " + out.Until
	}
	return out
}

func (r record) String() string { return r.text }

// A change is a step of the plan.
type change struct {
	Action planner.Action `json:"action"`
	record
	Definition  *planner.Definition `json:"definition,omitempty"`
	DisplayName string              `json:"display_name,omitempty"`
}

func changeOf(d *planner.Difference) change {
	c := change{Action: d.Action, record: recordOf(d.Record, d.Until), Definition: d.Definition, DisplayName: d.DisplayName}
	switch {
	case d.Kind == planner.Closed:
		c.text = cli.Name(d.Resource)
	case d.Kind == planner.StoppedOn:
		c.text = d.Stop()
	case d.DisplayName != "":
		c.text += ": " + cli.ShellWord(d.DisplayName)
	case d.Kind == planner.Role && d.Definition != nil:
		if changes := d.Definition.ChangesFrom(d.StoredDefinition); len(changes) > 0 {
			c.text += " (" + strings.Join(changes, ", ") + ")"
		}
	}
	return c
}

func changesOf(steps []*planner.Difference) []change { return cli.Map(steps, changeOf) }

func (c change) String() string { return string(c.Action) + " " + c.text }

// An omission is a record on which the result differs from the source.
type omission struct {
	record
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

func (o omission) String() string { return o.text + ": " + o.Message }

// leaveOut notes a record of the source that is not restored.
func (r *report) leaveOut(left planner.Record, until planner.Expiry, why *obstacle) {
	if why != nil { // which it is not after a failed lookup
		r.LeftOut = append(r.LeftOut, omission{recordOf(left, until), why.reason, why.message})
	}
}

// leaveOutOfRole is leaveOut for a permission or an included role of one of the tenant's roles.
func (r *report) leaveOutOfRole(role planner.Record, kind, name string, why *obstacle) {
	part := recordOf(role, 0)
	if part.text = kind + " " + cli.Name(name) + " in " + part.text; kind == "role" {
		part.Includes = name
	} else {
		part.Permission = name
	}
	r.LeftOut = append(r.LeftOut, omission{part, why.reason, why.message})
}

// keep notes a stored record that stays, although the source does not have it.
func (r *report) keep(kept planner.Record, until planner.Expiry, why *obstacle) {
	r.Kept = append(r.Kept, omission{recordOf(kept, until), why.reason, why.message})
}

// A readmission is the access of a principal that has nothing in the tenant now.
type readmission struct {
	holder
	// FromAbove stands for all who have a grant above the tenant, which is closed now.
	FromAbove bool `json:"from_above,omitempty"`
	// FromParent stands for all who have access to that outside parent of Resource, which is closed now.
	FromParent string   `json:"from_parent,omitempty"`
	Resource   string   `json:"resource,omitempty"`
	Records    []record `json:"records,omitempty"`
	// Members are those of a shared group who have nothing in the tenant either.
	Members     []string `json:"members,omitempty"`
	MoreMembers bool     `json:"more_members,omitempty"`
}

func (r readmission) String() string {
	const shownRecords, shownMembers = 3, 10
	if r.FromAbove {
		return "all who have a grant above the tenant: it is closed now, and was open"
	}
	if r.FromParent != "" {
		return "all who have access to " + cli.Name(r.FromParent) + ": " + cli.Name(r.Resource) + ", which is linked to it, is closed now, and was open"
	}
	text := r.name()
	if members := cli.Map(r.Members[:min(len(r.Members), shownMembers)], cli.Name); len(members) > 0 {
		if r.MoreMembers || len(members) < len(r.Members) {
			members = append(members, "…")
		}
		text += " (with " + strings.Join(members, ", ") + ")"
	}
	var gains []string
	for _, gain := range r.Records[:min(len(r.Records), shownRecords)] {
		if gain.Group != "" {
			gains = append(gains, "member of "+cli.Name(gain.Group))
		} else {
			gains = append(gains, cli.Name(gain.Role+gain.Permission)+" on "+cli.Name(gain.Resource))
		}
	}
	if more := len(r.Records) - len(gains); more > 0 {
		gains = append(gains, fmt.Sprintf("and %d more", more))
	}
	return text + ": " + strings.Join(gains, ", ")
}

// A crossing is a link between the tenant and another.
type crossing struct {
	Resource string `json:"resource"`
	Parent   string `json:"parent"`
	// Unlinked says that the parent is outside, and the restore removes the link. Otherwise the changes affect what is inherited through it.
	Unlinked    bool     `json:"unlinked,omitempty"`
	Changes     []change `json:"changes,omitempty"`
	MoreChanges int      `json:"more_changes,omitempty"`

	isOutbound bool // the parent is outside, and not the resource
}

func (c crossing) lines() []string {
	const shown = 10
	resource, parent := cli.Name(c.Resource), cli.Name(c.Parent)
	if c.Unlinked {
		return []string{"those who have access to " + parent + " no longer inherit it on " + resource}
	}
	lines := []string{resource + " inherits from " + parent + ", which these changes affect:"}
	if c.isOutbound {
		lines[0] = "those who have access to " + parent + " inherit it through " + resource + ", and these changes affect where:"
	}
	for _, change := range c.Changes[:min(len(c.Changes), shown)] {
		lines = append(lines, "  "+change.String())
	}
	if more := c.MoreChanges + max(0, len(c.Changes)-shown); more > 0 {
		lines = append(lines, fmt.Sprintf("  … and %d more", more))
	}
	return lines
}

func section(title string, lines []string) []string {
	if len(lines) == 0 {
		return nil
	}
	return append([]string{title + ":"}, cli.Map(lines, func(line string) string { return "  " + line })...)
}

// lines are the preview.
func (p *plan) lines() []string {
	lines := []string{"source: " + p.Source}
	if p.IsMove {
		lines = append(lines, "the source is another cluster or project, so the tenant moves here with its stops")
	}
	changes := cli.Map(changesOf(p.steps[:min(len(p.steps), shownChanges)]), change.String)
	if more := len(p.steps) - len(changes); more > 0 {
		changes = append(changes, fmt.Sprintf("… and %d more, which -o json lists", more))
	}
	if lines = append(lines, section(cli.Count(len(p.steps), "change"), changes)...); len(p.steps) == 0 {
		lines = append(lines, "nothing to change in "+cli.Name(p.Tenant))
	} else if effect := api.EffectLines(p.effect); p.DryRun {
		lines = append(lines, effect...)
	} else {
		lines = append(lines, effect[0])
	}
	var others []string
	for _, c := range p.OtherTenants {
		others = append(others, c.lines()...)
	}
	if lines = append(lines, section("effects on other tenants", others)...); len(others) == 0 && len(p.steps) > 0 {
		lines = append(lines, "no effects on other tenants")
	}
	outsiders := "have nothing in the tenant now, and stay out without --readmit"
	if p.Readmit {
		outsiders = "have nothing in the tenant now, and are readmitted"
	}
	return slices.Concat(lines, section(outsiders, cli.Map(p.Readmissions, readmission.String)), section("left out", cli.Map(p.LeftOut, omission.String)),
		section("kept, although not in the source", cli.Map(p.Kept, omission.String)), section("notes", p.Notes))
}

func (p *plan) writeJSON(w io.Writer) error {
	if p.Changes = changesOf(p.steps); p.effect != nil {
		var effect bytes.Buffer
		if err := cli.WriteJSON(&effect, p.effect); err != nil {
			return err
		}
		p.Effect = effect.Bytes()
	}
	return cli.WriteIndented(w, p.report)
}
