package usage

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/typecheck"
)

// GetTypeErrors adds up the requests that did not fit a project's resource types, on all nodes.
func (s *Service) GetTypeErrors(ctx context.Context, req *usagev1.GetTypeErrorsRequest) (*usagev1.GetTypeErrorsResponse, error) {
	c, v := rpc.InProject(ctx)
	gaps := s.Gaps(ctx)
	resp, schema := s.TypeErrors.Report(v.Project, req.Since.AsTime()), v.Project.Schema()
	ownGap := s.OwnGap(s.TypeErrors.WipedAt())
	if req.ThisNodeOnly {
		resp.Gaps = ownGap
	} else if schema != nil {
		others, missing := rpc.AskOthers[*usagev1.GetTypeErrorsResponse](ctx, s.Peers, usagev1.UsageService_GetTypeErrors_FullMethodName,
			&usagev1.GetTypeErrorsRequest{ProjectName: v.Project.Name, Since: req.Since, ThisNodeOnly: true})
		gaps.Add(ownGap)
		for _, theirs := range others {
			gaps.Add(theirs.Gaps)
			resp.Count, resp.Rejected = resp.Count+theirs.Count, resp.Rejected+theirs.Rejected
			resp.Groups, resp.NodesStarted = append(resp.Groups, theirs.Groups...), later(resp.NodesStarted, theirs.NodesStarted)
		}
		departed, details := gaps.Since(later(req.Since, s.typesChanged(ctx, c, v)).AsTime())
		resp.MissingNodes = convert.SortedOnce(append(missing, departed...))
		resp.Gaps = details
	}
	byCause := map[string]*usagev1.TypeErrorGroup{}
	for _, g := range resp.Groups {
		cause := causeOf(schema, g.GetExample())
		if same := byCause[cause]; same != nil {
			same.Count, same.LastTime = same.Count+g.Count, later(same.LastTime, g.LastTime)
		} else {
			byCause[cause] = g
		}
	}
	resp.Groups = slices.SortedFunc(maps.Values(byCause), func(a, b *usagev1.TypeErrorGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.GetExample().GetMessage(), b.GetExample().GetMessage()))
	})
	resp.Groups = resp.Groups[:min(len(resp.Groups), typecheck.MaxGroups)]
	return resp, nil
}

// typesChanged returns when the project got its current types, which restarted the counts, or nil if the history does not say.
func (s *Service) typesChanged(ctx context.Context, c *rpc.Call, v convert.View) *timestamppb.Timestamp {
	w := s.Work(ctx, c)
	defer w.Done()
	query := fsm.NewHistoryQuery(v.Organisation).Unscoped(fsm.TypeResourceTypes)
	for stored := range v.State.SearchBefore(query, fsm.Epoch{}, 0, 0, w.Budget) {
		entry := stored.Read()
		for _, change := range entry.Changes {
			isOfProject := change.Type == fsm.TypeResourceTypes && change.Project == v.Project.ID
			if isOfProject && change.Content.Types != change.Before.Types {
				return convert.Timestamp(entry.Time)
			}
		}
	}
	return nil
}

func causeOf(s *fsm.Schema, m *accessv1.TypeError) string {
	e := &fsm.TypeError{URI: m.GetResourceUri(), Parent: m.GetParentUri(), Name: m.GetValueName()}
	for kind, message := range convert.TypeErrorKinds {
		if message == m.GetKind() {
			e.Kind = kind
		}
	}
	return s.Cause(e)
}

func later(a, b *timestamppb.Timestamp) *timestamppb.Timestamp {
	if b.AsTime().After(a.AsTime()) {
		return b
	}
	return a
}
