package outbox

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A holding is what a principal would be granted on a resource if nothing had been applied early. It is read from remit before the first
// queued row with a precondition on it applies anything, follows the rows that are delivered, and is stored in the last such row.
type holding struct {
	Grant grantKey `msgpack:"grant"`
	Items []*item  `msgpack:"items"`
}

// An item is a granted role or permission.
type item struct {
	IsRole bool     `msgpack:"is_role,omitempty"`
	Names  []string `msgpack:"names"` // a role's name and ID
}

type withItems interface {
	GetRoles() []string
	GetPermissions() []string
}

func (i *item) isIn(request withItems) bool {
	listed := request.GetPermissions()
	if i.IsRole {
		listed = request.GetRoles()
	}
	return slices.ContainsFunc(listed, func(name string) bool { return slices.Contains(i.Names, name) })
}

// takes reports whether a change takes an item out of a grant at once. nil stands for any item.
func takes(change *changesv1.Change, g grantKey, i *item) bool {
	isNamed := func(isRole bool, name string) bool {
		return i == nil || i.IsRole == isRole && slices.Contains(i.Names, name)
	}
	switch c := change.GetChange().(type) {
	case *changesv1.Change_Revoke:
		return change.Until == nil && grantKeyOf(c.Revoke) == g && (i == nil || i.isIn(c.Revoke))
	case *changesv1.Change_RemovePrincipal:
		return c.RemovePrincipal.PrincipalId == g.Principal
	case *changesv1.Change_RemovePrincipalFromResource:
		return c.RemovePrincipalFromResource.PrincipalId == g.Principal && index.Covers(canonical(c.RemovePrincipalFromResource.ResourceUri), g.URI)
	case *changesv1.Change_RemoveResource:
		return index.Covers(canonical(c.RemoveResource.ResourceUri), g.URI)
	case *changesv1.Change_MoveResource:
		return index.Covers(canonical(c.MoveResource.ResourceUri), g.URI)
	case *changesv1.Change_DeleteGroup:
		return c.DeleteGroup.Name == g.Principal
	case *changesv1.Change_DeleteRole:
		return isNamed(true, c.DeleteRole.Id)
	case *changesv1.Change_DeletePermission:
		return isNamed(false, c.DeletePermission.Name)
	}
	return false
}

// apply reports whether a change has altered the holding. It never modifies the slice, which copies share.
func (h *holding) apply(change *changesv1.Change) bool {
	before := len(h.Items)
	h.Items = filter(h.Items, func(i *item) bool { return !takes(change, h.Grant, i) })
	if g := change.GetGrant(); g != nil && grantKeyOf(g) == h.Grant {
		for n, name := range slices.Concat(g.Roles, g.Permissions) {
			isRole := n < len(g.Roles)
			if !slices.ContainsFunc(h.Items, func(i *item) bool { return i.IsRole == isRole && slices.Contains(i.Names, name) }) {
				h.Items = append(h.Items, &item{isRole, []string{name}})
			}
		}
	}
	return len(h.Items) != before
}

// follow reports whether a rename has altered the holding: it brings the items of a moved grant, or gives one another name.
func (h *holding) follow(rename *changesv1.Change, held map[grantKey]storedHolding) (changed bool) {
	if source, ok := h.Grant.before(rename); ok && held[source].holding != nil {
		h.Items = slices.Concat(h.Items, held[source].Items)
		return true
	}
	isRole, from, to := true, rename.GetUpdateRole().GetId(), rename.GetUpdateRole().GetName()
	if p := rename.GetUpdatePermission(); p != nil {
		isRole, from, to = false, p.Name, p.NewName
	}
	h.Items = slices.Clone(h.Items)
	for n, i := range h.Items {
		if to != "" && i.IsRole == isRole && slices.Contains(i.Names, from) {
			h.Items[n], changed = &item{isRole, append([]string{to}, filter(i.Names, isID)...)}, true
		}
	}
	return changed
}

func isID(name string) bool {
	_, ok := fsm.ParseID(name)
	return ok
}

// before returns the grant that a move turns into this one.
func (g grantKey) before(change *changesv1.Change) (source grantKey, ok bool) {
	move := change.GetMoveResource()
	if move == nil || !index.Covers(canonical(move.NewResourceUri), g.URI) {
		return g, false
	}
	return grantKey{g.Principal, canonical(move.ResourceUri) + strings.TrimPrefix(g.URI, canonical(move.NewResourceUri))}, true
}

// watched returns the grants of a row's preconditions, and those that queued moves will turn into them.
func watched(r *row, renames []rowChange) (all []grantKey) {
	for _, change := range r.request.Changes {
		if c, g := grantCondition(change); c != nil && len(all) < batchChanges && !slices.Contains(all, g) {
			all = append(all, g)
		}
	}
	for _, rename := range slices.Backward(renames) {
		for _, g := range all { // not those that it appends
			if source, ok := g.before(rename.change); ok && len(all) < batchChanges && !slices.Contains(all, source) {
				all = append(all, source)
			}
		}
	}
	return all
}

// holdings are the latest copies, by ordering key.
type holdings map[string]map[grantKey]storedHolding

type storedHolding struct {
	*holding
	row int64
	all []*holding // of that row
}

func (all holdings) load(id int64, key string, data []byte) error {
	var held []*holding
	err := unpack(data, &held)
	all.add(id, key, held)
	return err
}

func (all holdings) add(id int64, key string, held []*holding) {
	for _, h := range held {
		if all[key] == nil {
			all[key] = map[grantKey]storedHolding{}
		}
		all[key][h.Grant] = storedHolding{h, id, held}
	}
}

// grantCondition returns a change's precondition on a grant, or nil.
func grantCondition(change *changesv1.Change) (*changesv1.GrantCondition, grantKey) {
	c := cmp.Or(change.GetRequire().GetGrantExists(), change.GetRequire().GetGrantMissing())
	if c == nil {
		return nil, grantKey{}
	}
	return c, grantKey{c.PrincipalId, canonical(c.ResourceUri)}
}

func sinceOf(change *changesv1.Change) string {
	return cmp.Or(change.GetRequire().GetUnchangedSince(), change.GetRequire().GetEffectUnchangedSince())
}

// holdingSubjects returns the subjects that a change needs in order to read or update holdings.
func holdingSubjects(change *changesv1.Change, isBlocked bool) []subject {
	if c, g := grantCondition(change); c != nil {
		return append(g.subjects(), g.holdingSubject(), g.principalSubject())
	}
	if isBlocked {
		return nil
	}
	switch c := change.GetChange().(type) {
	case *changesv1.Change_Grant:
		return []subject{grantKeyOf(c.Grant).holdingSubject()}
	case *changesv1.Change_Revoke:
		return []subject{grantKeyOf(c.Revoke).holdingSubject()}
	case *changesv1.Change_RemovePrincipal, *changesv1.Change_RemovePrincipalFromResource, *changesv1.Change_RemoveResource, *changesv1.Change_MoveResource,
		*changesv1.Change_DeleteGroup, *changesv1.Change_DeleteRole, *changesv1.Change_DeletePermission, *changesv1.Change_UpdateRole,
		*changesv1.Change_UpdatePermission:
		return []subject{allHoldings}
	}
	return nil
}

// planPreconditions makes the row's preconditions overlook what was applied early, and plans the updates of later rows' holdings.
func (b *backlog) planPreconditions(r *row, unchanged []string) {
	held, changed := b.holdings[r.key], map[int64][]*holding{}
	for _, p := range r.parts {
		if c, g := grantCondition(p.change); c != nil && p.kind == ownChange {
			if !p.overlook(held[g].holding, b.restrictionsFrom(r.id, r.key, g.subjects())) {
				r.verdict = &Rejected{Reason: "CONDITION_NOT_MET", Error: fmt.Sprintf(
					"change %d: nothing was changed because %q may have had a grant on %q until it was revoked early", p.index+1, g.Principal, g.URI)}
				return
			}
		}
		p.change = renewed(p.change, unchanged, r.earlyToken)
		for _, h := range held { // before a move empties its source
			if isRename(p.change) && h.follow(p.change, held) && h.row > r.id {
				changed[h.row] = h.all
			}
		}
		for _, h := range held {
			if h.apply(p.change) && h.row > r.id {
				changed[h.row] = h.all
			}
		}
	}
	for id, all := range changed {
		r.notes = append(r.notes, note{ID: id, Held: pack(all)})
	}
}

// overlook removes from a precondition what it would find but for some restrictions. It returns false if that would make it fail.
func (p *part) overlook(h *holding, restrictions []*changesv1.Change) (ok bool) {
	c, g := grantCondition(p.change)
	isTaken := func(i *item) bool {
		return slices.ContainsFunc(restrictions, func(restriction *changesv1.Change) bool { return takes(restriction, g, i) })
	}
	isMissing, isAny := p.change.GetRequire().GetGrantMissing() != nil, len(c.Roles)+len(c.Permissions) == 0
	if h == nil { // nothing is guessed
		return !isMissing || !isTaken(nil)
	}
	hidden := filter(h.Items, func(i *item) bool { return isTaken(i) && (isAny || i.isIn(c)) })
	if isMissing || len(hidden) == 0 {
		return len(hidden) == 0
	}
	p.change = proto.CloneOf(p.change)
	c, _ = grantCondition(p.change)
	for _, i := range hidden {
		names := &c.Permissions
		if i.IsRole {
			names = &c.Roles
		}
		*names = slices.DeleteFunc(*names, func(name string) bool { return slices.Contains(i.Names, name) })
	}
	if len(c.Roles)+len(c.Permissions) == 0 {
		p.change = nil
	}
	return true
}

// renewed returns a change with a later token, if it is a precondition with one of the old ones.
func renewed(change *changesv1.Change, old []string, token string) *changesv1.Change {
	if token == "" || !slices.Contains(old, sinceOf(change)) {
		return change
	}
	condition := &changesv1.Condition{Condition: &changesv1.Condition_UnchangedSince{UnchangedSince: token}}
	if change.GetRequire().GetEffectUnchangedSince() != "" {
		condition.Condition = &changesv1.Condition_EffectUnchangedSince{EffectUnchangedSince: token}
	}
	return &changesv1.Change{Change: &changesv1.Change_Require{Require: condition}}
}

// mustNotWait reports an error of a read that would hold back revocations if it were retried.
func mustNotWait(err error) bool {
	return syncing.IsPermanent(err) || status.Code(err) == codes.ResourceExhausted
}

// probeGrants returns the holdings of a row's preconditions, as far as they can be read.
func (s *Session) probeGrants(ctx context.Context, known holdings, r *row, renames []rowChange) (held []*holding, err error) {
	for _, g := range watched(r, renames) {
		h := &holding{Grant: g}
		if known[r.key][g].holding != nil {
			h.Items = known[r.key][g].Items
		} else if h.Items, err = s.outbox.readGrant(ctx, g); mustNotWait(err) {
			break
		} else if err != nil {
			return nil, err
		}
		held = append(held, h)
	}
	known.add(r.id, r.key, held)
	return held, nil
}

func (o *Outbox) readGrant(ctx context.Context, g grantKey) (items []*item, err error) {
	client := permissionsv1.NewPermissionsServiceClient(o.Conn)
	grant, err := client.GetUserPermissionsAndRolesOnResource(ctx, &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
		ProjectName: o.Project, UserId: g.Principal, ResourceUri: g.URI, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
		Stored: new(true),
	})
	for _, name := range grant.GetPermissions() {
		items = append(items, &item{Names: []string{name}})
	}
	for _, id := range grant.GetRoles() {
		role, err := client.GetRole(ctx, &permissionsv1.GetRoleRequest{
			ProjectName: o.Project, Id: id, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: grant.Token,
		})
		if err != nil {
			return nil, err
		}
		items = append(items, &item{true, []string{role.Name, id}})
	}
	return items, err
}

// probeUnchanged returns the tokens of a row's preconditions if a dry run shows that they hold. From then on they can count from the row's
// restrictions, which would otherwise make them fail.
func (s *Session) probeUnchanged(ctx context.Context, r *row) (tokens []string, err error) {
	var before earlyRecord
	_ = unpack(r.early, &before) // without it, the dry run fails
	req := &changesv1.ApplyRequest{ProjectName: s.outbox.Project, DryRun: true}
	for _, change := range r.request.Changes {
		if token := sinceOf(change); token != "" {
			tokens = append(tokens, token)
		}
		if c, _ := grantCondition(change); change != nil && c == nil {
			req.Changes = append(req.Changes, renewed(change, before.Unchanged, r.earlyToken))
		}
	}
	if len(tokens) == 0 || len(r.parts) == 0 {
		return nil, nil
	}
	if _, err = s.outbox.Remit.Apply(ctx, req); mustNotWait(err) {
		return nil, nil
	}
	return tokens, err
}
