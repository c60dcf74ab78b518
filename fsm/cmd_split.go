package fsm

import (
	"cmp"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
)

// maxSplitWork bounds one step of a split to 1,000 roles or 2,000 grants that get the permission, or 66,000 records that do not. It is
// part of LevelOfSplits, so it never changes. The server asks for less.
const maxSplitWork = 200_000

// SplitPermission takes one step towards a new permission that is in every role, grant and stop that has another one, with the same
// requirements and flags. Repeat it while Result.More is set. Only the last step creates the permission, and only it is in the history.
type SplitPermission struct {
	Scope
	ID          ID     `msgpack:"id"` // only that of the first step counts
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"` // only that of the last step counts
	Like        ID     `msgpack:"like"`
	Limit       int    `msgpack:"limit,omitempty"` // of the step's work; 0 for the most
	// Continues says that the split has begun, so that the step fails if it was cancelled.
	Continues bool `msgpack:"continues,omitempty"`
}

func (c *SplitPermission) apply(b *batch) Result {
	return b.atomically(base.LevelOfSplits, func(b *batch) (Result, *Error) {
		o, p, err := c.begin(b)
		if err != nil {
			return Result{}, err
		}
		before := o.Usage()
		progress, permission, err := c.step(b, o, p, min(max(cmp.Or(c.Limit, maxSplitWork), 1), maxSplitWork))
		result := Result{Permission: permission, Split: &progress.Counts, More: permission == nil}
		if permission != nil {
			result.Requirements = p.Requirements(permission)
		}
		return result, base.FirstOf(err, checkGrowth(o, before, project.SubtractUsage(o.Usage(), before)))
	})
}

// begin validates the command, and starts the split unless it is the project's unfinished one.
func (c *SplitPermission) begin(b *batch) (*project.OrganisationDraft, *project.Draft, *Error) {
	o, p, err := b.editableProject(c.Scope)
	if err := base.FirstOf(err, ValidatePermissionName(c.Name), ValidateDescription(c.Description)); err != nil {
		return nil, nil, err
	}
	like, hasOld := p.PermissionTable().ByID(c.Like)
	_, exists := p.PermissionTable().Named(c.Name)
	switch unfinished := p.UnfinishedSplit(); {
	case !hasOld:
		err = base.PermissionNotFound.With(c.Like)
	case exists:
		err = base.PermissionExists.With(c.Name)
	case c.Continues && (unfinished == nil || unfinished.Name != c.Name || unfinished.Like != like):
		err = base.SplitCancelled.With(c.Name)
	case unfinished == nil:
		err = p.BeginSplit(c.ID, c.Name, like)
	case unfinished.Name != c.Name || unfinished.Like != like:
		err = base.SplitUnfinished.With(unfinished.Name, unfinished.Like.Name)
	}
	return o, p, err
}

// step advances the split, and returns the permission if that has finished it.
func (c *SplitPermission) step(b *batch, o *project.OrganisationDraft, p *project.Draft, limit int) (SplitProgress, *Permission, *Error) {
	like := p.UnfinishedSplit().Like
	permission := &Permission{Name: c.Name, Description: c.Description, Reserved: like.Reserved}
	if err := b.markSensitive(p, permission, &like.Sensitive); err != nil { // in every step, so that it fails early
		return SplitProgress{}, nil, err
	}
	if err := base.FirstOf(b.mayRebindPermission(p, like.Name), b.mayRebindPermission(p, c.Name)); err != nil { // likewise
		return SplitProgress{}, nil, err
	}
	if err := mayRebindDeclared(p, permissionDeclaration(like.Name), permissionDeclaration(c.Name)); err != nil {
		return SplitProgress{}, nil, err
	}
	redirect := mapped.Redirect{Kind: mapped.PermissionSplit, To: c.Name, Target: p.UnfinishedSplit().ID}
	redirected, err := b.planPermissionRedirect(o, p, like, redirect)
	if err := base.FirstOf(err, b.requireNoRedirects(redirected)); err != nil {
		return SplitProgress{}, nil, err
	}
	progress, isDone, err := p.AdvanceSplit(limit)
	if err != nil || !isDone {
		return progress, nil, err
	}
	if err := p.EndSplit(permission); err != nil {
		return progress, nil, err
	}
	change, err := p.ChangeRequirements(permission, nil, p.Requirements(like))
	if err != nil {
		return progress, nil, err
	}
	p.PutPermission(permission)
	p.SetRequirements(change)
	redirected.store()
	b.renamePlacers(p, like, permission.Name, true)
	b.permissionChanged(c.Scope, p, nil, permission)
	b.givesAgain(permission.Sensitive) // like an undeletion, it is in roles and grants that no change names
	b.changes[len(b.changes)-1].Like = like.ID.String() + " " + like.Name
	return progress, permission, nil
}

// A SplitPreview is the dry run of a split, up to some record.
type SplitPreview struct {
	SplitProgress
	Growth int64 // in bytes
	IsDone bool
}

// PreviewSplit continues the dry run of a split for some steps. It fails where the split would.
func (s *State) PreviewSplit(c *SplitPermission, from SplitPreview, budget *Budget) (SplitPreview, error) {
	const steps = 25 // with a pause for other reads after each
	if err := s.requireLevel(base.LevelOfSplits); err != nil {
		return from, err
	}
	b := newBatch(s)
	b.byCluster, b.isDryRun = true, true
	o, p, err := c.begin(b)
	if err != nil {
		return from, err
	}
	p.SeekSplit(from.SplitProgress)
	before, next := o.Usage(), from
	for i := 0; i < steps && err == nil && !next.IsDone && budget.Spend(maxSplitWork/5); i++ {
		var permission *Permission
		next.SplitProgress, permission, err = c.step(b, o, p, maxSplitWork/5)
		next.IsDone = permission != nil
	}
	next.Growth += o.Usage().Bytes - before.Bytes
	return next, cmp.Or(budget.Err(), base.OrNil(base.FirstOf(err, checkGrowth(o, before, Usage{Bytes: next.Growth}))))
}

// requireNotSplitting fails if the unfinished split has this name for its new permission.
func requireNotSplitting(p *project.Draft, name string) *Error {
	if s := p.UnfinishedSplit(); s != nil && s.Name == name {
		return base.SplitUnfinished.With(s.Name, s.Like.Name)
	}
	return nil
}

// UnsplitPermission is DeletePermission for the undo of a split, and so also works if stops name the permission. It cannot be undeleted
// then, since stops do not keep deleted permissions.
type UnsplitPermission struct {
	Scope
	ID ID `msgpack:"id"`
}

func (c *UnsplitPermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfSplits)); err != nil {
		return failed(err)
	}
	permission, ok := p.PermissionTable().ByID(c.ID)
	dropsStops := ok && p.StopsNaming(permission) > 0
	if dropsStops {
		if err := base.FirstOf(b.mayChangeStop(o, p, "/", true, true), b.mayEditAll(o, p, p.RestrictionsNaming(permission), removing)); err != nil {
			return failed(err)
		}
	}
	return b.deletePermission(c.Scope, c.ID, dropsStops)
}
