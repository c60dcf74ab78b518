package server

import "testing"

func TestPreviewOfRoleEdits(t *testing.T) {
	w := newTenantWorld(t, project)
	const apply, widen = "ChangesService/Apply", `{"updateRole": {"id": "viewer", "permissions": ["read", "share"]}}`
	dryRun := func(changes string) string { return `"dryRun": true, "changes": [` + changes + `]` }
	w.setUpIn(project, ownTenant, `{"createPermission": {"name": "share"}},
		{"createScopedRole": {"scope": "{ws}", "name": "lead", "includedRoles": {"roles": ["reviewer@{ws}"]}}}`)

	w.shows(w.ctx, apply, dryRun(widen), `"onlyAdds":true`, "!onlyRemoves", "!moreRoles", `"role":"viewer","count":"1","permission":"share","gained":true`,
		`{"count":"3","scoped":true,"permission":"share","gained":true,"projectName":"production"}`)
	w.shows(w.ctx, apply, dryRun(`{"setRoleConditions": {"role": "viewer", "conditions": ["amount <= 5"]}}`), "!onlyAdds", `"onlyRemoves":true`,
		`{"count":"3","scoped":true,"permission":"read","otherConditions":["amount<=5"]`)
	// A move without grants changes no record, but what the resource inherits.
	w.shows(w.ctx, apply, dryRun(widen+`, {"moveResource": {"resourceUri": "/ws/1/docs/a", "newResourceUri": "/ws/1/b"}}`), "!onlyAdds", "!onlyRemoves")

	w.shows(w.key, apply, dryRun(`{"updateRole": {"id": "reviewer@/ws/1"}}`), `"onlyRemoves":true`, "!moreRoles", "!secret", "!"+otherTenant,
		`"role":"reviewer@/ws/1","count":"1","scoped":true,"permission":"write"`, `"role":"lead@/ws/1"`)
	// Even a tenant who may edit the standard role learns nothing of the other's custom roles.
	key, principal := w.newKey()
	w.makeTenantAdmin(principal)
	w.administer(principal, "/role", []string{"role.update"})
	w.shows(key, apply, dryRun(widen), `"onlyAdds":true`, `"moreRoles":true`, `{"count":"2","scoped":true,"permission":"share"`, "!secret", "!"+otherTenant)
}
