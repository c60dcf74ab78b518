package main

import (
	"fmt"
	"strings"
)

// A readCall is a request in JSON, without the outer braces and the project. It has the placeholders of workspace.fill.
type readCall struct{ name, method, request string }

const (
	accessAPI       = "access.v1.AccessService."
	permissionsAPI  = "permissions.v1.PermissionsService."
	permioAPI       = "permio.permissions.v1.PermissionsService."
	historyAPI      = "history.v1.HistoryService."
	changesAPI      = "changes.v1.ChangesService."
	organisationAPI = "organisation.v1.OrganisationService."

	reads     = `"permission": "` + permission + `", `
	who       = `"accept_closed_resources": true, "accept_stops": true, `
	whoBelow  = who + `"resource_uri": "{ws}", "include_below": true, `
	where     = `"accept_closed_resources": true, "below": "{ws}", `
	docFilter = reads + `"below": "{ws}", "resource_template": "{ws}/doc/{id}", "parent_templates": [{"parent_uri": "{ws}/folder/{f}"}], `
	editsDoc  = `"principal_id": "x", "resource_uris": ["{doc}"], "permissions": ["edit"], `
	exported  = `"resource_uri": "{ws}", "with_rules": true, `
)

// tenantReads concern one tenant, and work with its key. AuthZEN's searches and forward auth are translated to some of them.
var tenantReads = []readCall{
	{"check", permissionsAPI + "Check", `"principal_id": "{user}", "resource_uris": ["{folder}"], "permissions": ["share"]`},
	{"check, in all tenants", permissionsAPI + "Check", `"principal_id": "sue", "resource_uris": ["{folder}"], "permissions": ["edit"]`},
	{"held permissions", accessAPI + "ListHeldPermissions", `"principal_id": "sue", "resource_uri": "{folder}"`},
	{"explain, allowed", accessAPI + "Explain", reads + `"principal_id": "{user}", "resource_uri": "{folder}"`},
	{"explain, support", accessAPI + "Explain", reads + `"principal_id": "sam", "resource_uri": "{folder}"`},
	{"explain, denied", accessAPI + "Explain", `"permission": "sign", "principal_id": "{user}", "resource_uri": "{folder}"`},
	{"explain, denied support", accessAPI + "Explain", `"permission": "edit", "principal_id": "sam", "resource_uri": "{folder}"`},
	{"explain, denied in all tenants", accessAPI + "Explain", `"permission": "edit", "principal_id": "sue", "resource_uri": "{folder}"`},
	{"explain, revoked", accessAPI + "Explain", reads + `"principal_id": "{guest}", "resource_uri": "{revoked}"`},
	{"explain, unknown user", accessAPI + "Explain", reads + `"principal_id": "{guest}x", "resource_uri": "{folder}"`},

	{"who, a document", accessAPI + "ListHolders", who + reads + `"resource_uri": "{doc}", "expand_groups": true`},
	{"who, a folder", accessAPI + "ListHolders", who + reads + `"resource_uri": "{folder}"`},
	{"who, a folder's users", accessAPI + "ListHolders", who + reads + `"resource_uri": "{folder}", "expand_groups": true`},
	{"who, a folder, required", accessAPI + "ListHolders", who + `"permission": "share", "resource_uri": "{folder}", "expand_groups": true`},
	{"who, below a document", accessAPI + "ListHolders", who + reads + `"resource_uri": "{doc}", "include_below": true`},
	{"who, the tenant itself", accessAPI + "ListHolders", who + reads + `"resource_uri": "{ws}"`},
	{"who, below, nobody", accessAPI + "ListHolders", whoBelow + `"permission": "purge"`},
	{"who, below, one", accessAPI + "ListHolders", whoBelow + `"permission": "sign"`},
	{"who, below, editors", accessAPI + "ListHolders", whoBelow + `"permission": "edit", "expand_groups": true`},
	{"who, below, readers", accessAPI + "ListHolders", whoBelow + reads + `"expand_groups": false`},
	{"who, below, any permission", accessAPI + "ListHolders", whoBelow + `"expand_groups": false`},
	{"who, below, a role", accessAPI + "ListHolders", whoBelow + `"role": "{role}"`},
	{"who, below, a prefix", accessAPI + "ListHolders", whoBelow + reads + `"principal_prefix": "{guest}"`},
	{"who, stored", accessAPI + "ListHolders", whoBelow + `"stored": true, "expand_groups": true`},
	{"who, stored, nobody", accessAPI + "ListHolders", whoBelow + `"stored": true, "permission": "purge"`},
	{"perms.io who, a document", permioAPI + "ListPrincipalsWithAccess", reads + `"resource_uri": "{doc}", "expand_groups": true`},
	{"perms.io who, a folder", permioAPI + "ListPrincipalsWithAccess", reads + `"resource_uri": "{folder}", "expand_groups": true`},
	{"perms.io who, nobody", permioAPI + "ListPrincipalsWithAccess", `"permission": "purge", "resource_uri": "{folder}"`},

	{"where, a guest", accessAPI + "ListResources", where + reads + `"principal_id": "{guest}"`},
	{"where, a guest, any permission", accessAPI + "ListResources", where + `"principal_id": "{guest}", "include_sources": true`},
	{"where, a user", accessAPI + "ListResources", where + reads + `"principal_id": "{user}"`},
	{"where, required", accessAPI + "ListResources", where + `"permission": "share", "principal_id": "{user}", "include_sources": true`},
	{"where, nowhere", accessAPI + "ListResources", where + `"permission": "purge", "principal_id": "{user}"`},
	{"where, support", accessAPI + "ListResources", where + reads + `"principal_id": "sam"`},
	{"where, in all tenants", accessAPI + "ListResources", where + reads + `"principal_id": "sue"`},
	{"where, stored, a guest", accessAPI + "ListResources", where + `"principal_id": "{guest}", "stored": true`},
	{"where, stored, in all tenants", accessAPI + "ListResources", where + `"principal_id": "sue", "stored": true`},
	{"perms.io where, a guest", permioAPI + "ListAccess", reads + `"principal_id": "{guest}", "under_uri": "{ws}"`},
	{"perms.io where, a user", permioAPI + "ListAccess", reads + `"principal_id": "{user}", "under_uri": "{ws}"`},
	{"list filter, a guest", accessAPI + "GetListFilter", docFilter + `"principal_id": "{guest}"`},
	{"list filter, a user", accessAPI + "GetListFilter", docFilter + `"principal_id": "{user}"`},
	{"list filter, support", accessAPI + "GetListFilter", docFilter + `"principal_id": "sam"`},
	{"list filter, in all tenants", accessAPI + "GetListFilter", docFilter + `"principal_id": "sue"`},
	{"remaining access, a guest", organisationAPI + "GetRemainingAccess", `"principal_id": "{guest}", "resource_uri": "{ws}"`},
	{"remaining access, in all tenants", organisationAPI + "GetRemainingAccess", `"principal_id": "sue", "resource_uri": "{ws}"`},
	{"assignments, support", permissionsAPI + "GetAllAssignmentsForPrincipal", `"principal_id": "group:support", "below": "{ws}"`},
	{"one grant", permissionsAPI + "GetUserPermissionsAndRolesOnResource",
		`"user_id": "{staff}", "resource_uri": "{folder}", "include_inherited": true, "include_look_alikes": true`},
	{"describe a grant", accessAPI + "DescribeGrants", `"grants": [{"principal_id": "group:support", "resource_uri": "{ws}"}]`},

	{"people", accessAPI + "ListPeople", `"resource_uri": "{ws}"`},
	{"people, a search", accessAPI + "ListPeople", `"resource_uri": "{ws}", "search": "{guest}"`},
	{"members", accessAPI + "ListGroupMembers", `"name": "{staff}", "recursive": true`},
	{"perms.io members", permioAPI + "ListGroupMembers", `"name": "staff@{ws}"`},
	{"groups", accessAPI + "ListScopedGroups", `"scope": "{ws}"`},
	{"groups of a member", accessAPI + "ListScopedGroups", `"scope": "{ws}", "member": "sue"`},
	{"scoped roles", accessAPI + "ListScopedRoles", `"scope": "{ws}"`},
	{"shared roles", permissionsAPI + "ListRoles", `"search": "reader"`},
	{"count a role's grants", permissionsAPI + "GetRole", `"id": "{role}", "count_grants": true`},
	{"children", accessAPI + "ListChildResources", `"resource_uri": "{ws}/doc"`},
	{"children of the tenant", accessAPI + "ListChildResources", `"resource_uri": "{ws}"`},
	{"links", accessAPI + "ListLinks", `"resource_uri": "{ws}", "include_below": true`},
	{"links to a folder", accessAPI + "ListLinks", `"resource_uri": "{folder}", "children": true`},
	{"stops", accessAPI + "ListResourceStops", `"resource_uri": "{ws}", "include_above": true`},
	{"stops of a guest", accessAPI + "ListResourceStops", `"resource_uri": "{ws}", "principal_id": "{guest}"`},
	{"search in the tenant", accessAPI + "Search", `"tenant": "{ws}", "search": "{guest}"`},
	{"search a path", accessAPI + "Search", `"search": "{doc}"`},
	{"mappings", "mappings.v1.MappingsService.ListMappings", `"tenant": "{ws}"`},

	{"export", changesAPI + "Export", exported + `"with_definitions": true, "accept_restrictions": true`},
	{"export grants", changesAPI + "Export", exported + `"grants_only": true`},
	{"export links", changesAPI + "Export", exported + `"links_only": true`},
	{"export closed resources", changesAPI + "Export", exported + `"closed_only": true`},
	{"export a document", changesAPI + "Export", `"resource_uri": "{doc}", "with_rules": true`},

	{"history", historyAPI + "ListEvents", `"resource_uri": "{ws}"`},
	{"history of a document", historyAPI + "ListEvents", `"resource_uri": "{doc}"`},
	{"history of a guest", historyAPI + "ListEvents", `"principal_id": "{guest}"`},
	{"history of a guest in the tenant", historyAPI + "ListEvents", `"resource_uri": "{ws}", "principal_id": "{guest}"`},
	{"history of a role", historyAPI + "ListEvents", `"role": "{role}"`},
	{"history of a permission", historyAPI + "ListEvents", `"resource_uri": "{ws}", "permission": "sign"`},
	{"history of escalations", historyAPI + "ListEvents", `"resource_uri": "{ws}", "escalations": true`},
	{"poll the history", historyAPI + "PollEvents", `"resource_uri": "{doc}", "from_oldest": true, "principal_id": "{guest}"`},
	{"tenant events", historyAPI + "ListTenantEvents", `"tenant": "{ws}"`},
	{"tenant events of a guest", historyAPI + "ListTenantEvents", `"tenant": "{ws}", "principal_id": "{guest}"`},
	{"tenant events of a document", historyAPI + "ListTenantEvents", `"tenant": "{ws}", "resource_uri": "{doc}"`},
	{"tenant escalations", historyAPI + "ListTenantEvents", `"tenant": "{ws}", "escalations": true`},
}

// projectReads need a key for the whole project. The first ones concern one user.
var projectReads = []readCall{
	{"where, a guest, anywhere", accessAPI + "ListResources", `"permission": "sign", "principal_id": "{guest}"`},
	{"assignments, anywhere", permissionsAPI + "GetAllAssignmentsForPrincipal", `"principal_id": "{user}"`},
	{"groups of a user", accessAPI + "ListGroups", `"member": "{user}"`},
	{"remaining access, anywhere", organisationAPI + "GetRemainingAccess", `"principal_id": "{user}"`},
	{"search look-alikes", accessAPI + "Search", `"search": "{guest}", "look_alikes_only": true`},
	{"search a tenant's name", accessAPI + "Search", `"search": "Company 0.", "tenants_only": true`},
	{"search the project", accessAPI + "Search", `"search": "{guest}"`},
	{"who, anywhere, nobody", accessAPI + "ListHolders", who + `"resource_uri": "/", "include_below": true, "permission": "purge"`},
	{"history of an unused permission", historyAPI + "ListEvents", `"permission": "purge"`},
	{"shared groups", accessAPI + "ListGroups", ``},
	{"groups, in all tenants", accessAPI + "ListScopedGroups", `"scope": "/ws", "member": "sue"`},
	{"principals", permissionsAPI + "ListPrincipals", ``},
	{"stopped principals", accessAPI + "ListStoppedPrincipals", ``},
	{"expiries", accessAPI + "ListEndings", ``},
	{"expiries, none", accessAPI + "ListEndings", `"within": "1d"`},
	{"stored type errors", accessAPI + "ListStoredTypeErrors", ``},
	{"unused grants", "usage.v1.UsageService.ListUnusedGrants", ``},
}

// inputReads have a list whose length varies.
var inputReads = []readCall{
	{"check, resources", permissionsAPI + "Check", `"principal_id": "{user}", "resource_uris": [{folders}], "permissions": ["share"]`},
	{"check, groups", permissionsAPI + "Check", editsDoc + `"groups": [{teams}]`},
	{"check, parents", permissionsAPI + "Check", editsDoc + `"parents": [{parents}]`},
	{"batch check", accessAPI + "BatchCheck", `"checks": [{checks}]`},
	{"filter", accessAPI + "Filter", reads + `"principal_id": "{user}", "resource_uris": [{folders}]`},
	{"filter, groups", accessAPI + "Filter", reads + `"principal_id": "x", "groups": [{teams}], "resource_uris": [{folders}]`},
	{"explain, groups", accessAPI + "Explain", `"permission": "edit", "principal_id": "x", "groups": [{teams}], "resource_uri": "{doc}"`},
	{"explain, parents", accessAPI + "Explain", reads + `"principal_id": "{guest}", "parents": [{parents}], "resource_uri": "{revoked}"`},
	{"who, parents", accessAPI + "ListHolders", who + `"permission": "edit", "parents": [{parents}], "resource_uri": "{doc}"`},
	{"where, groups", accessAPI + "ListResources", where + `"permission": "edit", "principal_id": "x", "groups": [{teams}]`},
	{"list filter, groups", accessAPI + "GetListFilter", docFilter + `"principal_id": "x", "groups": [{teams}]`},
	{"describe grants", accessAPI + "DescribeGrants", `"grants": [{grants}]`},
	{"describe resources", accessAPI + "DescribeResources", `"resource_uris": [{folders}]`},
}

// fill replaces the placeholders of a request. Lists get so many items.
func (w workspace) fill(request string, items int) string {
	list := func(item func(i int) string) string {
		var all []string
		for i := range items {
			all = append(all, item(i))
		}
		return strings.Join(all, ", ")
	}
	return strings.NewReplacer(
		"{ws}", w.path(), "{user}", w.user(0), "{guest}", w.guest(), "{staff}", w.staff(), "{role}", w.role(),
		"{folder}", w.folder(10), "{doc}", w.doc(-1), "{revoked}", w.doc(-2),
		"{folders}", list(func(i int) string { return fmt.Sprintf("%q", w.folder(400+i)) }),
		"{teams}", list(func(i int) string { return fmt.Sprintf("%q", w.team(100+i)) }),
		"{parents}", list(func(i int) string { return fmt.Sprintf(`{"parent_uri": %q}`, w.folder(400+i)) }),
		"{grants}", list(func(i int) string {
			return fmt.Sprintf(`{"principal_id": %q, "resource_uri": %q}`, w.user(i), w.doc(i))
		}),
		"{checks}", list(func(i int) string {
			return fmt.Sprintf(`{"permission": "share", "principal_id": %q, "resource_uri": %q}`, w.user(i), w.folder(400+i))
		}),
	).Replace(request)
}
