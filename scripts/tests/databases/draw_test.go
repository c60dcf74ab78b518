package databases

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// layouts have the template of the resource, and then those of the parents, as [CHILD=]PARENT.
var layouts = [][]string{
	{"/ws/{workspace_id:int}/doc/{id:int}", "/ws/{workspace_id:int}/folder/{folder_id:int}"},
	{"/ws/{workspace_id:int}/doc/{uid:uuid}", "/ws/{workspace_id:int}/folder/{folder_uid:uuid}", "/tag/{label}"},
	{"/comment/{id:int}", "/doc/{uid:uuid}", "/doc/{uid:uuid}=/folder/{name:escaped}"},
	{"/doc/{folder_id:int}/comment/{id:int}", "/doc/{folder_id:int}=/folder/{order}"},
	{"/org/{label}/doc/{name}", "/org/{label}/folder/f-{order}.x"},
	{"/file/{name:escaped}/{published:bool}/{folder_uid:uuid}", "/tag/{label:escaped}"},
	{"/folder/{id:int}", "/folder/{folder_id:int}"},
	{"/doc/{order}/{uid:uuid}", "{folder_path:path}"},
	{"{path:path}", "{folder_path:path}"},
	{"{path:path}"},
}

// roles each have the permission read, or else include others.
var roles = [][]string{{"a"}, {"b"}, {"c"}, {"ab", "a", "b"}, {"outer", "ab"}}

var bounds = append([]string{
	"0.1" + strings.Repeat("0", 56) + "1", "0.0" + strings.Repeat("9", 57), "6." + strings.Repeat("9", 40), "0.3", "-0", "007.0", "9007199254740992.5",
	"9223372036854775808", "4294967303", strings.Repeat("9", 60), "-" + strings.Repeat("9", 59),
}, decimals[:len(decimals)-1]...)

// A project is the content of one, and a request for a filter. It depends only on its seed.
type project struct {
	*rand.Rand
	request   *accessv1.GetListFilterRequest
	templates []string
	isTyped   bool
	mentioned map[string]bool // the words of all conditions
	build     []*changesv1.Change
	clear     []*changesv1.Change // makes room for the next project

	hasRules, hasRequirements, hasAlternatives, hasStops bool // the first implies one of the others
}

func (p *project) pick(some ...string) string { return some[p.IntN(len(some))] }

func (p *project) oneIn(n int) bool { return p.IntN(n) == 0 }

func drawProject(seed int) *project {
	p := &project{Rand: rand.New(rand.NewPCG(uint64(seed), 7)), request: &accessv1.GetListFilterRequest{Permission: "read"}}
	p.isTyped, p.mentioned, p.hasRules = !p.oneIn(3), map[string]bool{}, seed%3 != 0
	p.drawRoles()
	p.drawTable()
	p.drawSubject()
	resources := p.drawResources()
	p.drawGrants(resources)
	p.drawHierarchy(resources)
	if p.hasRules {
		p.drawRules(resources)
	}
	return p
}

var withoutTypes = strings.NewReplacer(":int", "", ":uuid", "")

func (p *project) drawTable() {
	declared := func(template string) string {
		if p.isTyped {
			return template
		}
		return withoutTypes.Replace(template)
	}
	r, layout := p.request, layouts[p.IntN(len(layouts))]
	r.ResourceTemplate = declared(layout[0])
	p.templates = []string{r.ResourceTemplate}
	for _, edge := range layout[1:] {
		child, parent, hasChild := strings.Cut(declared(edge), "=")
		if !hasChild {
			child, parent = "", child
		}
		r.ParentTemplates, p.templates = append(r.ParentTemplates, &permissionsv1.Link{ResourceUri: child, ParentUri: parent}), append(p.templates, parent)
	}
	r.Values, r.ValueTemplates = map[string]string{}, map[string]string{}
	for _, value := range [][2]string{
		{"author", "user:{author_id:int}"}, {"editor", "user:{folder_id:int}"}, {"owner", "{owner}"}, {"name", "{name}"}, {"label", "{label}"},
		{"published", "{published:bool}"}, {"amount", "{amount:decimal}"}, {"budget", "{budget:decimal}"}, {"id", "{id:int}"},
		{"size", "{workspace_id:int}"}, {"uid", "{uid:uuid}"}, {"folder", "{folder_uid:uuid}"},
	} {
		if !p.mentioned[value[0]] { // each value adds to the cost of every check
			continue
		}
		if !p.oneIn(6) {
			r.ValueTemplates[value[0]] = declared(value[1])
		} else if constant, ok := tableRows[p.IntN(len(tableRows))].fill(value[1]); ok {
			r.Values[value[0]] = constant
		}
	}
	if p.oneIn(6) {
		r.Below = p.above(p.resource(r.ResourceTemplate))
	}
}

func (p *project) drawSubject() {
	r := p.request
	r.PrincipalId = p.pick("user:7", "user:7", "user:7", "user:7", "user:7", "user:007", "")
	if r.Everyone = r.PrincipalId == ""; !r.Everyone && p.oneIn(3) {
		r.Groups = []string{"group:sent"}
	}
	if p.oneIn(5) {
		r.Acting, r.PrincipalId, r.Everyone = &permissionsv1.Acting{PrincipalId: r.PrincipalId, Everyone: r.Everyone, ActorId: "agent:x"}, "", false
	}
	members := []string{p.pick("user:7", "user:7", "user:007", "agent:x")}
	p.add(&changesv1.Change{Change: &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: "group:stored", Members: members}}},
		&changesv1.Change{Change: &changesv1.Change_RemoveMembers{RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: "group:stored", Members: members}}})
	if p.oneIn(20) {
		who := p.pick("user:7", "agent:x")
		p.add(&changesv1.Change{Change: &changesv1.Change_StopPrincipal{StopPrincipal: &accessv1.StopPrincipalRequest{PrincipalId: who}}},
			&changesv1.Change{Change: &changesv1.Change_StartPrincipal{StartPrincipal: &accessv1.StartPrincipalRequest{PrincipalId: who}}})
	}
}

func (p *project) add(change, inverse *changesv1.Change) {
	p.build, p.clear = append(p.build, change), append(p.clear, inverse)
}

func (p *project) drawRoles() {
	all := roles
	if p.hasRules {
		all = append(slices.Clip(roles), []string{requiredRole})
	}
	for _, role := range all {
		set := &accessv1.SetRoleConditionsRequest{Role: role[0], Always: len(role) > 1 && p.oneIn(2)}
		for !set.Always && (len(set.Conditions) == 0 || len(set.Conditions) == 1 && p.oneIn(4)) {
			set.Conditions = slices.Compact(append(set.Conditions, p.condition()))
		}
		for word := range strings.FieldsSeq(strings.Join(set.Conditions, " ")) {
			p.mentioned[strings.TrimPrefix(word, "$")] = true
		}
		p.build = append(p.build, &changesv1.Change{Change: &changesv1.Change_SetRoleConditions{SetRoleConditions: set}})
	}
}

func (p *project) condition() string {
	numbers := []string{"amount", "budget"}
	if p.isTyped {
		numbers = append(numbers, "id", "size")
	}
	p.Shuffle(len(numbers), func(i, j int) { numbers[i], numbers[j] = numbers[j], numbers[i] })
	is, sign := p.pick(" is ", " is not "), p.pick(" < ", " <= ", " > ", " >= ")
	switch p.IntN(8) {
	case 0:
		return p.pick("author", "owner") + is + "principal"
	case 1:
		return strings.Replace(p.pick("author $editor", "name $label", "uid $folder", "id $size"), " ", is, 1)
	case 2:
		return numbers[0] + sign + "$" + numbers[1]
	case 3, 4:
		return numbers[0] + sign + p.pick(bounds...)
	}
	words := strings.Fields(p.pick(
		"name a A ä ss 😀 007", "label a A ä ß 日本 7", "published true false 1", "id 7 007 7.0 x 9007199254740993", "size 7 0 x 4294967303",
		"author user:7 user:07 7 user:65543", "uid x "+uuids[0]+" "+uuids[2]+" "+strings.ToUpper(uuids[1]),
	))
	if i := 1 + p.IntN(len(words)-2); p.oneIn(2) {
		return conditions.Format(words[0] + p.pick(" in ", " not in ") + words[i] + ", " + words[i+1])
	}
	return conditions.Format(words[0] + p.pick(" = ", " != ") + p.pick(words[1:]...))
}

// resource returns that of some row.
func (p *project) resource(template string) string {
	for {
		if uri, ok := tableRows[p.IntN(len(tableRows))].fill(template); ok && uri != "/" {
			return uri
		}
	}
}

// above returns the resource or an ancestor, but not the root.
func (p *project) above(uri string) string {
	parts := strings.Split(uri, "/")
	return strings.Join(parts[:2+p.IntN(len(parts)-1)], "/")
}

// altered replaces a segment.
func (p *project) altered(uri string, alter func(segment string) string) string {
	parts := strings.Split(uri, "/")
	i := len(parts) - 1 - p.IntN(1+p.IntN(len(parts)-1))
	parts[i] = alter(parts[i])
	return strings.Join(parts, "/")
}

// lookalike returns what a database might take for the same ID, or fail to parse.
func (p *project) lookalike(id string) string {
	return p.pick("00"+id, id+" ", id+".0", id+"x", "+"+id, strings.ToUpper(id), strings.ReplaceAll(id, "-", ""), "4294967303", "9223372036854775808", "日")
}

// drawResources returns each resource after its ancestors, so that links to earlier ones form no cycle.
func (p *project) drawResources() (all []string) {
	count := 4 + p.IntN(8)
	if p.oneIn(6) { // enough for lists of tuples
		count = 40
	}
	for range count {
		uri := p.resource(p.pick(p.templates[0], p.pick(p.templates...), p.pick(p.templates...)))
		if p.oneIn(4) {
			uri = p.altered(uri, p.lookalike)
		} else if p.oneIn(8) {
			uri = p.above(uri)
		}
		if i := slices.IndexFunc(all, func(other string) bool { return index.Covers(uri, other) }); i < 0 {
			all = append(all, uri)
		} else if all[i] != uri {
			all = slices.Insert(all, i, uri)
		}
	}
	return all
}

func (p *project) drawGrants(resources []string) {
	for range 2 + len(resources)/2 {
		g := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId:      p.pick("user:7", "user:7", "user:7", "", "", "group:stored", "group:sent", cmp.Or(p.request.Acting.GetActorId(), "user:007")),
			ResourceUri: p.pick(resources...), Permissions: []string{"read"},
		}
		if p.IntN(len(resources)) < 3 {
			g.ResourceUri = p.pick("/", p.above(g.ResourceUri), p.above(g.ResourceUri), p.altered(g.ResourceUri, func(string) string { return "*" }))
			if !p.oneIn(5) {
				g.Permissions, g.Roles = nil, roles[p.IntN(len(roles))][:1]
			}
		}
		p.grant(g.UserId, g.ResourceUri, g.Permissions, g.Roles)
	}
}

// grant takes the empty principal for everyone.
func (p *project) grant(principal, uri string, permissions, roles []string) {
	p.add(&changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		UserId: principal, Everyone: principal == "", ResourceUri: uri, Permissions: permissions, Roles: roles,
	}}}, &changesv1.Change{Change: &changesv1.Change_Revoke{Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
		UserId: principal, Everyone: principal == "", ResourceUri: uri, Permissions: permissions, Roles: roles,
	}}})
}

func (p *project) drawHierarchy(resources []string) {
	closedShare := p.IntN(4)
	for i, uri := range resources {
		if p.IntN(8) < closedShare {
			p.add(&changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: uri}}},
				&changesv1.Change{Change: &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: uri}}})
		}
		for n := 0; i > 0 && n < 3 && p.oneIn(4); n++ {
			parent := p.pick(resources[:i]...)
			p.add(&changesv1.Change{Change: &changesv1.Change_LinkResource{LinkResource: &changesv1.LinkResourceRequest{ResourceUri: uri, ParentUri: parent}}},
				&changesv1.Change{Change: &changesv1.Change_UnlinkResource{UnlinkResource: &changesv1.UnlinkResourceRequest{ResourceUri: uri, ParentUri: parent}}})
		}
	}
}
