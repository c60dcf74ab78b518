package changes

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/typecheck"
)

// previewMargin is how long before its deadline a preview stops, at most, to return what it has found.
const previewMargin = 500 * time.Millisecond

// effect says what the changes of a call would come to. It tells who has access, so it takes the admin permissions for that.
func (s *Service) effect(ctx context.Context, c *rpc.Call, t *transaction, page *paginationv1.PaginationRequest) (*changesv1.Effect, error) {
	mayList, err := t.mayPreview(c)
	if err != nil {
		return nil, err
	}
	list := rpc.Listing{Call: "effect", Organisation: c.Caller.Organisation.ID}
	limit, behind, err := list.Page(c.State, page, rpc.MaxLongPage)
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-min(previewMargin, time.Until(deadline)/3)))
		defer cancel()
	}
	c.ReleaseTurn() // with a turn of its own, this would wait for another
	told := &changesv1.Effect{More: t.more, Pagination: &paginationv1.PaginationResponse{}}
	s.summarize(ctx, c, t, told, page.GetCursor() == "")
	if _, isApply := c.Request.(*changesv1.ApplyRequest); isApply && page.GetCursor() == "" {
		told.TooLargeToUndo = s.tooLargeToUndo(ctx, c, t)
	}
	w := s.reader.Work(ctx, c)
	defer w.Done()
	told.Mapped = convert.OnlyTrue(t.dryRun.KeptBy() != nil)
	p := newEffectPage(c, mayList, told, limit, behind)
	t.addImpacts(w, c, p)
	if p.hasNext {
		told.Pagination.NextCursor = list.Cursor(c.State, p.last.String())
	}
	if w.Err() != nil {
		if told.TimedOut = errors.Is(ctx.Err(), context.DeadlineExceeded); !told.TimedOut && w.Granted < rpc.MaxSteps {
			return nil, w.Err()
		}
		told.More = true
	}
	return told, nil
}

// tooLargeToUndo returns nil if the history can keep the changes. It has its own budget, to leave the list of who loses access
// a whole one. The size covers records that a tenant's key may not read, so such a key gets only the verdict.
func (s *Service) tooLargeToUndo(ctx context.Context, c *rpc.Call, t *transaction) *changesv1.TooLargeToUndo {
	w := s.reader.Work(ctx, c)
	defer w.Done()
	var unfinished []fsm.Body
	if t.more {
		unfinished = t.commands()
	}
	bytes, groups := t.dryRun.UndoSize(unfinished, w.Budget)
	told, limit := &changesv1.TooLargeToUndo{Groups: groups}, c.State.HistoryLimits().Bytes
	if bytes > limit || w.Err() != nil {
		told.HistoryMaxBytes, told.Incomplete = &limit, bytes <= limit
		if c.MaySee("principal.list") && c.MaySee("principal.assignment.list", "principal") {
			told.HistoryBytes = &bytes
		}
	} else if len(groups) == 0 {
		return nil
	}
	return told
}

// addImpacts adds what the changes so far would come to: project by project, and there by principal. Those of moved resources come first,
// since the paths of their grants say least about who has access.
func (t *transaction) addImpacts(w *rpc.Work, c *rpc.Call, page *effectPage) {
	after, _ := t.dryRun.Next().Organisation(c.Caller.Organisation.ID)
	for _, before := range t.projects(c.Caller.Organisation) {
		now, ok := after.Project(before.Name)
		if !ok {
			continue
		}
		redaction := fsm.NewRedaction(func(uri string) bool {
			return c.Caller.ReadsGrantsOn(before, uri) && page.mayList(before, fsm.Difference{URI: uri})
		})
		view := func(p *fsm.Project) *fsm.Project {
			return c.Confine(p).KeepingAccess().WithRedaction(redaction).WithBudget(w.Budget)
		}
		moves := t.moves(before.ID)
		page.movedPaths = movedPathsOf(before, now, moves)
		before, now = view(before), view(now)
		for moved := range fsm.MovedEffects(before, now, moves, t.more) {
			page.add(before, moved)
		}
		if page.add(before, fsm.EffectOf(before, now, t.dryRun.Changes()).WithExpiries()); redaction.Applied {
			page.More, page.Redacted = true, new(true)
		}
		if restrictsRequestParents(now, t.dryRun.Changes()) {
			page.More, page.DependsOnParents = true, new(true)
		}
	}
}

// restrictsRequestParents reports whether some changes place or lift a restriction between a row and a parent that only requests name. No
// stored link leads to the grants on that parent, so the preview cannot find their holders.
func restrictsRequestParents(p *fsm.Project, changes []fsm.Change) bool {
	if p.Schema() == nil {
		return false
	}
	for i := range changes {
		c := &changes[i]
		isRestriction := c.Type == fsm.TypeResource || c.Type == fsm.TypeResourceStop
		if isRestriction && c.Project == p.ID && typecheck.HasParentsOutside(p.Schema(), c.Grant.URI) {
			return true
		}
	}
	return false
}

// projects returns those in which something changes or moves, by name.
func (t *transaction) projects(o *fsm.Organisation) (all []*fsm.Project) {
	ids := map[fsm.ID]bool{}
	for _, change := range t.dryRun.Changes() {
		ids[change.Project] = true
	}
	for _, move := range t.implied {
		ids[move.Project] = true
	}
	for _, p := range t.parts {
		if move, ok := p.command.Body.(*fsm.MoveResource); ok {
			ids[move.Project] = true
		}
	}
	for id := range ids {
		if p, ok := o.ProjectByID(id); ok {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b *fsm.Project) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// moves returns the moves in a project, in order. One without grants changes no record, but it changes what the resource inherits.
func (t *transaction) moves(project fsm.ID) (all []*fsm.MoveResource) {
	if len(t.implied) > 0 && t.implied[0].Project == project {
		return t.implied
	}
	for _, p := range t.parts {
		if move, ok := p.command.Body.(*fsm.MoveResource); ok && move.Project == project {
			all = append(all, move)
		}
	}
	return all
}
