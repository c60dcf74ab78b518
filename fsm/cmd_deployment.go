package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// UpdateDeployment creates, changes or deletes the record of a deployment. Like SetCursor, it reports no Change. In a transaction, the
// parts after it count as that deployment's.
type UpdateDeployment struct {
	Scope
	Name string `msgpack:"name"`
	// Dropped and then Added change its declarations.
	Dropped []Declaration `msgpack:"dropped,omitempty"`
	Added   []Declaration `msgpack:"added,omitempty"`
	// Version, unless it is nil, replaces the stored one, and makes the caller its author.
	Version *FilesVersion `msgpack:"version,omitempty"`
	// Deleted deletes the record with all declarations. What the deployment has written stays.
	Deleted bool `msgpack:"deleted,omitempty"`
}

// ErrDeploymentNotFound is the error for a name that no deployment of a project has.
func ErrDeploymentNotFound(name string) *Error {
	return base.DeploymentNotFound.With(base.Excerpt(name))
}

func (c *UpdateDeployment) apply(b *batch) Result {
	return b.atomically(base.LevelOfDeployments, c.run)
}

func (c *UpdateDeployment) run(b *batch) (Result, *Error) {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return Result{}, err
	}
	migrated, err := p.MigratedDeployments()
	if err != nil {
		return Result{}, err
	}
	p.MigrateDeployments(migrated)
	if c.Deleted {
		p.SetDeployment(c.Name, nil)
		return Result{}, nil
	}
	old := p.Deployment(c.Name)
	if old == nil && len(p.Deployments()) >= project.MaxDeployments {
		return Result{}, base.TooManyDeployments.With(project.MaxDeployments)
	}
	if err := c.requireSoleOwner(p); err != nil {
		return Result{}, err
	}
	next, err := project.ChangeDeployment(old, c.record(b, old), c.Dropped, c.Added)
	if err != nil {
		return Result{}, err
	}
	if err := b.checkQuotas(o, Usage{Bytes: project.BytesOfDeployment(next) - project.BytesOfDeployment(old)}); err != nil {
		return Result{}, err
	}
	p.SetDeployment(c.Name, next)
	b.deployer = deployer{c.Project, c.Name}
	return Result{}, nil
}

func (c *UpdateDeployment) requireSoleOwner(p *project.Draft) *Error {
	for _, declaration := range c.Added {
		if !declaration.IsExclusive() {
			continue
		}
		if owner := p.DeploymentWith(declaration); owner != nil && owner.Name != c.Name {
			return base.DeclaredByOther.With(owner.Name, describeDefinition(declaration))
		}
	}
	return nil
}

func (c *UpdateDeployment) record(b *batch, old *Deployment) DeploymentRecord {
	switch {
	case c.Version != nil:
		return DeploymentRecord{Name: c.Name, FilesVersion: *c.Version, Author: b.author(), DeployedAt: b.time, OnBehalfOf: b.onBehalfOf}
	case old != nil:
		return old.DeploymentRecord
	}
	return DeploymentRecord{Name: c.Name}
}

func (b *batch) author() string {
	switch {
	case b.person != nil:
		return b.person.Principal
	case b.caller != nil:
		return b.caller.Name
	}
	return ""
}
