package outbox

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// blame returns the change that an error names. Its fields are nil if it names none, or the cursor.
func (t *transaction) blame(err error) origin {
	metadata := reason.Metadata(err)
	n, _ := strconv.Atoi(cmp.Or(metadata["removal"], metadata["change"]))
	if t.endsInRemoval {
		n-- // the cursor came first
	}
	if n < 1 || n > len(t.origins) {
		return origin{}
	}
	return t.origins[n-1]
}

// messageOf returns the text of an error without the numbers of the relay's own request.
func messageOf(err error) string {
	message := status.Convert(err).Message()
	for _, name := range []string{"transaction", "change"} {
		message = strings.TrimPrefix(message, name+" "+reason.Metadata(err)[name]+": ")
	}
	return message
}

// repair changes the plans of a transaction that remit has rejected, or gives its row a verdict. It returns an error that is not a row's.
func (t *transaction) repair(err error, layout *Layout) error {
	r, culprit, why, metadata := t.rows[0], t.blame(err), reason.Of(err), reason.Metadata(err)
	p := culprit.part
	switch {
	case len(t.rows) > 1 && p != nil:
		culprit.row.alone = true
	case len(t.rows) > 1:
		t.rows[len(t.rows)/2].isFirst = true
	case len(t.origins) == 0, p == nil && metadata["change"] != "" && !syncing.IsTooSlow(err): // the cursor has failed
		return err
	case syncing.IsTooSlow(err) && len(t.origins) <= batchChanges/10: // the leader has stalled
		return err
	case p != nil && !syncing.IsTooSlow(err) && r.repair(p, err):
	case p != nil && why == "TYPE_MISMATCH" && !layout.PerKey && r.dropMismatch(p, err):
	case r.isBlocked:
		r.isolate(t, p, err)
	case why == groupBeingDeleted:
		if p == nil || !slices.ContainsFunc(r.parts[:slices.Index(r.parts, p)], mayDeleteGroup) {
			return nil // the next attempt may succeed
		}
		r.verdict = &Rejected{Reason: why, Error: fmt.Sprintf("change %d: group %q is still being deleted: delete it in one row, and use its name again in the next",
			p.index+1, metadata["group"])}
	case p == nil:
		r.verdict = &Rejected{Reason: why, Error: messageOf(err)}
	case p.kind == mask:
		r.verdict = &Rejected{Reason: why, Error: "cannot keep the revocation of a later row in effect: " + messageOf(err)}
	default:
		r.verdict = &Rejected{Reason: why, Error: fmt.Sprintf("change %d: %s", p.index+1, messageOf(err))}
	}
	return nil
}

func mayDeleteGroup(p *part) bool {
	return p.change.GetDeleteGroup() != nil || p.change.GetRemoveResource() != nil
}

// repair changes a part that has failed, if the row can do without it as it is.
func (r *row) repair(p *part, err error) (ok bool) {
	switch why := reason.Of(err); {
	case why == "INVALID_END" && reason.Metadata(err)["now"] != "": // by the leader's clock
		p.change, ok = expired(p.change)
		return ok
	case why == "CURSOR_AFTER_REMOVAL" && p.kind == mask:
		return r.dropGrantsUnder(p.change)
	case why == "CURSOR_AFTER_REMOVAL":
		r.end, r.repeatsEnd, r.alone = p, true, true
	case p.change.GetSetDisplayName() != nil, p.change.GetSetPrincipalName() != nil:
		r.repairDisplayName(p, err)
	case p.kind == probe:
		p.change = nil
		if syncing.IsGone(err) {
			r.warn("change %d: %s, so nothing was deleted: check that it was not misspelled or renamed", p.index+1, whatIsGone(err))
		}
	case p.kind == mask && slices.Contains([]codes.Code{codes.InvalidArgument, codes.NotFound, codes.PermissionDenied}, status.Code(err)):
		r.splitOrDrop(p) // it has failed when it was to be applied early, too
	default:
		return false
	}
	return true
}

// isolate applies all of a blocked row's restrictions that remit accepts. One is dropped only once it has failed as the first.
func (r *row) isolate(t *transaction, p *part, err error) {
	first := t.origins[0].part
	switch r.alone = true; {
	case p == nil && len(t.origins) > 1:
		r.end, r.repeatsEnd = t.origins[len(t.origins)/2-1].part, false
	case p != nil && p != first:
		r.end, r.repeatsEnd = r.parts[slices.Index(r.parts, p)-1], false
	case r.splitOrDrop(first):
		r.warn("change %d could not be applied early: %s", first.index+1, messageOf(err))
	}
}

// repairDisplayName first tries the name that a node of an earlier release can store, and then does without it.
func (r *row) repairDisplayName(p *part, err error) {
	const levelOfShortNames = 22
	name := p.change.GetSetDisplayName().GetDisplayName() // no such node stores a principal's
	if cleaned := fsm.CleanDisplayName(name, levelOfShortNames); cleaned != name {
		p.change = proto.CloneOf(p.change)
		p.change.GetSetDisplayName().DisplayName = cleaned
		return
	}
	p.change = nil
	r.warn("change %d: the display name was not set: %s", p.index+1, messageOf(err))
}

// dropMismatch leaves out a change that does not fit the enforced resource types, if that gives no access. It is for global order, in which
// rejecting the row would hold back its revocations and all later ones of its key. Of a move, the unlink remains.
func (r *row) dropMismatch(p *part, err error) (ok bool) {
	var outcome string
	switch p.change.Change.(type) {
	case *changesv1.Change_Grant:
		p.change, outcome = nil, "nothing was granted"
	case *changesv1.Change_LinkResource:
		p.change, outcome = restrictionOf(p.change), "the link was not added"
	case *changesv1.Change_CloseResource: // remit rejects these two only where they would restrict nothing
		p.change, outcome = nil, "nothing was closed"
	case *changesv1.Change_StopOnResource:
		p.change, outcome = nil, "nothing was stopped"
	default:
		return false
	}
	r.warn("change %d: %s: %s", p.index+1, outcome, messageOf(err))
	return true
}

func whatIsGone(err error) string {
	field := syncing.GoneField(err)
	name := reason.Metadata(err)[field]
	if field == "parent" {
		field = "the link to"
	}
	return fmt.Sprintf("%s %q does not exist", field, name)
}

// dropGone removes what does not exist from a restriction. So that each does not cost a batch, it does the same for the later ones, up to
// a change that could create it. It returns how many of the rows it needed.
func dropGone(rows []*row, culprit origin, err error) (held int) {
	field, project := syncing.GoneField(err), projectOf(culprit.part.change)
	name, first := reason.Metadata(err)[field], slices.Index(rows, culprit.row)
	drop := func(r *row, p *part, rest *changesv1.Change) {
		if p.change = rest; p.kind == ownChange && !p.isRenamed {
			r.warn("change %d: %s, so nothing was taken away: check that it was not misspelled or renamed", p.index+1, whatIsGone(err))
		}
	}
	if r, p := culprit.row, culprit.part; p.change.GetLinkResource() != nil {
		drop(r, p, withoutPrevious(p.change))
	} else if rest, ok := without(p.change, field, name); ok || r.splitOrDrop(p) { // the error can have a shortened name
		drop(r, p, rest)
	}
	for i, r := range rows[first:] {
		parts := r.parts
		if i == 0 {
			held, parts = first+1, parts[slices.Index(parts, culprit.part):]
		}
		for _, p := range parts {
			if mayCreateName(p.change) {
				return held
			}
			if rest, ok := without(p.change, field, name); ok && p.kind != probe && projectOf(p.change) == project {
				drop(r, p, rest)
				held = first + i + 1
			}
		}
	}
	return held
}

// without returns what is left of a restriction, which may be nil, if it names a role, permission or group.
func without(change *changesv1.Change, field, name string) (rest *changesv1.Change, ok bool) {
	if field == "group" {
		return nil, change.GetRemoveMembers() != nil && change.GetRemoveMembers().Name == name
	}
	if (field != "role" || !slices.Contains(change.GetRevoke().GetRoles(), name)) &&
		(field != "permission" || !slices.Contains(permissionsOf(change), name)) {
		return nil, false
	}
	rest = proto.CloneOf(change)
	if stop := rest.GetStopOnResource(); stop != nil {
		if stop.Permissions = slices.DeleteFunc(stop.Permissions, equals(name)); len(stop.Permissions) == 0 {
			return nil, true // and not a stop of all permissions
		}
		return rest, true
	}
	revoke := rest.GetRevoke()
	if field == "role" {
		revoke.Roles = slices.DeleteFunc(revoke.Roles, equals(name))
	} else {
		revoke.Permissions = slices.DeleteFunc(revoke.Permissions, equals(name))
	}
	if len(revoke.Roles)+len(revoke.Permissions) == 0 {
		return nil, true
	}
	return rest, true
}

func mayCreateName(change *changesv1.Change) bool {
	switch change.GetChange().(type) {
	case *changesv1.Change_CreateRole, *changesv1.Change_CreateScopedRole, *changesv1.Change_CreatePermission, *changesv1.Change_CreateGroup,
		*changesv1.Change_CreateScopedGroup, *changesv1.Change_Undelete:
		return true
	}
	return isRename(change)
}

func projectOf(restriction *changesv1.Change) string {
	return bodyOf(restriction).Interface().(interface{ GetProjectName() string }).GetProjectName()
}

func equals(name string) func(string) bool { return func(other string) bool { return other == name } }

func withoutPrevious(move *changesv1.Change) *changesv1.Change {
	link := proto.CloneOf(move)
	link.GetLinkResource().PreviousParentUri = nil
	return link
}

// splitOrDrop replaces a restriction by two that each have half of its names, or drops it if it has only one.
func (r *row) splitOrDrop(p *part) (dropped bool) {
	first, second := proto.CloneOf(p.change), proto.CloneOf(p.change)
	halve := func(a, b *[]string) { *a, *b = (*a)[:len(*a)/2], (*b)[len(*b)/2:] }
	switch a, b := first.GetRevoke(), second.GetRevoke(); {
	case len(a.GetRoles()) > 0 && len(a.GetPermissions()) > 0:
		a.Roles, b.Permissions = nil, nil
	case len(a.GetRoles()) > 1:
		halve(&a.Roles, &b.Roles)
	case len(a.GetPermissions()) > 1:
		halve(&a.Permissions, &b.Permissions)
	case len(first.GetStopOnResource().GetPermissions()) > 1:
		halve(&first.GetStopOnResource().Permissions, &second.GetStopOnResource().Permissions)
	case len(first.GetRemoveMembers().GetMembers()) > 1:
		halve(&first.GetRemoveMembers().Members, &second.GetRemoveMembers().Members)
	default:
		p.change = nil
		return true
	}
	p.change, r.parts = second, slices.Insert(r.parts, slices.Index(r.parts, p), &part{first, p.index, p.kind, p.isRenamed})
	return false
}

// dropGrantsUnder drops the row's grants that a removal would take again, if they are too many for it. It reports whether there were any.
func (r *row) dropGrantsUnder(removal *changesv1.Change) (ok bool) {
	for _, p := range r.parts {
		if g := p.change.GetGrant(); g != nil && takes(removal, grantKeyOf(g), nil) {
			p.change, ok = nil, true
		}
	}
	return ok
}
