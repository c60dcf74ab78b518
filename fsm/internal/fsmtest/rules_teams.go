package fsmtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/membership"
)

// rulesTeams are scoped groups. The first can be a member of the next two.
var rulesTeams = []string{"group:t@/a", "group:u@/a", "group:t@/a/a", "group:t@/b"}

// AddTeams makes the history draw scoped groups too, with grants and members. It puts their possible members into about as many other groups
// as are read one by one, so that each of them gains and loses its index by scope. The history can no longer move or remove resources.
func (h *RulesHistory) AddTeams() {
	h.HasTeams, h.Moves = true, false
	var all []fsm.Body
	for _, team := range rulesTeams {
		all = append(all, &fsm.PutScopedGroup{Scope: h.Scope, Name: team})
	}
	members := slices.Concat(RulesUsers, RulesGroups[:2], rulesTeams[:1])
	for i := range membership.Few + 1 {
		other := fmt.Sprint("group:other@/a/other/", i)
		if i >= membership.Few-1 {
			members = members[:len(members)-h.Rand.IntN(2)]
		}
		all = append(all, &fsm.PutScopedGroup{Scope: h.Scope, Name: other}, &fsm.AddMembers{Scope: h.Scope, Group: other, Members: members})
	}
	for range 8 {
		all = append(all, h.changeTeam())
	}
	h.Must(all...)
}

// changeTeam grants something to a team, or adds or removes one of its members.
func (h *RulesHistory) changeTeam() fsm.Body {
	i := h.Rand.IntN(len(rulesTeams))
	team := rulesTeams[i]
	if h.Rand.IntN(2) == 0 {
		_, scope, _ := strings.Cut(team, "@")
		g := ModelGrant{team, scope + Pick(h.Rand, []string{"", "", "/a", "/b", "/*"}), Pick(h.Rand, slices.Concat(RulesPermissions, RulesRoles))}
		h.Model.Grants[g] = true
		permissions, roles := h.item(g.Item)
		return &fsm.PutGrant{Scope: h.Scope, Principal: team, URI: g.Pattern, Permissions: permissions, Roles: roles}
	}
	member := Pick(h.Rand, slices.Concat(RulesUsers, RulesUsers[:1], RulesGroups[:2]))
	if (i == 1 || i == 2) && h.Rand.IntN(3) == 0 {
		member = rulesTeams[0]
	}
	if toggle(h.Model.Members, [2]string{member, team}) {
		return &fsm.AddMembers{Scope: h.Scope, Group: team, Members: []string{member}}
	}
	return &fsm.RemoveMembers{Scope: h.Scope, Group: team, Members: []string{member}}
}
