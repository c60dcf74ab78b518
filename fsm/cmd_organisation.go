package fsm

import "slices"

func (c *Init) apply(b *batch) Result {
	if b.state.Cluster != (ID{}) {
		return failed(clusterExists.with())
	}
	if c.Cluster == (ID{}) {
		return failed(clusterIDNotNamed.with())
	}
	if c.RateLimits != nil {
		if err := c.RateLimits.validate(); err != nil {
			return failed(err)
		}
	}
	b.changed(Change{Action: Created, Type: TypeCluster, ID: c.Cluster})
	result := c.CreateOrganisation.apply(b)
	if result.Err == nil {
		b.state.Cluster, b.state.Epoch, b.state.Secret = c.Cluster, c.Epoch, c.Secret
		b.setLevel(max(c.Level, 1))
		b.state.operators = []ID{c.Key}
		if b.state.Level >= levelOfHistory {
			b.beginHistory(0)
		}
		if b.state.Level >= levelOfRateLimits && c.RateLimits != nil {
			b.state.rateLimits = *c.RateLimits
		}
	}
	return result
}

func (c *CreateOrganisation) apply(b *batch) Result {
	if err := firstOf(b.requireOperator(), ValidateOrganisationName(c.Name, b.state.Level), ValidateProjectName(c.ProjectName)); err != nil {
		return failed(err)
	}
	if c.BuiltIn == c.Project {
		return failed(projectIDsEqual.with(c.Project))
	}
	if _, err := b.organisationDraft(c.Organisation); err == nil {
		return failed(organisationIDTaken.with(c.Organisation))
	}
	o := newOrganisation(c.Organisation, c.BuiltIn, c.Name, b.time, b.state.Level)
	o.addProject(&Project{ID: c.Project, Name: c.ProjectName, Created: b.time})
	b.drafts[o.ID] = o
	b.changed(Change{Action: Created, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.content()})
	b.changed(Change{Action: Created, Type: TypeProject, Scope: Scope{o.ID, c.Project}, ID: c.Project, Content: Content{Name: c.ProjectName}})
	key := &Key{ID: c.Key, Name: c.KeyName, Hash: c.KeyHash}
	if err := b.addKey(o, o.editBuiltIn(), key, Usage{}); err != nil {
		delete(b.drafts, o.ID)
		return failed(err)
	}
	b.grantBuiltIn(o, KeyPrincipal(key.ID), ManagementURI(o.ID), []number{management.owner.number})
	return Result{Organisation: o.summary(), Key: key}
}

func (c *UpdateOrganisation) apply(b *batch) Result {
	o, err := b.organisationDraft(c.Organisation)
	if err := firstOf(err, ValidateOrganisationName(c.Name, b.state.Level)); err != nil {
		return failed(err)
	}
	return b.updateOrganisation(o, c.Name, o.quotas)
}

func (b *batch) updateOrganisation(o *organisationDraft, name string, quotas Quotas) Result {
	before, updated := o.content(), o.Updated
	o.Name, o.Updated = name, b.time
	o.setQuotas(quotas)
	if o.content() != before || o.Updated != updated {
		b.changed(Change{Action: Updated, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.content(), Before: before})
	}
	return Result{Organisation: o.summary()}
}

func (c *DeleteOrganisation) apply(b *batch) Result {
	if err := b.requireOperator(); err != nil {
		return failed(err)
	}
	o, err := b.organisationDraft(c.Organisation)
	if err != nil {
		return failed(err)
	}
	for _, id := range b.state.operators {
		if key, ok := b.validKey(id); ok && key.Organisation == c.Organisation {
			return failed(hasOperatorKey.with(c.Organisation, key.Name, key.ID))
		}
	}
	for p := range o.Projects("") {
		b.setFirstExpiry(Scope{o.ID, p.ID}, p.expiries.first(), 0)
	}
	for _, p := range o.providers {
		b.state.reindex(p, nil)
	}
	delete(b.drafts, c.Organisation)
	if o, ok := b.organisations().tree.Delete(c.Organisation.mapKey()); ok { // it may be new in this batch
		b.state.bytes -= o.Usage().Bytes
	}
	for _, scope := range slices.Collect(b.state.sweepingIn(c.Organisation)) {
		b.setSweeping(scope, false)
	}
	b.state.keySweep.start()
	b.changed(Change{Action: Deleted, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.content()})
	return Result{}
}

func (c *CreateProject) apply(b *batch) Result {
	o, err := b.organisationDraft(c.Organisation)
	if err := firstOf(err, ValidateProjectName(c.Name)); err != nil {
		return failed(err)
	}
	if _, ok := o.Project(c.Name); ok {
		return failed(projectExists.with(c.Name))
	}
	if _, ok := o.ProjectByID(c.Project); ok {
		return failed(projectIDTaken.with(c.Project))
	}
	// The new project would inherit the grants on the deleted one.
	if slices.Contains(o.deletedProjectURIs(), ManagementURI(o.ID, "project", c.Name)) {
		return failed(projectBeingDeleted.with(c.Name))
	}
	p := &Project{ID: c.Project, Name: c.Name, Created: b.time}
	if err := b.checkQuotas(o, o.growthByProject(p)); err != nil {
		return failed(err)
	}
	o.addProject(p)
	b.changed(Change{Action: Created, Type: TypeProject, Scope: c.Scope, ID: p.ID, Content: Content{Name: p.Name}})
	return Result{Project: p}
}

func (c *DeleteProject) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	if p.IsBuiltIn() {
		return failed(projectBuiltIn.with(BuiltInProject))
	}
	o.removeProject(p)
	b.setSweeping(c.Scope, false)
	b.setFirstExpiry(c.Scope, p.firstExpiry, 0)
	b.state.keySweep.start()
	b.removeGrantsOnProject(o, ManagementURI(o.ID, "project", p.Name))
	b.changed(Change{Action: Deleted, Type: TypeProject, Scope: c.Scope, ID: p.ID, Content: Content{Name: p.Name}})
	return Result{}
}

// removeGrantsOnProject removes the admin permissions on a URI and below it.
func (b *batch) removeGrantsOnProject(o *organisationDraft, uri string) {
	if _, done := o.editBuiltIn().removeWithin(uri, maxRemovedAtOnce); !done {
		o.setDeletedProjectURIs(append(slices.Clip(o.deletedProjectURIs()), uri))
	}
}

// removeWithin removes up to limit grants on a URI and below it. It is done if there are no
// others.
func (d *projectDraft) removeWithin(uri string, limit int) (removed int, done bool) {
	found, _ := take(d.within(uri), limit)
	for _, a := range found {
		d.setItems(a.Principal, a.Pattern, nil)
	}
	return len(found), !d.isUsed(uri)
}

// removeGrantsOf removes all grants of a principal in the built-in project and returns how many
// there were. MaxBuiltInGrants limits them.
func (b *batch) removeGrantsOf(o *organisationDraft, principal string) int {
	d := o.editBuiltIn()
	patterns := slices.Collect(keysOf(d.builder.Held(principal)))
	for _, pattern := range patterns {
		d.setItems(principal, pattern, nil)
	}
	return len(patterns)
}
