package relay

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// The relay lifts a stop, or opens a resource, only if it has the claim on that. remit deletes a claim when anybody places the restriction
// a second time, so an operator's survives whether it came before or after the mapping's.

func claimName(r planner.Record) string { return fsm.ClaimName(r.Principal, r.Resource, r.Name) }

// claimant returns the name of the mapping that has placed a restriction, or nothing.
func (e *Endpoints) claimant(ctx context.Context, r planner.Record, token string) (string, error) {
	resp, err := e.changes().GetCursor(ctx, &changesv1.GetCursorRequest{ProjectName: e.Project, Name: claimName(r), Token: token})
	return resp.GetValue(), err
}

// requireClaims fails if the cluster is too old for claims, or if the key cannot write. It changes nothing.
func (e *Endpoints) requireClaims(ctx context.Context) error {
	_, err := e.changes().SetCursor(ctx, &changesv1.SetCursorRequest{ProjectName: e.Project, Name: fsm.ClaimName("", "", ""), ExpectedValue: "probe"})
	switch {
	case status.Code(err) == codes.InvalidArgument:
		return status.Error(codes.FailedPrecondition, "a mapping needs cluster level 30: upgrade every node")
	case reason.Of(err) == "CURSOR_MOVED":
		return nil
	}
	return err
}

func setCursor(name, from, to string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_SetCursor{SetCursor: &changesv1.SetCursorRequest{Name: name, ExpectedValue: from, Value: to}}}
}

// planClaims surrounds the change of each restriction with those of its claim. If a claim has changed meanwhile, the transaction fails.
func (r *round) planClaims(ctx context.Context, items []*item) error {
	own := cursorName(r.mapping.File)
	for _, it := range items {
		if !it.Record.Kind.IsRestriction() {
			continue
		}
		name := claimName(it.Record.Record)
		switch claimant, err := r.claimant(ctx, it.Record.Record, r.state.token); {
		case err != nil:
			return err
		case it.Until == 0 && claimant == own:
			it.claimed = []*changesv1.Change{setCursor(name, own, ""), it.widening.Change()}
		case it.Until == 0:
			it.Widen = false
			r.Logger.Warn("not lifting a restriction, because the mapping has not placed it, or somebody else has too", "record", it.Record.String())
		case claimant == own || claimant == "" && r.state.Adopts && (it.Lane == loadLane || r.state.Load != nil):
			it.claimed = []*changesv1.Change{setCursor(name, claimant, ""), it.narrowing.Change(), setCursor(name, "", own)}
		default:
			it.claimed = []*changesv1.Change{setCursor(name, claimant, own), it.narrowing.Change()}
		}
	}
	return nil
}
