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

// A RequirementRecord is one requirement of a permission in a snapshot.
type RequirementRecord struct {
	Permission number `msgpack:"permission"`
	Required   number `msgpack:"required"`
	On         string `msgpack:"on,omitempty"`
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
				w.Record(codec.RecordRequirement, &RequirementRecord{n, required.permission, required.on})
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
	if b.level < base.LevelOfRules || b.project.IsBuiltIn() {
		return fmt.Errorf("permission %d has a requirement in a project or level that does not support them", r.Permission)
	}
	if b.rules.requirements == nil {
		b.rules.requirements = b.rules.requirements.copy()
	}
	if !b.rules.requirements.load(r.Permission, requirement{r.Required, r.On}) {
		return fmt.Errorf("invalid or misplaced requirement of permission %d", r.Permission)
	}
	return nil
}

// load adds a requirement of a snapshot or a delta, unless it is invalid or out of order.
func (r *requirements) load(permission number, added requirement) (ok bool) {
	direct := r.directOf(permission)
	if on, err := index.ParsePattern(added.on); added.on != "" && (err != nil || on != added.on) || len(direct) == base.MaxRequirements ||
		len(direct) > 0 && direct[len(direct)-1].compare(added) >= 0 {
		return false
	}
	r.set(permission, append(slices.Clip(direct), added))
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
	return base.OrNil(err)
}
