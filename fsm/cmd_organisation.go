package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

func (c *Init) apply(b *batch) Result {
	if b.state.Cluster != (ID{}) {
		return failed(base.ClusterExists.With())
	}
	if c.Cluster == (ID{}) {
		return failed(base.ClusterIDNotNamed.With())
	}
	if c.RateLimits != nil {
		if err := project.ValidateRateLimits(*c.RateLimits); err != nil {
			return failed(err)
		}
	}
	b.changed(Change{Action: Created, Type: TypeCluster, ID: c.Cluster})
	result := c.CreateOrganisation.apply(b)
	if result.Err == nil {
		b.state.Cluster, b.state.Epoch, b.state.Secret = c.Cluster, c.Epoch, c.Secret
		b.setLevel(max(c.Level, 1))
		b.state.operators = []ID{c.Key}
		if b.state.Level >= base.LevelOfHistory {
			b.beginHistory(0)
		}
		if b.state.Level >= base.LevelOfRateLimits && c.RateLimits != nil {
			b.state.rateLimits = *c.RateLimits
		}
	}
	return result
}

func (c *CreateOrganisation) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), ValidateOrganisationName(c.Name, b.state.Level), ValidateProjectName(c.ProjectName)); err != nil {
		return failed(err)
	}
	if c.BuiltIn == c.Project {
		return failed(base.ProjectIDsEqual.With(c.Project))
	}
	if _, err := b.organisationDraft(c.Organisation); err == nil {
		return failed(base.OrganisationIDTaken.With(c.Organisation))
	}
	o := project.NewOrganisation(c.Organisation, c.BuiltIn, c.Name, b.time, b.state.Level)
	o.AddProject(&Project{ID: c.Project, Name: c.ProjectName, Created: b.time})
	b.drafts[o.ID] = o
	b.changed(Change{Action: Created, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.Content()})
	b.changed(Change{Action: Created, Type: TypeProject, Scope: Scope{Organisation: o.ID, Project: c.Project}, ID: c.Project, Content: Content{Name: c.ProjectName}})
	key := &Key{ID: c.Key, Name: c.KeyName, Hash: c.KeyHash}
	if err := b.addKey(o, o.EditBuiltIn(), key, Usage{}); err != nil {
		delete(b.drafts, o.ID)
		return failed(err)
	}
	b.grantBuiltIn(o, KeyPrincipal(key.ID), ManagementURI(o.ID), []number{project.NumberOf(project.Management.Owner)})
	return Result{Organisation: o.Summary(), Key: key}
}

func (c *UpdateOrganisation) apply(b *batch) Result {
	o, err := b.organisationDraft(c.Organisation)
	if err := base.FirstOf(err, ValidateOrganisationName(c.Name, b.state.Level)); err != nil {
		return failed(err)
	}
	return b.updateOrganisation(o, c.Name, o.OwnQuotas())
}

func (b *batch) updateOrganisation(o *project.OrganisationDraft, name string, quotas Quotas) Result {
	before, updated := o.Content(), o.Updated
	o.Name, o.Updated = name, b.time
	o.SetQuotas(quotas)
	if o.Content() != before || o.Updated != updated {
		b.changed(Change{Action: Updated, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.Content(), Before: before})
	}
	return Result{Organisation: o.Summary()}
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
			return failed(base.HasOperatorKey.With(c.Organisation, key.Name, key.ID))
		}
	}
	for p := range o.Projects("") {
		b.setFirstExpiry(Scope{Organisation: o.ID, Project: p.ID}, project.ViewOf(p).Expiries().First(), 0)
	}
	for _, p := range project.ProvidersOf(&o.Organisation) {
		b.state.reindex(p, nil)
	}
	delete(b.drafts, c.Organisation)
	if o, ok := b.organisations().Delete(base.MapKey(c.Organisation)); ok { // it may be new in this batch
		b.state.bytes -= o.Usage().Bytes
	}
	for _, scope := range slices.Collect(b.state.sweepingIn(c.Organisation)) {
		b.setSweeping(scope, false)
	}
	b.state.keySweep.start()
	b.changed(Change{Action: Deleted, Type: TypeOrganisation, Scope: Scope{Organisation: o.ID}, ID: o.ID, Content: o.Content()})
	return Result{}
}

func (c *CreateProject) apply(b *batch) Result {
	o, err := b.organisationDraft(c.Organisation)
	if err := base.FirstOf(err, ValidateProjectName(c.Name)); err != nil {
		return failed(err)
	}
	if _, ok := o.Project(c.Name); ok {
		return failed(base.ProjectExists.With(c.Name))
	}
	if _, ok := o.ProjectByID(c.Project); ok {
		return failed(base.ProjectIDTaken.With(c.Project))
	}
	// The new project would inherit the grants on the deleted one.
	if slices.Contains(o.DeletedProjectURIs(), ManagementURI(o.ID, "project", c.Name)) {
		return failed(base.ProjectBeingDeleted.With(c.Name))
	}
	p := &Project{ID: c.Project, Name: c.Name, Created: b.time}
	if err := b.checkQuotas(o, o.GrowthByProject(p)); err != nil {
		return failed(err)
	}
	o.AddProject(p)
	b.changed(Change{Action: Created, Type: TypeProject, Scope: c.Scope, ID: p.ID, Content: Content{Name: p.Name}})
	return Result{Project: p}
}

func (c *DeleteProject) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	if p.IsBuiltIn() {
		return failed(base.ProjectBuiltIn.With(BuiltInProject))
	}
	o.RemoveProject(p)
	b.setSweeping(c.Scope, false)
	b.setFirstExpiry(c.Scope, p.FirstExpiry, 0)
	b.state.keySweep.start()
	b.removeGrantsOnProject(o, ManagementURI(o.ID, "project", p.Name))
	b.changed(Change{Action: Deleted, Type: TypeProject, Scope: c.Scope, ID: p.ID, Content: Content{Name: p.Name}})
	return Result{}
}

// removeGrantsOnProject removes the admin permissions on a URI and below it.
func (b *batch) removeGrantsOnProject(o *project.OrganisationDraft, uri string) {
	if _, done := o.EditBuiltIn().RemoveWithin(uri, base.MaxRemovedAtOnce); !done {
		o.SetDeletedProjectURIs(append(slices.Clip(o.DeletedProjectURIs()), uri))
	}
}

// removeGrantsOf removes all grants of a principal in the built-in project and returns how many
// there were. MaxBuiltInGrants limits them.
func (b *batch) removeGrantsOf(o *project.OrganisationDraft, principal string) int {
	d := o.EditBuiltIn()
	patterns := slices.Collect(base.KeysOf(d.Builder.Held(principal)))
	for _, pattern := range patterns {
		d.SetItems(principal, pattern, nil)
	}
	return len(patterns)
}
