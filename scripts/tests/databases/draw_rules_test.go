package databases

import (
	"cmp"
	"strings"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// requiredRole has a condition, and the permissions that others can require.
const requiredRole = "required"

var requirable = []string{"first", "second"}

// drawRules adds requirements, stops on resources, or both.
func (p *project) drawRules(resources []string) {
	if p.oneIn(2) { // which leaves more for the rules to deny
		p.grant("", p.above(p.pick(resources...)), []string{"read"}, nil)
	}
	if p.hasRequirements = !p.oneIn(4); p.hasRequirements {
		on := p.drawRequirement("read", "first", "", resources)
		if p.oneIn(3) {
			p.drawRequirement("first", "second", on, resources)
		}
		if p.oneIn(3) {
			p.drawRequirement("read", "second", "", resources)
		}
	}
	if p.hasStops = !p.hasRequirements || !p.oneIn(3); p.hasStops {
		for range 1 + p.IntN(2+len(resources)/4) {
			p.drawStop(resources)
		}
	}
}

// drawRequirement returns the pattern on which the requirement is checked, which is that of the permission unless it has its own.
func (p *project) drawRequirement(permission, required, outer string, resources []string) (on string) {
	r := []*permissionsv1.Requirement{{Permission: required}}
	if p.oneIn(2) && (outer == "" || p.oneIn(4)) {
		r[0].On = p.pattern()
	}
	on = cmp.Or(r[0].On, outer)
	isAlternative := p.oneIn(2)
	if isAlternative {
		r[0], p.hasAlternatives = p.withAlternatives(r[0]), true
	}
	p.add(&changesv1.Change{Change: &changesv1.Change_UpdatePermissionRules{
		UpdatePermissionRules: &accessv1.UpdatePermissionRulesRequest{Permission: permission, AddRequirements: r},
	}}, &changesv1.Change{Change: &changesv1.Change_UpdatePermissionRules{
		UpdatePermissionRules: &accessv1.UpdatePermissionRulesRequest{Permission: permission, RemoveRequirements: r},
	}})

	// Most rows must meet the requirement, or few projects would allow any.
	if p.oneIn(2) {
		p.grant("", "/", nil, []string{requiredRole})
	}
	if p.oneIn(3) == isAlternative {
		p.grant("", p.pick("/", cmp.Or(on, "/*")), []string{required}, nil)
	}
	for _, uri := range resources {
		if parts := strings.Split(uri, "/"); len(on) > 1 && !p.oneIn(4) {
			uri = strings.Join(parts[:min(len(parts), 1+strings.Count(on, "/"))], "/")
		}
		if !p.oneIn(4) {
			p.grant(p.pick("", "", "", "", "user:7", "user:7", "group:stored", "group:sent", "agent:x"), uri, []string{required}, nil)
		}
	}
	return on
}

// withAlternatives adds conditions to a required permission, and sometimes another permission. It rarely leaves only the conditions.
func (p *project) withAlternatives(first *permissionsv1.Requirement) *permissionsv1.Requirement {
	all := []*permissionsv1.Alternative{{}, {Permission: first.Permission, On: first.On}}
	for len(all[0].Conditions) == 0 || len(all[0].Conditions) == 1 && p.oneIn(4) {
		text := p.condition()
		for word := range strings.FieldsSeq(text) {
			p.mentioned[strings.TrimPrefix(word, "$")] = true
		}
		all[0].Conditions = append(all[0].Conditions, conditions.Format(text))
	}
	if p.oneIn(8) {
		all = all[:1]
	} else if p.oneIn(3) {
		all = append(all, &permissionsv1.Alternative{Permission: "second"})
	}
	return &permissionsv1.Requirement{Any: all}
}

// pattern returns one that matches a prefix of most rows, or rarely of none.
func (p *project) pattern() string {
	r := p.request
	uri := p.above(p.resource(r.ResourceTemplate))
	parts, fixed := strings.Split(uri, "/"), strings.Split(r.ResourceTemplate, "/")
	isPath := r.ResourceTemplate[0] != '/'
	switch {
	case p.oneIn(15):
		return "/"
	case isPath && len(r.ParentTemplates) > 0 && len(parts) > 1+strings.Count(r.Below, "/"): // wildcards could not be translated
		return p.pick("/a", "/a", uri)
	case p.oneIn(30):
		return uri + "/*/*"
	}
	for i := 1; i < len(parts); i++ {
		if isColumn := isPath || fixed[i] != parts[i]; isColumn != p.oneIn(8) {
			parts[i] = "*"
		}
	}
	return strings.Join(parts, "/")
}

func (p *project) drawStop(resources []string) {
	stop := &accessv1.StopOnResourceRequest{
		PrincipalId: p.pick("user:7", "user:7", "", "", cmp.Or(p.request.Acting.GetActorId(), "user:007")),
		ResourceUri: p.pick(p.pick(resources...), p.resource(p.pick(p.templates...))),
		Permissions: strings.Fields(p.pick("", "", "", "read", "first", "second", "read second")),
	}
	if stop.Everyone = stop.PrincipalId == ""; p.oneIn(8) {
		stop.ResourceUri = p.above(stop.ResourceUri)
	}
	start := &changesv1.Change{Change: &changesv1.Change_StartOnResource{
		StartOnResource: &accessv1.StartOnResourceRequest{PrincipalId: stop.PrincipalId, Everyone: stop.Everyone, ResourceUri: stop.ResourceUri},
	}}
	if p.add(&changesv1.Change{Change: &changesv1.Change_StopOnResource{StopOnResource: stop}}, start); p.oneIn(10) {
		p.build = append(p.build, start)
	}
}
