package fsm

import "github.com/remit-io/remit/fsm/internal/eval"

// An organisationDraft is a private copy of an organisation, which commands change until finish publishes it.
type organisationDraft struct {
	Organisation
	projectDrafts   map[ID]*projectDraft
	hasNewProviders bool // which its projects do not have yet
}

// editOrganisation returns a draft of an organisation.
func editOrganisation(o *Organisation) *organisationDraft {
	draft := &organisationDraft{Organisation: *o, projectDrafts: map[ID]*projectDraft{}}
	draft.projects = draft.projects.copy()
	return draft
}

// newOrganisation returns the draft of an organisation that has only the built-in project.
func newOrganisation(id, builtIn ID, name string, created int64, level uint32) *organisationDraft {
	o := editOrganisation(&Organisation{ID: id, Name: name, Created: created, Updated: created, usage: emptyOrganisation, estimate: estimateAt(level)})
	o.addProject(newBuiltInProject(builtIn, created))
	return o
}

// edit returns the draft of one of the organisation's projects.
func (o *organisationDraft) edit(p *Project) *projectDraft {
	d, ok := o.projectDrafts[p.ID]
	if !ok {
		d = &projectDraft{own: *p, builder: p.grants.Build(), before: p.usage(o.estimate), estimate: o.estimate, firstExpiry: p.expiries.first()}
		d.Project = &d.own
		if d.providers = nil; !p.IsBuiltIn() {
			d.permissions, d.roles, d.roleIndexes = p.permissions.copy(), p.roles.copy(), p.roleIndexes.copy()
		}
		o.projectDrafts[p.ID] = d
	}
	return d
}

// editBuiltIn returns the draft of the built-in project.
func (o *organisationDraft) editBuiltIn() *projectDraft {
	return o.edit(must(o.Project(BuiltInProject)))
}

// finish returns the organisation with all changes, and passes each changed project to a function, with its previous earliest expiry.
// The draft must not be changed afterwards.
func (o *organisationDraft) finish(changed func(p *Project, firstExpiry int64)) *Organisation {
	usage := o.Usage()
	o.shareProviders()
	for _, d := range o.projectDrafts {
		d.grants, d.linkAdder = d.builder.Index(), eval.LinkAdder{}
		d.toEveryone = d.grants.Has(Everyone)
		p := d.own
		p.providers = o.providers.shared()
		o.projects.tree.Set(p.Name, &p)
		changed(&p, d.firstExpiry)
	}
	organisation := o.Organisation
	organisation.usage = usage
	return &organisation
}

// summary returns the organisation as it is now, without its projects.
func (o *organisationDraft) summary() *Organisation {
	return &Organisation{ID: o.ID, Name: o.Name, Created: o.Created, Updated: o.Updated, usage: o.Usage(), quotas: o.quotas, rateLimits: o.rateLimits}
}

// add adds a project to an organisation that is not published yet.
func (o *Organisation) add(p *Project) {
	p.providers = o.providers.shared()
	o.projects.tree.Set(p.Name, p)
	o.names.tree.Set(p.ID.mapKey(), p.Name)
	o.usage = o.usage.plus(p.usage(o.estimate))
}

// addProject adds a new project.
func (o *organisationDraft) addProject(p *Project) {
	o.names = o.names.copy()
	o.add(p)
}

// growthByProject returns what a new project adds to the usage.
func (o *organisationDraft) growthByProject(p *Project) Usage { return p.usage(o.estimate) }

// removeProject removes a project with everything in it.
func (o *organisationDraft) removeProject(p *projectDraft) {
	delete(o.projectDrafts, p.ID)
	o.usage = o.usage.minus(p.before)
	o.projects.tree.Delete(p.Name)
	o.names = o.names.copy()
	o.names.tree.Delete(p.ID.mapKey())
}

// deletedProjectURIs returns the admin URIs of the deleted projects that still have grants, the oldest first.
func (o *organisationDraft) deletedProjectURIs() []string { return o.deletedProjects }

// setDeletedProjectURIs replaces them. Published versions share the old slice.
func (o *organisationDraft) setDeletedProjectURIs(uris []string) { o.deletedProjects = uris }

// ownerCount returns how many valid API keys own the organisation permanently.
func (o *organisationDraft) ownerCount() int { return o.owners }

// countOwners adds to that number.
func (o *organisationDraft) countOwners(delta int) { o.owners += delta }

// setQuotas replaces the organisation's own quotas.
func (o *organisationDraft) setQuotas(q Quotas) { o.quotas = q }

// setRateLimits replaces the organisation's own rate limits.
func (o *organisationDraft) setRateLimits(l RateLimits) { o.rateLimits = l }

// recounted returns the organisation with its usage converted to the estimate of a level. Projects keep running totals for every
// estimate, so this reads none of their content.
func recounted(o Organisation, level uint32) *Organisation {
	e := estimateAt(level)
	for p := range o.Projects("") {
		o.usage = o.usage.plus(p.usage(e)).minus(p.usage(o.estimate))
	}
	o.estimate = e
	return &o
}
