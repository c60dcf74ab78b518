package project

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A RequirementRecord is one requirement of a permission, or one alternative of that, in a snapshot.
type RequirementRecord struct {
	Permission number `msgpack:"permission"`
	Required   number `msgpack:"required"`
	On         string `msgpack:"on,omitempty"`
	// From level 31 on, Conditions, one per line, can replace Required and On. Or continues the requirement of the previous record.
	Conditions string `msgpack:"conditions,omitempty"`
	Or         bool   `msgpack:"or,omitempty"`
}

// A ResourceStopRecord is a principal's stop on one resource in a snapshot.
type ResourceStopRecord struct {
	Principal   string   `msgpack:"principal"`
	URI         string   `msgpack:"uri"`
	All         bool     `msgpack:"all,omitempty"`
	Permissions []number `msgpack:"permissions,omitempty"`
}

// writeRules writes the requirements and the stops on resources, which follow the permissions.
func writeRules(w *codec.RecordWriter, p *Project) {
	if p.requirements != nil {
		p.requirements.rules.All(func(n number, r *rule) bool {
			for _, required := range r.direct {
				for i, a := range required {
					w.Record(codec.RecordRequirement, &RequirementRecord{n, a.permission, a.on, a.conditions.String(), i > 0})
				}
			}
			return true
		})
	}
	for g := range p.resourceStops.orEmpty().index.Grants(index.Grant{}) {
		stop := eval.StopIn(g.Value)
		w.Record(codec.RecordResourceStop, &ResourceStopRecord{g.Principal, g.Pattern, stop.All, stop.Permissions.Numbers()})
	}
	for _, r := range p.copies() {
		w.Record(codec.RecordStopCopy, &r)
	}
}

// A ruleLoader collects the requirements and the stops on resources of one project.
type ruleLoader struct {
	requirements *requirements
	stops        *resourceStops // without its index
	index        index.Loader
}

func (b *Loader) addRequirement(r *RequirementRecord) error {
	if b.level < base.LevelOfRules || b.project.IsBuiltIn() || b.level < base.LevelOfAlternatives && (r.Or || r.Conditions != "") {
		return fmt.Errorf("permission %d has a requirement in a project or level that does not support them", r.Permission)
	}
	if b.rules.requirements == nil {
		b.rules.requirements = b.rules.requirements.copy()
	}
	if !b.rules.requirements.load(r) {
		return fmt.Errorf("invalid or misplaced requirement of permission %d", r.Permission)
	}
	return nil
}

// load adds a requirement of a snapshot or a delta, unless it is invalid.
func (r *requirements) load(record *RequirementRecord) (ok bool) {
	direct, a := slices.Clone(r.directOf(record.Permission)), alternative{permission: record.Required, on: record.On}
	if on, err := index.ParsePattern(a.on); a.on != "" && (err != nil || on != a.on) || len(slices.Concat(direct...)) == base.MaxRequirements ||
		record.Or && len(direct) == 0 {
		return false
	}
	if record.Conditions != "" {
		conditions, err := newConditionList(strings.Split(record.Conditions, "\n"))
		if err != nil || a != (alternative{}) {
			return false
		}
		a.conditions = conditions
	}
	if !record.Or {
		direct = append(direct, nil)
	}
	direct[len(direct)-1] = append(slices.Clip(direct[len(direct)-1]), a)
	r.set(record.Permission, direct)
	return true
}

func (b *Loader) addResourceStop(r *ResourceStopRecord) error {
	if b.level < base.LevelOfRules || b.project.IsBuiltIn() {
		return fmt.Errorf("%q has a stop in a project or level that does not support them", base.Excerpt(r.URI))
	}
	if err := ValidateStopped(r.Principal, b.level); err != nil {
		return err
	}
	uri, err := index.ParseURI(r.URI)
	stop := eval.Stop{All: r.All, Permissions: packed.Make(slices.Clone(r.Permissions))}
	isInvalid := func(n number) bool {
		split := b.project.split()
		mayBeDead := b.level >= base.LevelOfSplits && b.project.sweep.Stops && b.given(n) || split != nil && n == split.Number
		return n.IsRole() || b.project.isDeleted(n) && !mayBeDead
	}
	if err != nil || uri != r.URI || uri == "/" || stop.IsEmpty() || !b.rules.index.IsBefore(r.Principal, uri) ||
		stop.Permissions.Len() != len(r.Permissions) || slices.ContainsFunc(r.Permissions, isInvalid) {
		return fmt.Errorf("invalid or misplaced stop of %q on %q", base.Excerpt(r.Principal), base.Excerpt(r.URI))
	}
	if b.rules.stops == nil {
		b.rules.stops = &resourceStops{named: base.NumberMap[number, *int]{}.Copy()}
	}
	b.rules.stops.count(stop, 1)
	b.rules.index.Add(r.Principal, uri, stop.Value())
	return nil
}

func (b *Loader) addStopCopy(r *StopCopyRecord) error {
	p := b.project
	if b.level < base.LevelOfRules || p.IsBuiltIn() || len(p.copies()) == maxStopCopies || ViewOf(p).IsCopying(r.StopCopy) ||
		r.From == "" || r.To == "" || !strings.HasPrefix(r.URI, "/") || !r.OfPrincipal && (r.From[0] != '/' || r.To[0] != '/') {
		return fmt.Errorf("invalid or misplaced copy of the stops of %q", base.Excerpt(r.From))
	}
	p.addCopy(*r)
	return nil
}

func (b *Loader) finishRules() error {
	loaded, p := &b.rules, b.project
	if p.resourceStops = loaded.stops; loaded.stops != nil {
		p.resourceStops.index = loaded.index.Index()
	}
	err := p.deriveRequirements(loaded.requirements)
	b.rules = ruleLoader{}
	return err
}
