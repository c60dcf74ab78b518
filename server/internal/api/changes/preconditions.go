package changes

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// readGrant is the method whose admin permissions a condition about a grant takes: it tells what somebody has.
const readGrant = permissionsv1.PermissionsService_GetUserPermissionsAndRolesOnResource_FullMethodName

// readOf returns the request that would ask for what a condition tells.
func readOf(project string, condition *changesv1.Condition) proto.Message {
	g := cmp.Or(condition.GetGrantExists(), condition.GetGrantMissing())
	return &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
		ProjectName: cmp.Or(g.GetProjectName(), project), UserId: g.GetPrincipalId(), ResourceUri: g.GetResourceUri(),
	}
}

// require returns how a condition is made a part of the changes.
func (s *Service) require(t *transaction, condition *changesv1.Condition) func(context.Context, proto.Message) (proto.Message, error) {
	return func(ctx context.Context, _ proto.Message) (proto.Message, error) {
		c := rpc.CallOf(ctx)
		required, err := requirement(c, t, condition)
		if err != nil {
			return nil, err
		}
		_, _, err = s.Write(ctx, c, required)
		return nil, err
	}
}

// sinceCondition is a condition that nothing relevant was written after a state.
type sinceCondition struct {
	fsm.Since
	ofEffect bool // what the effect of the changes depends on counts too
}

// sinceOf returns the revision token of a condition, or nothing if it is about a grant.
func sinceOf(condition *changesv1.Condition) string {
	return cmp.Or(condition.GetUnchangedSince(), condition.GetEffectUnchangedSince())
}

func requirement(c *rpc.Call, t *transaction, condition *changesv1.Condition) (*fsm.Require, error) {
	if text := sinceOf(condition); text != "" {
		token, err := rpc.ParseToken(text, c.State)
		if err != nil {
			return nil, err
		}
		if token.Epoch == c.State.Epoch && token.Revision > c.State.Revision {
			return nil, problem.TokenAhead.With(text, c.State.Revision)
		}
		own, err := c.Project(c.Caller.Project())
		if err != nil {
			return nil, err
		}
		// The log only looks at what comes after the state in which the changes are authorized.
		t.since = append(t.since, sinceCondition{fsm.Since{Epoch: token.Epoch, Revision: token.Revision}, condition.GetEffectUnchangedSince() != ""})
		return &fsm.Require{Scope: own.Scope(), Unchanged: &fsm.Since{Epoch: t.dryRun.Before.Epoch, Revision: t.dryRun.Before.Revision}}, nil
	}
	g := cmp.Or(condition.GetGrantExists(), condition.GetGrantMissing())
	if g == nil {
		return nil, problem.ConditionEmpty.With()
	}
	v, err := c.Project(c.Request.(*permissionsv1.GetUserPermissionsAndRolesOnResourceRequest).ProjectName)
	if err != nil {
		return nil, err
	}
	permissions, roles, err := v.IDs(g.Permissions, g.Roles)
	return &fsm.Require{
		Scope: v.Scope(), Principal: g.PrincipalId, URI: g.ResourceUri, Permissions: permissions, Roles: roles, Missing: condition.GetGrantMissing() != nil,
	}, err
}

// requireUnchanged fails if something has changed that matters to the changes, since the states that conditions name.
func (s *Service) requireUnchanged(ctx context.Context, c *rpc.Call, t *transaction) error {
	if len(t.since) == 0 {
		return nil
	}
	c.ReleaseTurn() // with a turn of its own, this would wait for another
	w := s.reader.Work(ctx, c)
	defer w.Done()
	dryRun := *t.dryRun
	dryRun.Before = dryRun.Before.IgnoringOtherTenants(c.Caller)
	for _, before := range t.since {
		var err error
		if before.ofEffect {
			err = dryRun.EffectUnchanged(before.Since, t.commands(), w.Budget)
		} else {
			err = dryRun.Before.Unchanged(before.Since, t.dryRun.Changes(), w.Budget)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// commands returns what the parts write.
func (t *transaction) commands() []fsm.Body {
	return convert.All(t.parts, func(p *part) fsm.Body { return p.command.Body })
}
