package policy

import (
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
)

// This file finds what a policy file seems to control, but leaves as it is, because a section or a list is missing. That is also how the
// file looks once its last entry is deleted. Removing the records could delete other people's, and keeping them could keep revoked access,
// so the author has to say which is meant.

// An omission is one reason for which stored records stay, although they give access.
type omission struct {
	at      place
	records []planner.Record
	// why has the reason, and what to do.
	why string
}

func (o omission) String() string {
	text := subject(slices.MinFunc(o.records, planner.Record.Compare))
	if len(o.records) > 1 {
		text += fmt.Sprintf(" and %d more", len(o.records)-1)
	}
	return text + ", because " + o.why
}

// omitsMembers reports whether the file does not say who manages a group's members. Only {} and managed_elsewhere say that others do.
func (f *file) omitsMembers(g group, prune bool) bool {
	isOmitted := g.isBare || prune && !g.hasMembers && !g.isEmptyMapping
	return isOmitted && !f.elsewhere.has(planner.Group, g.text)
}

func (f *file) omitsLinks() bool { return !f.hasLinks && !f.elsewhere.hasSection(linksSection) }

func (f *file) omitsScopes() bool { return !f.hasScopes && !f.elsewhere.hasSection(scopesSection) }

func (f *file) omitsClosed() bool { return !f.hasClosed && !f.elsewhere.hasSection(closedSection) }

// lookAtOmitted reads all that the file omits. A sample would not do, because it could have only mapped records.
func (l looker) lookAtOmitted(f *file, prune bool) error {
	groups := slices.DeleteFunc(slices.Clone(f.groups), func(g group) bool { return !f.omitsMembers(g, prune) })
	if err := l.lookAtMembers(textsOf(groups)); err != nil {
		return api.ExplainLook(err, "the file does not say who manages the members of each group, so they are read: "+
			"list them, or name the group under managed_elsewhere")
	}
	if prune && f.omitsLinks() && !f.hasDisplayNames && l.mayHaveLinks { // display names come with their links
		if err := l.lookAtLinks(f, f.spans()); err != nil {
			return api.ExplainLook(err, "the file has no links section, so they are read: add managed_elsewhere: [links] if others manage them")
		}
	}
	if prune && f.omitsScopes() && l.UsesScopes {
		if err := l.lookAtScopes(f.scopeSpans()); err != nil {
			return api.ExplainLook(err, "the file has no scopes section, so they are read: add managed_elsewhere: [scopes] if others manage them")
		}
	}
	if (prune && f.omitsClosed()) || (len(f.links) > 0 && !f.hasClosed) { // only for warnings
		if err := l.lookAtClosed(f, f.spans()); !api.IsDenied(err) {
			return err
		}
	}
	return nil
}

func (l looker) lookAtScopes(scopes []span) error {
	if err := readScopes(l.names.Roles, scopes); err != nil {
		return err
	}
	return readScopes(l.names.Groups, scopes)
}

// rejectOmissions prints them as errors in the file.
func (f *file) rejectOmissions(cmd *cobra.Command, now *project, prune bool) error {
	var wrong mistakes
	for _, o := range f.omissions(now, prune, func(planner.Record) bool { return false }) {
		wrong.add(o.at, "access would remain through %s", o)
	}
	return wrong.failure(cmd, f.path)
}

// omissions leaves out the records of mappings and deployments, and those that the caller deals with.
func (f *file) omissions(now *project, prune bool, isHandled func(planner.Record) bool) (all []omission) {
	found := slices.Concat(f.omittedMembers(now, prune), f.omittedGrants(now, prune))
	if prune {
		found = slices.Concat(found, f.omittedSections(now), f.undefinedNames(now), f.undeletedPermissions(now), now.mapped.omittedMembers())
	}
	for _, o := range found {
		o.records = slices.DeleteFunc(o.records, func(r planner.Record) bool { return now.isDeclaredElsewhere(r) || isHandled(r) })
		if len(o.records) > 0 {
			all = append(all, o)
		}
	}
	return all
}

// recordsByName groups the stored records that a filter keeps.
func (p *project) recordsByName(keep func(planner.Record) bool) map[string][]planner.Record {
	all := map[string][]planner.Record{}
	for r := range p.Records {
		if keep(r) {
			all[r.Name] = append(all[r.Name], r)
		}
	}
	return all
}

func (f *file) omittedMembers(now *project, prune bool) (all []omission) {
	members := now.recordsByName(func(r planner.Record) bool { return r.Kind == planner.Membership })
	for _, g := range f.groups {
		if !f.omitsMembers(g, prune) {
			continue
		}
		why := "the group has no list of members: write [] after its name to remove all of them, or {} if they are managed elsewhere"
		if !g.isBare {
			why = "the group has no list of members: write members: [] to remove all of them, or " + adviseElsewhere(planner.Group, g.text)
		}
		all = append(all, omission{g.at, members[g.text], why})
	}
	return all
}

// omittedGrants are those of reserved permissions. Without prune, a file only compares the principals that it lists on a resource.
func (f *file) omittedGrants(now *project, prune bool) (all []omission) {
	isLeft, isListed := f.leftGrants(now), map[planner.Record]bool{}
	for _, g := range f.grants {
		isListed[g.record(right{})] = true
	}
	grants := now.recordsByName(func(r planner.Record) bool {
		isCompared := prune && f.owns(r.Resource) || isListed[r.List()]
		return isLeft(r) && isCompared && !f.elsewhere.has(planner.Permission, r.Name)
	})
	for _, permission := range sorted(grants) {
		why := fmt.Sprintf("the file never grants that reserved permission: add {grants_of: %s} to owns to revoke its grants, or %s",
			scalar(permission), adviseElsewhere(planner.Permission, permission))
		all = append(all, omission{records: grants[permission], why: why})
	}
	return all
}

func (f *file) omittedSections(now *project) (all []omission) {
	add := func(section string, records []planner.Record) {
		why := fmt.Sprintf("the file has no %s section: add one, which can be empty (%[1]s: {}), or list %[1]s under managed_elsewhere", section)
		all = append(all, omission{records: records, why: why})
	}
	if f.omitsLinks() {
		add(linksSection, f.ownedRecords(now, planner.Link))
	}
	if f.omitsScopes() {
		_, roles, groups := f.defined()
		add(scopesSection, slices.Concat(ownedScoped(f, planner.Role, now.roles, roles), ownedScoped(f, planner.Group, now.groups, groups)))
	}
	return all
}

// ownedRecords returns the stored records of a kind on the resources that the file owns.
func (f *file) ownedRecords(now *project, kind planner.Kind) (all []planner.Record) {
	for r := range now.Records {
		if r.Kind == kind && f.owns(r.Resource) {
			all = append(all, r)
		}
	}
	return all
}

// A scopedRecord is a role or a group.
type scopedRecord interface {
	catalogue.Record
	GetScope() string
}

// ownedScoped returns the roles or groups in the scopes that a file owns, unless it mentions them.
func ownedScoped[T scopedRecord](f *file, kind planner.Kind, stored map[string]T, isDefined map[string]bool) (all []planner.Record) {
	for text, record := range stored {
		isOwned := record.GetScope() != "" && f.owns(record.GetScope())
		if isOwned && !isDefined[text] && !f.elsewhere.has(kind, text) {
			all = append(all, planner.Record{Kind: kind, Name: text})
		}
	}
	return all
}

// undefinedNames are the owned roles and groups that stay with all their permissions or members, because the file still uses them.
func (f *file) undefinedNames(now *project) (all []omission) {
	add := func(kind planner.Kind, used name) {
		why := "the file uses it without defining it: define it, remove its uses, or " + adviseElsewhere(kind, used.text)
		all = append(all, omission{used.at, []planner.Record{{Kind: kind, Name: used.text}}, why})
	}
	used := f.references()
	for _, role := range used.roles {
		if f.ownsDefinition(now.roles[role.text].GetScope(), f.ownsRoles) && !f.elsewhere.has(planner.Role, role.text) {
			add(planner.Role, role)
		}
	}
	for _, group := range used.groups {
		if f.ownsDefinition(now.groups[group.text].GetScope(), f.ownsGroups) && !f.elsewhere.has(planner.Group, group.text) {
			add(planner.Group, group)
		}
	}
	return all
}

// undeletedPermissions are the owned ones that the file lacks. They stay in other people's roles and grants, which a deletion would end.
func (f *file) undeletedPermissions(now *project) (all []omission) {
	named := setOfNames(f.permissions)
	maps.Copy(named, setOfNames(f.references().permissions))
	for _, permission := range f.keptPermissions(now) {
		if named[permission] || !f.ownsPermission(now, permission) {
			continue
		}
		why := "another permission requires it: give that one a requires list without it"
		if on, isStopped := now.stopped[permission]; isStopped {
			why = "a stop on " + cli.Name(on) + " names it: lift that with remit start"
		} else if link, isPass := now.passes[permission]; isPass {
			why = "the " + subject(link) + " needs it: remove that with remit resource unlink"
		} else if now.permissions[permission].GetReserved() {
			why = "it is reserved: delete it and its grants with remit permission delete"
		}
		why += ", define it, or " + adviseElsewhere(planner.Permission, permission)
		all = append(all, omission{records: []planner.Record{{Kind: planner.Permission, Name: permission}}, why: why})
	}
	return all
}

func adviseElsewhere(kind planner.Kind, name string) string {
	return fmt.Sprintf("list {%s: %s} under managed_elsewhere", kind.Noun(), scalar(name))
}

// harmlessOmissions warns about what stays and gives no access: restrictions, and what describes a permission.
func (f *file) harmlessOmissions(now *project, prune bool) (warnings mistakes) {
	if !prune {
		return nil
	}
	closed := slices.DeleteFunc(f.ownedRecords(now, planner.Closed), now.hasOtherWriter)
	if f.omitsClosed() && len(closed) > 0 {
		warnings.add(place{}, "the file has no closed list, so --prune leaves %s closed, such as %s: add one, or list closed under managed_elsewhere",
			cli.Count(len(closed), "resource"), cli.Name(slices.MinFunc(closed, planner.Record.Compare).Resource))
	}
	for _, used := range f.references().permissions {
		if f.ownsPermission(now, used.text) && !now.hasOtherWriter(planner.Record{Kind: planner.Permission, Name: used.text}) {
			warnings.add(used.at, "the file uses permission %s without defining it, so it is kept and its description and sensitivity are not compared: "+
				"define it, or remove its uses", cli.Name(used.text))
		}
	}
	for _, rule := range f.omittedRules(now) {
		advice := "give it a requires list, which can be empty"
		if rule.Kind == planner.Reserved {
			advice = "give it reserved: true or false"
		}
		warnings.add(place{}, "%s, which the file omits and --prune keeps: %s", subject(rule), advice)
	}
	return warnings
}
