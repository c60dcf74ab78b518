package access

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// splitWork keeps a step to a few milliseconds, so that other writes wait well under 100 ms even during a garbage collection. A step
// changes 200 roles or 400 grants, or inspects 13,000 records.
const splitWork = 40_000

// shareOfSplit lets a split of thousands of steps go on at the default rate limit. A dry run takes many steps in one call.
func shareOfSplit(request any) float64 {
	if request.(*accessv1.SplitPermissionRequest).DryRun {
		return 1
	}
	return 0.1
}

// SplitPermission takes one step towards a new permission that is wherever an existing one is, or previews some steps.
func (s *Service) SplitPermission(ctx context.Context, req *accessv1.SplitPermissionRequest) (*accessv1.SplitPermissionResponse, error) {
	c, v := rpc.InProject(ctx)
	like, err := v.FindPermission(req.Permission)
	continues := req.Cursor != "" && !req.DryRun
	if continues { // the cursor is the old permission's ID, so a rename does no harm
		switch same, exists := v.Project.Permission(req.Cursor); {
		case err == nil && same != like:
			return nil, problem.CursorWrong.With(req.Cursor)
		case exists:
			like, err = same, nil
		}
	}
	if err := cmp.Or(requirePermission(req.Permission), err); err != nil {
		return nil, err
	}
	if resp := s.finishedSplit(ctx, c, v, like, req.NewName); resp != nil {
		c.Idle = !req.DryRun
		return resp, nil
	}
	body := &fsm.SplitPermission{
		Scope: v.Scope(), ID: c.Origin.Seed.ID("permission"), Name: req.NewName, Description: req.Description, Like: like.ID, Limit: splitWork,
		Continues: continues,
	}
	if req.DryRun {
		return s.previewSplit(ctx, c, v, like, body, req.Cursor)
	}
	result, token, err := s.Write(ctx, c, body)
	if reason.Of(rpc.StatusOf(err)) == "PERMISSION_EXISTS" {
		if _, existed := v.Project.Permission(req.NewName); !existed { // another caller may have finished the same split
			return nil, &rpc.AttemptError{NotApplied: true, Cause: err}
		}
	}
	if err != nil {
		return nil, err
	}
	resp := &accessv1.SplitPermissionResponse{More: result.More, Counts: splitCounts(*result.Split), Token: token}
	if result.More {
		resp.NextCursor = like.ID.String()
	} else {
		written, _ := tokens.Parse(token)
		resp.Permission, resp.Revision, resp.Warnings = v.PermissionMessage(result.Permission), written.Revision, s.warnOfSplit(ctx, c, v, like, req.NewName)
		resp.Permission.Requirements = convert.RequirementMessages(result.Requirements)
	}
	return resp, nil
}

// replaySplitPermission has the caller go on. If the split is finished, its next call says so.
func replaySplitPermission(_ *rpc.Call, req *accessv1.SplitPermissionRequest, _ fsm.ID, token string) (*accessv1.SplitPermissionResponse, error) {
	return &accessv1.SplitPermissionResponse{More: true, NextCursor: cmp.Or(req.Cursor, req.Permission), Token: token}, nil
}

// finishedSplit returns the response for a permission that the history shows to be split from the other one, and otherwise nil.
func (s *Service) finishedSplit(ctx context.Context, c *rpc.Call, v convert.View, like *fsm.Permission, name string) *accessv1.SplitPermissionResponse {
	permission, exists := v.Project.Permission(name)
	if !exists || permission.Name != name {
		return nil
	}
	w := s.Work(ctx, c)
	defer w.Done()
	for stored := range v.State.SearchBefore(fsm.NewHistoryQuery(c.Caller.Organisation.ID).Record(permission.ID), fsm.Epoch{}, 0, 0, w.Budget) {
		if !w.Spend(rpc.ReadEntrySteps) || stored.Header().Call != fsm.KindSplitPermission {
			continue
		}
		e := stored.Whole().Read()
		if from, _, _ := fsm.SplitFrom(&e.Changes[0].Content); e.Changes[0].ID == permission.ID && from == like.ID {
			return &accessv1.SplitPermissionResponse{Permission: v.PermissionMessage(permission), Revision: e.Revision, Token: s.TokenOf(v.State)}
		}
	}
	return nil
}

// previewSplit continues a dry run. Its cursor has the counts so far.
func (s *Service) previewSplit(
	ctx context.Context, c *rpc.Call, v convert.View, like *fsm.Permission, body *fsm.SplitPermission, cursor string,
) (*accessv1.SplitPermissionResponse, error) {
	list := rpc.ListingOf(v, "split", like.ID.String())
	place, err := list.ParseCursor(v.State, cursor)
	var preview fsm.SplitPreview
	if err == nil && place != "" {
		err = json.Unmarshal([]byte(place), &preview)
	}
	if err != nil {
		return nil, err
	}
	w := s.Work(ctx, c)
	preview, err = v.State.PreviewSplit(body, preview, w.Budget)
	if w.Done(); err != nil {
		return nil, err
	}
	resp := &accessv1.SplitPermissionResponse{More: !preview.IsDone, Counts: splitCounts(preview.Counts), Token: s.TokenOf(v.State)}
	if preview.IsDone {
		resp.Warnings = s.warnOfSplit(ctx, c, v, like, body.Name)
		return resp, nil
	}
	next, err := json.Marshal(preview)
	resp.NextCursor = list.Cursor(v.State, string(next))
	return resp, err
}

func splitCounts(c fsm.SplitCounts) *accessv1.SplitCounts {
	return &accessv1.SplitCounts{Roles: c.Roles, ScopedRoles: c.ScopedRoles, Grants: c.Grants, Stops: c.Stops}
}

// warnOfSplit says where the old permission is named in a way that a split does not copy. Neither affects a check.
func (s *Service) warnOfSplit(ctx context.Context, c *rpc.Call, v convert.View, like *fsm.Permission, name string) (warnings []string) {
	var types []string
	for _, t := range v.Project.Schema().Types() {
		if slices.Contains(t.Permissions, like.Name) && !slices.Contains(t.Permissions, name) {
			types = append(types, t.Name)
		}
	}
	if len(types) > 0 {
		warnings = append(warnings, fmt.Sprintf("these resource types list %q: %s. Add %q to them, and generate your code again. Checks work without that",
			like.Name, strings.Join(types, ", "), name))
	}
	w := s.Work(ctx, c)
	defer w.Done()
	builtIn, _ := c.Caller.Organisation.Project(fsm.BuiltInProject)
	old, next := fsm.ManagementURI(c.Caller.Organisation.ID, "permission", like.Name), fsm.ManagementURI(c.Caller.Organisation.ID, "permission", name)
	if builtIn = builtIn.WithBudget(w.Budget); builtIn.IsGranted(old) && !builtIn.IsGranted(next) {
		warnings = append(warnings, fmt.Sprintf("admin permissions on %s are not copied: grant them on %s to the keys and people that must use %q in roles and grants",
			old, next, name))
	}
	return warnings
}
