package changes

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// readOf returns the call that would ask for what a condition tells. The condition takes its admin permissions.
func readOf(project string, condition *changesv1.Condition) (method string, request proto.Message) {
	if a := condition.GetAccessUnchanged(); a != nil {
		return accessv1.AccessService_ListHolders_FullMethodName, &accessv1.ListHoldersRequest{
			ProjectName: project, ResourceUri: a.ResourceUri, IncludeBelow: a.IncludeBelow, Parents: a.Parents, ExpandGroups: true, Stored: true,
		}
	}
	g := cmp.Or(condition.GetGrantExists(), condition.GetGrantMissing())
	return permissionsv1.PermissionsService_GetUserPermissionsAndRolesOnResource_FullMethodName, &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
		ProjectName: cmp.Or(g.GetProjectName(), project), UserId: g.GetPrincipalId(), ResourceUri: g.GetResourceUri(),
	}
}

// require returns how a condition is made a part of the changes.
func (s *Service) require(whole *rpc.Call, t *transaction, condition *changesv1.Condition) func(context.Context, proto.Message) (proto.Message, error) {
	return func(ctx context.Context, _ proto.Message) (proto.Message, error) {
		c := rpc.CallOf(ctx)
		if t.isApplied { // the condition has held, and has no result
			return nil, nil
		}
		var required *fsm.Require
		var err error
		if access := condition.GetAccessUnchanged(); access != nil {
			required, err = s.accessRequirement(ctx, whole, c.Request.(*accessv1.ListHoldersRequest).ProjectName, access)
		} else {
			required, err = requirement(c, t, condition)
		}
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

// sinceOf returns the revision token of a condition on what the changes touch, or nothing for any other.
func sinceOf(condition *changesv1.Condition) string {
	return cmp.Or(condition.GetUnchangedSince(), condition.GetEffectUnchangedSince())
}

func requirement(c *rpc.Call, t *transaction, condition *changesv1.Condition) (*fsm.Require, error) {
	if text := sinceOf(condition); text != "" {
		since, err := rpc.ParseSince(text, c.State)
		if err != nil {
			return nil, err
		}
		own, err := c.Project(c.Caller.Project())
		if err != nil {
			return nil, err
		}
		// The log only looks at what comes after the state in which the changes are authorized.
		before := t.dryRun.Before
		ofEffect := condition.GetEffectUnchangedSince() != ""
		t.since = append(t.since, sinceCondition{since, ofEffect})
		return &fsm.Require{
			Scope: own.Scope(), Unchanged: &fsm.Since{Epoch: before.Epoch, Revision: before.Revision},
			EditsIgnoreGrants: !ofEffect && before.RequireConditionalWrites() == nil,
		}, nil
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

// accessRequirement fails if the access to a resource has changed up to the state of the dry run. It returns the command that covers the rest.
// It takes the call of the whole transaction, because the caller has not seen the state after the preceding changes.
func (s *Service) accessRequirement(ctx context.Context, c *rpc.Call, project string, condition *changesv1.AccessCondition) (*fsm.Require, error) {
	before := c.State
	if err := before.RequireConditionalWrites(); err != nil {
		return nil, err
	}
	since, err := rpc.ParseSince(condition.Since, before)
	if err != nil {
		return nil, err
	}
	uri, err := index.ParseURI(condition.ResourceUri)
	if err != nil {
		return nil, err
	}
	parents, err := convert.RequestLinks(condition.Parents, uri)
	if err != nil {
		return nil, err
	}
	v, err := c.Project(project)
	if err != nil {
		return nil, err
	}
	c.ReleaseTurn() // with a turn of its own, this would wait for another
	w := s.reader.Work(ctx, c)
	defer w.Done()
	sources := fsm.AccessSourcesOf(v.Project.WithBudget(w.Budget), uri, condition.IncludeBelow, parents)
	if err := w.Err(); err != nil {
		return nil, err
	}
	if err := before.IgnoringOtherTenants(c.Caller).AccessUnchanged(since, v.Scope(), sources, w.Budget); err != nil {
		return nil, err
	}
	return &fsm.Require{Scope: v.Scope(), Unchanged: &fsm.Since{Epoch: before.Epoch, Revision: before.Revision}, Access: sources}, nil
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
