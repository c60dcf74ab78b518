package changes

import (
	"context"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

const (
	// maxRoleBytes limits the role differences of a response, whose conditions can be long.
	maxRoleBytes = 256 << 10
	// roleRightSteps is the cost of finding out whether the caller may read one role.
	roleRightSteps = 32
)

// summarize sets the parts of an effect that need no grants. They come first and have their own budget, so a preview that is too large or
// times out still has them.
func (s *Service) summarize(ctx context.Context, c *rpc.Call, t *transaction, told *changesv1.Effect, isFirstPage bool) {
	w := s.reader.Work(ctx, c)
	defer w.Done()
	after, _ := t.dryRun.Next().Organisation(c.Caller.Organisation.ID)
	projects := t.projects(c.Caller.Organisation)
	// The records say nothing of what a moved resource inherits, nor of what further calls will change.
	_, isApply := c.Request.(*changesv1.ApplyRequest)
	isKnown := !t.more || isApply && !slices.ContainsFunc(t.commands(), doesMoreThanRemove)
	if isKnown && !slices.ContainsFunc(projects, func(p *fsm.Project) bool { return len(t.moves(p.ID)) > 0 }) {
		d := fsm.DirectionOf(c.Caller.Organisation, after, t.dryRun.Changes(), w.Budget)
		told.OnlyAdds, told.OnlyRemoves = convert.OnlyTrue(!d.MayRemove && !t.more), convert.OnlyTrue(!d.MayAdd)
	}
	if !isFirstPage {
		return
	}
	bytes := 0
	for _, before := range projects {
		now, ok := after.Project(before.Name)
		if !ok {
			continue
		}
		all, isComplete := fsm.RoleDifferences(before.WithBudget(w.Budget), now.WithBudget(w.Budget), t.dryRun.Changes(), visibleRoles(w, c, before))
		for _, d := range all {
			if bytes > maxRoleBytes || !c.MaySee("permission.get", "permission", d.Permission.Name) {
				isComplete = false
				continue
			}
			m := roleDifferenceMessage(before.Name, d)
			told.RoleDifferences, bytes = append(told.RoleDifferences, m), bytes+proto.Size(m)
		}
		if !isComplete {
			told.MoreRoles = new(true)
		}
	}
}

// doesMoreThanRemove is false for the commands that can only take access away, however often they are repeated.
func doesMoreThanRemove(command fsm.Body) bool {
	switch c := command.(type) {
	case *fsm.RemovePrincipal, *fsm.RemovePrincipalFrom, *fsm.RevokeAll:
		return false
	case *fsm.RemoveResource:
		return c.RemoveStops
	}
	return true
}

// visibleRoles returns which roles the caller may read. Even a count of the others would tell a tenant about its neighbours.
func visibleRoles(w *rpc.Work, c *rpc.Call, p *fsm.Project) func(*fsm.Role) bool {
	readsUnscoped, readsScoped := c.MaySee("role.get", "role"), c.Caller.HoldsWithin(p, "role.get", "/")
	return func(r *fsm.Role) bool {
		isScoped := p.ScopeOf(r.Name) != ""
		return isScoped && readsScoped || !isScoped && readsUnscoped || w.Spend(roleRightSteps) && c.Caller.ReadsRole(p, r)
	}
}

func roleDifferenceMessage(project string, d fsm.RoleDifference) *changesv1.RoleDifference {
	m := &changesv1.RoleDifference{
		Count: int64(d.Count), Scoped: d.AreScoped, Permission: d.Permission.Name, Gained: d.Gained, ProjectName: project,
		Conditions: convert.TextsOf(d.Conditions), OtherConditions: convert.TextsOf(d.Otherwise),
	}
	if d.Role != nil {
		m.Role = d.Role.Name
	}
	return m
}
