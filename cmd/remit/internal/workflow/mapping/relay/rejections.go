package relay

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/index"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// blame returns the half that remit has rejected.
func blame(call []*transaction, rejection error) (_ half, isKnown bool) {
	metadata := reason.Metadata(rejection)
	n, _ := strconv.Atoi(metadata["transaction"])
	change, _ := strconv.Atoi(metadata["change"])
	if n >= 1 && n <= len(call) && change >= 1 && change <= len(call[n-1].sources) {
		return call[n-1].sources[change-1], true
	}
	return call[0].halves[0], len(call) == 1 && len(call[0].halves) == 1 && change == 0
}

var numberPrefix = regexp.MustCompile(`^((transaction|change) \d+[:,] )+`)

// reject leaves a record dirty with its error, unless there is nothing to do.
func (r *round) reject(ctx context.Context, items []*item, culprit half, rejection error) error {
	metadata := reason.Metadata(rejection)
	if reason.Of(rejection) == "INVALID_END" && metadata["now"] != "" { // it has expired by the leader's clock
		culprit.plan(planner.Never)
		return nil
	}
	alike, key := []*item{culprit.item}, culprit.Record
	if syncing.IsGone(rejection) && !key.isDefinition() && key.Name == metadata["role"]+metadata["permission"]+metadata["group"] {
		alike = slices.DeleteFunc(slices.Clone(items), func(it *item) bool {
			return it.Record.Kind != key.Kind || it.Record.IsRole != key.IsRole || it.Record.Name != key.Name || it.Error != "" ||
				culprit.narrows && !it.Narrow || !culprit.narrows && (!it.Widen || it.Narrow && it != culprit.item)
		})
	}
	action := culprit.difference().Action
	if syncing.IsGone(rejection) && action == planner.Start && len(culprit.claimed) > 1 { // the stop has gone with its permission
		culprit.claimed = culprit.claimed[:1]
		return nil
	}
	message := numberPrefix.ReplaceAllString(status.Convert(rejection).Message(), "")
	if syncing.IsGone(rejection) && (action == planner.Remove || action == planner.Shorten) {
		for _, it := range alike[:min(len(alike), minBudget)] {
			if name, err := r.renamedTo(ctx, it.Record); err != nil {
				return err
			} else if name != "" {
				return r.keepRejected(ctx, items, half{it, true}, []*item{it},
					fmt.Sprintf("%s, and may have been renamed to %q: rename that back, revoke it, or change the mapping", message, name))
			}
			half{it, culprit.narrows}.finish()
		}
		return nil
	}
	if !culprit.narrows && culprit.Narrow { // its revocation goes alone, and the rest in the next round
		culprit.isHeld, r.isBulk = true, true
		return nil
	}
	return r.keepRejected(ctx, items, culprit, alike, message)
}

// renamedTo returns a name under which remit may still have a grant, and which no repair would own. Then its revocation is not done.
func (r *round) renamedTo(ctx context.Context, gone record) (string, error) {
	if gone.Kind != planner.Grant {
		return "", nil
	}
	who := cli.Holder(gone.Principal)
	list, err := api.Collect(ctx, api.All(), permissionsv1.NewPermissionsServiceClient(r.Remit).GetAllAssignmentsForPrincipal,
		&permissionsv1.GetAllAssignmentsForPrincipalRequest{
			ProjectName: r.Project, PrincipalId: who.GetPrincipalId(), Everyone: who.GetEveryone(), Token: r.state.token,
			Below: cmp.Or(strings.SplitN(gone.Resource, "/"+index.Wildcard, 2)[0], "/"),
		})
	if syncing.IsGone(err) { // with its group
		return "", nil
	}
	for _, a := range list.GetAssignments() {
		names, other := cli.Names(a.Permissions), gone.Record
		if gone.IsRole {
			names = cli.Names(a.Roles)
		}
		for _, other.Name = range names {
			if a.ResourceUri == gone.Resource && (other == gone.Record || !r.mapping.Owns(other)) { // it may have its name back by now
				return other.Name, nil
			}
		}
	}
	return "", err
}

// keepRejected notes the error of a record and of those like it. A rejected revocation holds its tenant.
func (r *round) keepRejected(ctx context.Context, items []*item, culprit half, alike []*item, message string) error {
	message = storable(message)
	for _, it := range alike {
		it.Error, it.Lane, it.Attempts = message, rejectedLane, min(it.Attempts+1, 100)
	}
	// The first rejection may only mean that a role or group comes later in this round.
	if r.isRejecting = r.isRejecting || culprit.Attempts > 1 && len(alike) == 1; culprit.Attempts == 1 {
		r.retry = time.Now()
	} else if culprit.Attempts == 2 {
		r.Logger.Error("remit rejects a record: remit sync status shows its row", "record", culprit.Record.String(), "error", message)
	}
	if !culprit.narrows {
		return nil
	}
	held, err := r.findHolds(ctx, items)
	for _, it := range items {
		// An item whose revocation was found only by reading its role is not among the database's.
		it.isHeld = it.isHeld || held.covers(it.Tenant) || holds{culprit.Tenant}.covers(it.Tenant)
	}
	return err
}
