package remote

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/delivery"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// requireLimitedLinks fails if a mapping has links with limits or expiries, and the cluster is too old for them. It would reject their
// removals too, which would hold their tenants. A project's key cannot read the level, so this sends a dry run.
func (p *Project) requireLimitedLinks(ctx context.Context, m *mapping.Mapping) error {
	if !m.HasLimitedLinks() {
		return nil
	}
	probe := &changesv1.DeleteLinkRequest{ResourceUri: "/probe/child", ParentUri: "/probe/parent"}
	_, err := p.Changes().Apply(ctx, &changesv1.ApplyRequest{
		ProjectName: p.Name, DryRun: true, Changes: []*changesv1.Change{{Change: &changesv1.Change_DeleteLink{DeleteLink: probe}}},
	})
	switch why := reason.Of(err); {
	case why == "LEVEL_TOO_LOW" || why == "INCOMPLETE_REQUEST": // an older node finds the change empty
		return status.Error(codes.FailedPrecondition,
			"the mapping has a link with holders_of, up_to or until, which needs cluster feature level 34: finish the upgrade first")
	case delivery.IsPermanent(err): // which is about the key, or the probe's paths
		return nil
	default:
		return err
	}
}
