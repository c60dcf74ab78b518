package tenantrestore

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// shownChanges is how many removals, and how many other changes, the text lists. The other lists are always complete.
const shownChanges = 100

// A report is the command's output.
type report struct {
	Tenant       string                         `json:"tenant"`
	Source       string                         `json:"source"`
	IsMove       bool                           `json:"move"`
	DryRun       bool                           `json:"dry_run"`
	Readmit      bool                           `json:"readmit"`
	Reopen       bool                           `json:"reopen"`
	Changes      plantext.List[plantext.Change] `json:"changes"`
	Effect       json.RawMessage                `json:"effect,omitempty"`
	OtherTenants plantext.List[crossing]        `json:"other_tenants"`
	// Lifted are the changes that revert a restriction.
	Lifted plantext.List[plantext.Change] `json:"lifted"`
	// Readmissions are among the changes only with Readmit.
	Readmissions plantext.List[readmission] `json:"readmissions"`
	LeftOut      plantext.List[omission]    `json:"left_out"`
	Kept         plantext.List[omission]    `json:"kept"`
	Notes        plantext.List[string]      `json:"notes"`
	// Applied counts the changes that are known to be committed, from the first.
	Applied   int    `json:"applied"`
	Operation string `json:"operation,omitempty"`
	Revision  uint64 `json:"revision,omitempty"`
	Token     string `json:"token,omitempty"`
	// HoldRevision is that of the stop that Options.Hold has placed.
	HoldRevision uint64 `json:"hold_revision,omitempty"`

	effect *changesv1.Effect
}

// An omission is a record on which the result differs from the source.
type omission struct {
	plantext.Record
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

func (o omission) String() string { return o.Text + ": " + o.Message }

// leaveOut notes a record of the source that is not restored.
func (r *report) leaveOut(left planner.Record, until planner.Expiry, why *obstacle) {
	if why != nil { // which it is not after a failed lookup
		r.LeftOut = append(r.LeftOut, omission{plantext.RecordOf(left, until), why.reason, why.message})
	}
}

// leaveOutOfRole is leaveOut for a permission or an included role of one of the tenant's roles.
func (r *report) leaveOutOfRole(role planner.Record, kind, name string, why *obstacle) {
	part := plantext.RecordOf(role, 0)
	if part.Text = kind + " " + cli.Name(name) + " in " + part.Text; kind == "role" {
		part.Includes = name
	} else {
		part.Permission = name
	}
	r.LeftOut = append(r.LeftOut, omission{part, why.reason, why.message})
}

func (r *report) note(text string) {
	if !slices.Contains(r.Notes, text) {
		r.Notes = append(r.Notes, text)
	}
}

// keep notes a stored record that stays, although the source does not have it.
func (r *report) keep(kept planner.Record, until planner.Expiry, why *obstacle) {
	r.Kept = append(r.Kept, omission{plantext.RecordOf(kept, until), why.reason, why.message})
}

// A readmission is the access of a principal that has been removed or demoted.
type readmission struct {
	plantext.Holder
	// WentWithResource says that the history shows that all the records went with a resource, so nobody has revoked them.
	WentWithResource bool              `json:"went_with_resource,omitempty"`
	Records          []plantext.Record `json:"records,omitempty"`
	// Members are those of a shared group who have nothing in the tenant either.
	Members     []string `json:"members,omitempty"`
	MoreMembers bool     `json:"more_members,omitempty"`
}

func (r readmission) String() string {
	const shownRecords, shownMembers = 3, 10
	text := r.Name()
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
	Resource  string `json:"resource"`
	Parent    string `json:"parent"`
	HoldersOf string `json:"holders_of,omitempty"`
	UpTo      string `json:"up_to,omitempty"`
	// Unlinked says that the parent is outside, and the restore removes the link. Otherwise the changes affect what is inherited through it.
	Unlinked    bool              `json:"unlinked,omitempty"`
	Changes     []plantext.Change `json:"changes,omitempty"`
	MoreChanges int               `json:"more_changes,omitempty"`

	isOutbound bool // the parent is outside, and not the resource
}

func crossingOf(link planner.Record) crossing {
	return crossing{Resource: link.Resource, Parent: link.Name, HoldersOf: link.HoldersOf, UpTo: link.UpTo}
}

func (c crossing) lines() []string {
	const shown = 10
	resource, parent := cli.Name(c.Resource), cli.Name(c.Parent)
	limits := planner.Record{HoldersOf: c.HoldersOf, UpTo: c.UpTo}.LimitsText()
	if c.Unlinked {
		return []string{"those who have access to " + parent + " no longer inherit it on " + resource + limits}
	}
	lines := []string{resource + " inherits from " + parent + limits + ", which these changes affect:"}
	if c.isOutbound {
		lines[0] = "those who have access to " + parent + " inherit it through " + resource + limits + ", and these changes affect where:"
	}
	for _, change := range c.Changes[:min(len(c.Changes), shown)] {
		lines = append(lines, "  "+change.String())
	}
	if more := c.MoreChanges + max(0, len(c.Changes)-shown); more > 0 {
		lines = append(lines, fmt.Sprintf("  … and %d more", more))
	}
	return lines
}

// lines are the preview.
func (p *plan) lines(details bool) []string {
	lines := []string{"source: " + p.Source}
	if p.IsMove {
		lines = append(lines, "the source is another cluster or project, so the tenant moves here with its stops")
	}
	var changes []string
	shown := map[bool]int{} // removals come first, and must not hide who regains access
	for _, d := range p.steps {
		if shown[d.Restricts()]++; shown[d.Restricts()] <= shownChanges {
			changes = append(changes, plantext.ChangeOf(d).String())
		}
	}
	if more := len(p.steps) - len(changes); more > 0 {
		changes = append(changes, fmt.Sprintf("… and %d more, which -o json lists", more))
	}
	lines = append(lines, plantext.Section(cli.Count(len(p.steps), "change"), changes)...)
	switch {
	case len(p.steps) == 0:
		lines = append(lines, "nothing to change in "+cli.Name(p.Tenant))
	case p.DryRun:
		lines = append(lines, api.EffectLines(p.effect, details)...)
	default:
		lines = append(lines, api.EffectLines(p.effect, details)[0])
	}
	lines = append(lines, plantext.Section("reverted restrictions", cli.Map(p.Lifted, plantext.Change.String))...)
	var others []string
	for _, c := range p.OtherTenants {
		others = append(others, c.lines()...)
	}
	if lines = append(lines, plantext.Section("effects on other tenants", others)...); len(others) == 0 && len(p.steps) > 0 {
		lines = append(lines, "no effects on other tenants")
	}
	return slices.Concat(lines, p.readmissionLines(), plantext.Section("left out", cli.Map(p.LeftOut, omission.String)),
		plantext.Section("kept, although not in the source", cli.Map(p.Kept, omission.String)), plantext.Section("notes", p.Notes))
}

// readmissionLines lists those whose access somebody has revoked separately, so that a deleted tenant's other members do not hide them.
func (p *plan) readmissionLines() []string {
	var revoked, absent []string
	for _, r := range p.Readmissions {
		if r.WentWithResource {
			absent = append(absent, r.String())
		} else {
			revoked = append(revoked, r.String())
		}
	}
	outcome := "get this back only with --readmit"
	if p.Readmit {
		outcome = "are readmitted"
	}
	return slices.Concat(plantext.Section("have lost access, as by a removal or a demotion, and "+outcome, revoked),
		plantext.Section("have nothing in the tenant since a resource was removed, and "+outcome, absent))
}

func (p *plan) writeJSON(w io.Writer) error {
	if p.Changes = plantext.ChangesOf(p.steps); p.effect != nil {
		var effect bytes.Buffer
		if err := cli.WriteJSON(&effect, p.effect); err != nil {
			return err
		}
		p.Effect = effect.Bytes()
	}
	return cli.WriteIndented(w, p.report)
}
