package deploy

import (
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay"
)

// A role or permission that the policy drops normally stays until the mapping has replaced its grants. But the new records would pass on
// what is left of it: a row can name it, and a new member or link extends its remaining grants. Such a definition ends before the switch.

// droppedDefinitions returns the roles and permissions that the policy deletes.
func droppedDefinitions(planned *policy.Deployment) map[planner.Record]bool {
	isDropped := map[planner.Record]bool{}
	for _, d := range planned.Differences() {
		if d.Action == planner.Remove && (d.Kind == planner.Role || d.Kind == planner.Permission) {
			isDropped[d.Record] = true
		}
	}
	return isDropped
}

// endingEarly returns the dropped definitions that must give nothing once the records change. The rules decide and not the rows, because
// those change meanwhile. It fails if a permission cannot be deleted that early.
func (p *Plan) endingEarly() (map[planner.Record]bool, error) {
	isDropped := droppedDefinitions(p.policy)
	m := p.mapping.target.Mapping()
	endsEarly := map[planner.Record]bool{}
	for r := range isDropped {
		if p.usedDefinitions[r] || m.MayGrant(r) && !m.Owns(r) {
			endsEarly[r] = true
		}
	}
	requiredBy := map[string][]string{}
	for _, d := range p.policy.Differences() {
		if d.Kind != planner.Requirement || d.Action != planner.Lift {
			continue
		}
		for _, name := range d.RequiredNames() {
			requiredBy[name] = append(requiredBy[name], d.Name)
		}
	}
	var permissions []string
	for r := range endsEarly {
		if r.Kind == planner.Permission {
			permissions = append(permissions, r.Name)
		}
	}
	slices.Sort(permissions)
	for i := 0; i < len(permissions); i++ { // it grows, because a node deletes no permission that another requires
		for _, name := range requiredBy[permissions[i]] {
			requiring := planner.Record{Kind: planner.Permission, Name: name}
			if !isDropped[requiring] {
				return nil, errStillRestricts(permissions[i], cli.Name(name)+" requires it")
			}
			if !endsEarly[requiring] {
				endsEarly[requiring] = true
				permissions = append(permissions, name)
			}
		}
	}
	for _, d := range p.mapped() {
		if d.Kind == planner.StoppedOn && endsEarly[planner.Record{Kind: planner.Permission, Name: d.Name}] {
			return nil, errStillRestricts(d.Name, "a mapped stop names it")
		}
		if d.Action == planner.Remove && endsEarly[planner.Record{Kind: planner.Permission, Name: d.HoldersOf}] {
			return nil, errStillRestricts(d.HoldersOf, "it is the pass of a mapped link")
		}
	}
	return endsEarly, nil
}

func errStillRestricts(permission, why string) error {
	return &cli.Failure{
		Message: "nothing was changed: the new mapping could give the dropped permission " + cli.Name(permission) +
			", which cannot be deleted first, because " + why + " until the mapping has changed",
		Hint: "keep that permission in the policy for this deployment, and drop it in the next",
	}
}

// omitDropped takes what names a dropped definition out of the additions. The preview precedes the policy's plan, so it has counted those.
func (p *Plan) omitDropped() {
	if p.mapping == nil || p.mapping.preview == nil {
		return
	}
	preview := p.mapping.preview
	isDropped := droppedDefinitions(p.policy)
	isGone := func(r planner.Record) bool { return isDropped[r] && !p.mapping.target.Mapping().Owns(r) }
	rejected := relay.Rejections{}
	for _, d := range preview.Differences {
		if d.Kind == planner.Grant && !d.Restricts() && isGone(grantedBy(d.Record)) {
			rejected[d] = "the policy drops " + d.Granted()
		}
		for _, limit := range d.LimitedBy() {
			if !d.Restricts() && isGone(limit) {
				rejected[d] = "the policy drops " + limit.Kind.Noun() + " " + cli.Name(limit.Name)
			}
		}
	}
	preview.NoteRejected(rejected)
	preview.Differences = slices.DeleteFunc(preview.Differences, rejected.Has)
	for _, d := range preview.Differences {
		if d.Kind != planner.Role || d.Definition == nil {
			continue
		}
		role := *d.Definition
		role.Permissions = slices.DeleteFunc(slices.Clone(role.Permissions), func(name string) bool {
			return isGone(planner.Record{Kind: planner.Permission, Name: name})
		})
		role.Includes = slices.DeleteFunc(slices.Clone(role.Includes), func(name string) bool {
			return isGone(planner.Record{Kind: planner.Role, Name: name})
		})
		d.Definition = &role
	}
}

// grantedBy returns the role or permission of a grant.
func grantedBy(grant planner.Record) planner.Record {
	if grant.IsRole {
		return planner.Record{Kind: planner.Role, Name: grant.Name}
	}
	return planner.Record{Kind: planner.Permission, Name: grant.Name}
}

// usedDefinitions returns the roles and permissions that a grant, a link or a role names after some changes.
func usedDefinitions(stored planner.State, changed map[planner.Record]*planner.Difference) map[planner.Record]bool {
	isUsed := map[planner.Record]bool{}
	use := func(r planner.Record, v planner.Value) {
		if r.Kind == planner.Grant && v.Until > 0 {
			isUsed[grantedBy(r)] = true
		}
		if r.UpTo != "" && v.Until > 0 {
			isUsed[planner.Record{Kind: planner.Role, Name: r.UpTo}] = true
		}
		if r.Kind != planner.Role || v.Definition == nil {
			return
		}
		for _, name := range v.Definition.Includes {
			isUsed[planner.Record{Kind: planner.Role, Name: name}] = true
		}
		for _, name := range v.Definition.Permissions {
			isUsed[planner.Record{Kind: planner.Permission, Name: name}] = true
		}
	}
	for r, v := range stored.Records {
		if changed[r] == nil {
			use(r, v)
		}
	}
	for r, difference := range changed {
		use(r, difference.Value)
	}
	return isUsed
}
