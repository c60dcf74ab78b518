package policy

import (
	"fmt"
	"maps"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/server/mappedrecord"
)

// mappedRecords are those that only a relay may change. A policy file cannot declare them, and leaves them alone even where it owns the
// resource. The zero value has none.
type mappedRecords struct {
	// patterns are by the name of their mapping.
	patterns map[string]fsm.OwnedPatterns
	// handMade match a pattern, but anybody may remove them.
	handMade map[planner.Record]bool
	// restrictions are those that were read, and that nobody but a mapping has placed.
	restrictions map[planner.Record]bool
	// usedGroups are not mapped, but their deletion would take mapped members or grants along.
	usedGroups map[string]bool
	// members are the memberships of those groups, whether mapped or not.
	members map[string][]planner.Record
}

// ownerOf returns the name of the mapping whose patterns match a record.
func (m *mappedRecords) ownerOf(r planner.Record) (mapping string, isMatched bool) {
	for name, patterns := range m.patterns {
		if patterns.Has(planner.Mapped(r)) {
			return name, true
		}
	}
	return "", false
}

// has reports whether only a relay can remove a record.
func (m *mappedRecords) has(r planner.Record) bool {
	if r.Kind.IsRestriction() {
		return m.restrictions[r]
	}
	_, isMatched := m.ownerOf(r)
	return isMatched && !m.handMade[r]
}

// among returns those of a file's records that the patterns match. A file can have the same restriction as a mapping.
func (m *mappedRecords) among(desired planner.State) (all []planner.Record) {
	if len(m.patterns) == 0 {
		return nil
	}
	for d := range declarationsOf(desired) {
		if d.Part != "" || d.Kind.IsRestriction() {
			continue
		}
		if _, isMatched := m.ownerOf(d.Record); isMatched {
			all = append(all, d.Record)
		}
	}
	slices.SortFunc(all, planner.Record.Compare)
	return all
}

// describe names some records of a file, which must be mapped.
func (m *mappedRecords) describe(declared []planner.Record) string {
	mapping := "a mapping"
	if name, _ := m.ownerOf(declared[0]); name != "" {
		mapping += " (" + cli.Name(name) + ")"
	}
	text := fmt.Sprintf("the file declares %s, which belongs to %s", subject(declared[0]), mapping)
	if len(declared) > 1 {
		text += ", and " + cli.Count(len(declared)-1, "other mapped record")
	}
	return text
}

// reject returns the error for a file that declares some, or nil.
func (m *mappedRecords) reject(declared []planner.Record) error {
	if len(declared) == 0 {
		return nil
	}
	return &cli.Failure{
		Message: "nothing was changed: " + m.describe(declared),
		Hint: "only the relay changes a mapped record: remove it from the file, and change the rows instead\n" +
			"to move it to the policy, remove its rule from the mapping, and deploy both files with remit deploy",
	}
}

// MappingsThatCanName returns the names of those whose rules could grant a role or permission, such as with one from a column.
func (d *Deployment) MappingsThatCanName(definition planner.Record) (names []string) {
	for name, patterns := range d.looker.mapped.patterns {
		canName := patterns.CanNamePermission
		if definition.Kind == planner.Role {
			canName = patterns.CanNameRole
		}
		if canName(definition.Name) {
			names = append(names, name)
		}
	}
	return names
}

// MappingOf returns the name of the mapping whose patterns match a record.
func (d *Deployment) MappingOf(r planner.Record) (mapping string, isMapped bool) {
	mapping, _ = d.looker.mapped.ownerOf(r)
	return mapping, d.looker.mapped.has(r)
}

// lookAtMappings follows the reading of all that a file is about.
func (l looker) lookAtMappings(node grpc.ClientConnInterface, f *file, prune bool) error {
	if err := l.lookAtPatterns(mappingsv1.NewMappingsServiceClient(node)); err != nil || len(l.mapped.patterns) == 0 {
		return err
	}
	if !prune {
		return nil
	}
	if err := l.lookAtMappedRestrictions(); err != nil {
		return err
	}
	return l.lookAtUsedGroups(f)
}

// lookAtPatterns finds none for a key that may not read mappings. A node then rejects what the plan should have left out.
func (l looker) lookAtPatterns(registry mappingsv1.MappingsServiceClient) error {
	listed, err := registry.ListMappings(l.ctx, &mappingsv1.ListMappingsRequest{ProjectName: l.name, Tenant: api.WithoutProblems, Token: l.token})
	if isUnreadable(err) {
		return nil
	}
	if err != nil {
		return err
	}
	l.mapped.patterns = map[string]fsm.OwnedPatterns{}
	l.mapped.handMade = map[planner.Record]bool{}
	for _, m := range listed.Mappings {
		request := &mappingsv1.FollowMappingRequest{ProjectName: l.name, Name: m.Name, Token: listed.Token, MigratesRedirects: true}
		record, err := registry.FollowMapping(l.ctx, request)
		if isUnreadable(err) {
			continue
		}
		if err != nil {
			return err
		}
		l.mapped.patterns[m.Name], err = fsm.ParseOwnedPatterns(record.Owned)
		if err != nil {
			return fmt.Errorf("cannot read the patterns of the mapping %q: %w", m.Name, err)
		}
		for _, r := range mappedrecord.FromMessages(record.HandMade) {
			l.mapped.handMade[planner.Unmapped(r)] = true
		}
	}
	return nil
}

// isUnreadable is also true for a mapping that has just been removed, and for a node that has no mappings yet.
func isUnreadable(err error) bool {
	return api.IsDenied(err) || status.Code(err) == codes.NotFound || status.Code(err) == codes.Unimplemented
}

func (l looker) lookAtMappedRestrictions() error {
	l.mapped.restrictions = map[planner.Record]bool{}
	for r := range l.Records {
		if !isClaimable(r) {
			continue
		}
		if _, isMatched := l.mapped.ownerOf(r); !isMatched {
			continue
		}
		c, err := l.readClaim(r)
		if err != nil {
			return err
		}
		l.mapped.restrictions[r] = c.isOnlyMapped()
	}
	return nil
}

// lookAtUsedGroups examines those that --prune would delete.
func (l looker) lookAtUsedGroups(f *file) error {
	l.mapped.usedGroups = map[string]bool{}
	l.mapped.members = map[string][]planner.Record{}
	isDefined := setOfNames(f.groups)
	for _, group := range sorted(l.groups) {
		if l.groups[group] == nil || isDefined[group] || !f.ownsGroup(l.project, group) {
			continue
		}
		records, err := l.recordsOf(group)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(records, l.mapped.has) {
			l.mapped.usedGroups[group] = true
			l.mapped.members[group] = slices.DeleteFunc(records, func(r planner.Record) bool { return r.Kind != planner.Membership })
		}
	}
	maps.DeleteFunc(l.strays, func(group string, _ *stored.Project) bool { return !f.ownsGroup(l.project, group) })
	return nil
}

// mappedRecordsOf returns the mapped members and grants of a group.
func (l looker) mappedRecordsOf(group string) ([]planner.Record, error) {
	if len(l.mapped.patterns) == 0 {
		return nil, nil
	}
	records, err := l.recordsOf(group)
	return slices.DeleteFunc(records, func(r planner.Record) bool { return !l.mapped.has(r) }), err
}

// recordsOf returns the members and grants of a group.
func (l looker) recordsOf(group string) ([]planner.Record, error) {
	content := stored.NewProject()
	if err := l.lookAtGroup(group, content); err != nil {
		return nil, err
	}
	if err := l.readAssignments(group, "", content, nil); err != nil {
		return nil, err
	}
	return slices.Collect(maps.Keys(content.Records)), nil
}

// omittedMembers are those of the groups that --prune keeps.
func (m *mappedRecords) omittedMembers() (all []omission) {
	for _, group := range sorted(m.members) {
		why := "a mapping has members in that group or grants to it, so the group stays: define it with its members, or " +
			adviseElsewhere(planner.Group, group)
		all = append(all, omission{records: slices.Clone(m.members[group]), why: why})
	}
	return all
}

// warnings returns those about the groups that --prune keeps.
func (m *mappedRecords) warnings() (all mistakes) {
	for _, group := range sorted(m.usedGroups) {
		all.add(place{}, "--prune keeps %s, because a mapping has members in it or grants to it: define it in the file, with {} for its members",
			cli.Name(group))
	}
	return all
}

// requireUnmapped fails if a file declares a mapped record. A comparison accepts a file that only repeats them, as an export does.
func (p *plan) requireUnmapped(m *mappedRecords, acceptsRepeats bool) (warnings mistakes, _ error) {
	declared := m.among(p.comparison.Desired)
	if len(declared) == 0 || !acceptsRepeats {
		return nil, m.reject(declared)
	}
	var changed []planner.Record
	for _, d := range p.differences {
		if _, isDeclared := slices.BinarySearchFunc(declared, d.Record, planner.Record.Compare); isDeclared {
			changed = append(changed, d.Record)
		}
	}
	warnings.add(place{}, "%s, so remit apply rejects it", m.describe(declared))
	return warnings, m.reject(changed)
}
