package deploy

import (
	"encoding/json"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/store"
)

const (
	// maxListed is how many lines of a list people see.
	maxListed = 20
	// maxBadRows is how many the JSON has.
	maxBadRows = 100
)

// A Report is a plan as it is shown.
type Report struct {
	Project    string   `json:"project"`
	Deployment string   `json:"deployment"`
	Policy     []string `json:"policy"`
	Mapping    []string `json:"mapping"`
	// Records are those that the mapping's part changes.
	Records mapping.Differences `json:"records"`
	BadRows []string            `json:"bad_rows"`
	// Effect is that of the API, or null if it is unknown.
	Effect       json.RawMessage `json:"effect"`
	CodeFirst    []string        `json:"code_first"`
	Disruptions  []string        `json:"disruptions"`
	Unrestorable []string        `json:"unrestorable"`
	HandAdded    []string        `json:"hand_added"`
	Adopted      []string        `json:"adopted"`
	Others       []string        `json:"other_differences"`
	Warnings     []string        `json:"warnings"`
	// Outdated are the generated files that do not match the policy.
	Outdated   []string `json:"outdated_code"`
	IsDeployed bool     `json:"deployed"`

	effectLines []string
	badRows     []store.BadRow
	details     bool
}

// Report has no nil lists, so that its JSON has none either. With details, it summarizes nothing.
func (p *Plan) Report(details bool) *Report {
	list := func(lists ...[]string) []string { return append([]string{}, slices.Concat(lists...)...) }
	r := &Report{
		Project:      p.project,
		Deployment:   p.earlier.name,
		HandAdded:    list(p.HandAdded()),
		Policy:       list(p.policy.Lines()),
		Mapping:      list(),
		Records:      p.accepted(),
		BadRows:      list(),
		CodeFirst:    list(p.policy.CodeFirst(p.mapped())),
		Disruptions:  list(p.Disruptions(), p.gap()),
		Unrestorable: list(p.Unrestorable),
		Adopted:      list(p.policy.Adopted),
		Others:       list(p.others),
		Warnings:     list(),
		Outdated:     list(),
		badRows:      p.badRows(),
		details:      details,
	}
	for _, row := range r.badRows {
		if details || len(r.BadRows) < maxBadRows {
			r.BadRows = append(r.BadRows, cli.Printable(row.String()))
		}
	}
	if p.effect != nil {
		r.Effect, _ = protojson.MarshalOptions{UseProtoNames: true}.Marshal(p.effect) // it has come as a valid message
		r.effectLines = append(api.EffectLines(p.effect, details), p.coverage.lines()...)
	}
	if p.mapping != nil {
		r.Mapping = list(p.mapping.lines())
		r.Warnings = list(p.mapping.warnings)
		r.addPreview(p.mapping)
	}
	if len(p.revivedRoles) > 0 {
		r.Warnings = append(r.Warnings, "rows already put what the policy adds into "+cli.NameList(p.revivedRoles)+", whose holders gain it too")
	}
	if note := p.revivedByPeers(); note != "" {
		r.effectLines = append(r.effectLines, note)
	}
	if p.effectNote != "" {
		r.Warnings = append(r.Warnings, p.effectNote)
	}
	return r
}

// gap announces the time in which one file has taken away what the other has yet to give.
func (p *Plan) gap() []string {
	if p.narrowing == nil || p.mapping.state == nil {
		return nil
	}
	restricts := (*planner.Difference).Restricts
	policyNarrows := slices.ContainsFunc(p.narrowing.Differences(), restricts)
	policyWidens := p.isReviving || len(p.policy.TakenOver) > 0 || slices.ContainsFunc(p.policy.Differences(), gives)
	mayReplace := policyNarrows && (policyWidens || slices.ContainsFunc(p.mapped(), gives)) || policyWidens && slices.ContainsFunc(p.mapped(), restricts)
	if !mayReplace {
		return nil
	}
	return []string{"the policy takes access away before the mapping changes, and gives it afterwards, so access that it replaces pauses in between"}
}

func (r *Report) addPreview(p *mappingPlan) {
	if p.preview == nil {
		return
	}
	for _, record := range p.preview.Adopted {
		r.Adopted = append(r.Adopted, describe(record))
	}
	unclaimed := p.preview.Unclaimed
	if len(unclaimed) > 0 && p.preview.Adopts {
		r.Warnings = append(r.Warnings, fmt.Sprintf("the mapping adopts %s that rows yield too, such as %s, and lifts each when its row changes",
			cli.Count(len(unclaimed), "existing restriction"), unclaimed[0]))
	}
}

// Lines returns it for people, without the warnings.
func (r *Report) Lines() (all []string) {
	whole := func(title string, lines []string) { all = append(all, plantext.Section(title, lines)...) }
	first := func(title string, lines []string) {
		if more := len(lines) - maxListed; more > 0 && !r.details {
			lines = append(lines[:maxListed:maxListed], fmt.Sprintf("… and %d more, which --details lists", more))
		}
		whole(title, lines)
	}
	whole("policy", r.Policy)
	whole("mapping", r.Mapping)
	whole("mapped records", r.Records.Lines(r.details))
	whole("bad rows, and records that the relay skips", relay.BadRowLines(r.badRows, r.details))
	whole("access", r.effectLines)
	whole("ship the application's code first, which must", r.CodeFirst)
	whole("during the deployment", r.Disruptions)
	first("deleted for good, because no rollback restores it", r.Unrestorable)
	first("added by hand, and removed because the policy lacks it", r.HandAdded)
	first("exists already, but belongs to the files from now on, so a rollback removes it", r.Adopted)
	first("kept, although the files lack it (change it by hand, or add it to them)", r.Others)
	whole("generated code that does not match the policy (remit dev or remit generate writes it)", r.Outdated)
	return all
}
