package reconcile

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/internal/outbox"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// A batch stays within these, because other writes wait for it.
	batchRecords, batchBytes = 1000, 512 << 10
	// changeMembers keeps a change within the number of memberships that remit searches for it.
	changeMembers = 40
)

// An Origin is what the history records with each batch.
type Origin struct{ Operation, Reason, OnBehalfOf string }

// Apply applies the plan in batches. It returns what is known to be applied, also with an error.
func (p *Plan) Apply(ctx context.Context, session *outbox.Session, origin Origin) (applied []*Difference, err error) {
	w := &writer{session: session, origin: origin, limit: batchRecords}
	deletions, rest := p.order()
	if len(p.Differences) <= batchRecords {
		deletions, rest = nil, slices.Concat(deletions, rest)
	}
	// The replacements start a batch, so that they are atomic together if they fit into one.
	if err = w.write(ctx, deletions); err == nil {
		err = w.write(ctx, rest)
	}
	return w.applied, err
}

type writer struct {
	session *outbox.Session
	origin  Origin
	limit   int
	passed  Expiry // by the leader's clock
	applied []*Difference
}

func (w *writer) write(ctx context.Context, steps []step) error {
	for len(steps) > 0 {
		n := w.fitting(steps)
		batch := slices.Concat(steps[:n]...)
		changes, sources := w.changes(batch)
		err := w.session.Apply(ctx, &changesv1.ApplyRequest{
			Changes: changes, Operation: w.origin.Operation, Reason: w.origin.Reason, OnBehalfOf: w.origin.OnBehalfOf,
		})
		if err == nil {
			steps, w.applied, w.limit = steps[n:], append(w.applied, batch...), min(2*w.limit, batchRecords)
			continue
		}
		rejection, ok := errors.AsType[*outbox.Rejection](err)
		if !ok {
			return err
		}
		metadata := reason.Metadata(rejection.Err)
		switch number, _ := strconv.Atoi(metadata["change"]); {
		case metadata["took"] != "" && n > 1:
			w.limit = len(batch) / 2
		case number < 1 || number > len(sources):
			return rejection.Err
		case reason.Of(rejection.Err) == "INVALID_END" && metadata["now"] != "":
			now, _ := parseExpiry(metadata["now"]) // in whole seconds
			w.passed = max(now, sources[number-1].Until)
		default:
			return errors.New(sources[number-1].failure() + strings.TrimPrefix(rejection.Error(), "change "+metadata["change"]+": "))
		}
	}
	return nil
}

func (d *Difference) failure() string {
	if d.Kind == Membership { // its change can have other members
		return "cannot change the members of " + Record{Kind: Group, Group: d.Group}.String() + ": "
	}
	return "cannot " + string(d.Action) + " the " + string(d.Kind) + " (" + d.String() + "): "
}

// fitting returns how many steps fit into a batch, at least one.
func (w *writer) fitting(steps []step) int {
	count, bytes := 0, 0
	for i, s := range steps {
		for _, d := range s {
			count, bytes = count+1, bytes+len(d.Group)+len(d.Principal)+len(d.Resource)+len(d.Role)+len(d.Permission)+len(d.Parent)
		}
		if i > 0 && (count > w.limit || bytes > batchBytes) {
			return i
		}
	}
	return len(steps)
}

// changes returns the changes of a batch, and the first difference of each.
func (w *writer) changes(batch []*Difference) (changes []*changesv1.Change, sources []*Difference) {
	for _, d := range batch {
		if d.Until <= w.passed && !d.isDeletion() {
			continue
		}
		// remit inspects a group's grants for each change that adds members.
		if last := len(changes) - 1; last >= 0 && d.Kind == Membership && !d.isDeletion() && d.Until == sources[last].Until {
			if add := changes[last].GetAddMembers(); add.GetName() == d.Group && len(add.Members) < changeMembers {
				add.Members = append(add.Members, d.Principal)
				continue
			}
		}
		change := d.change()
		if d.Until > w.passed {
			change.Until = api.Given(d.Until.String())
		}
		changes, sources = append(changes, change), append(sources, d)
	}
	return changes, sources
}

func (d *Difference) change() *changesv1.Change {
	var c changesv1.Change
	switch name, scope := index.SplitScopedName(d.Group); {
	case d.Kind == Grant && d.isDeletion():
		c.Change = &changesv1.Change_Revoke{Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
			UserId: d.Principal, Everyone: d.Everyone, ResourceUri: d.Resource, Roles: listOf(d.Role), Permissions: listOf(d.Permission),
		}}
	case d.Kind == Grant:
		c.Change = &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId: d.Principal, Everyone: d.Everyone, ResourceUri: d.Resource, Roles: listOf(d.Role), Permissions: listOf(d.Permission),
		}}
	case d.Kind == Membership && d.isDeletion():
		c.Change = &changesv1.Change_RemoveMembers{RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: d.Group, Members: listOf(d.Principal)}}
	case d.Kind == Membership:
		c.Change = &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: d.Group, Members: listOf(d.Principal)}}
	case d.Kind == Link && d.isDeletion():
		c.Change = &changesv1.Change_UnlinkResource{UnlinkResource: &changesv1.UnlinkResourceRequest{ResourceUri: d.Resource, ParentUri: d.Parent}}
	case d.Kind == Link:
		c.Change = &changesv1.Change_LinkResource{LinkResource: &changesv1.LinkResourceRequest{ResourceUri: d.Resource, ParentUri: d.Parent}}
	case scope != "":
		c.Change = &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{Name: name, Scope: scope}}
	default:
		c.Change = &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: d.Group}}
	}
	return &c
}

func listOf(name string) []string {
	if name == "" {
		return nil
	}
	return []string{name}
}
