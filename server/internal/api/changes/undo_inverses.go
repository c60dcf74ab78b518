package changes

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/undo"
)

// undoing collects the inverses of changes.
type undoing struct {
	now       convert.View
	time      time.Time // that has come, if any of the changes has an expiry
	changes   []*changesv1.Change
	of        []uint64         // the revision that each of them undoes
	merged    map[int][]uint64 // by place, the further revisions that a change of a link undoes
	conflicts []*changesv1.Conflict
	// These say what there is once the inverses so far are made, as far as it is not what there is now.
	roles      map[string]*permissionsv1.UpdateRoleRequest // by id
	conditions map[string][]string                         // of roles, by id
	records    map[string]*historyv1.Record                // permissions by id, and groups by name
	back       map[string]bool                             // the ids of what is not deleted any more
	groups     map[*changesv1.Change]bool                  // those of the changes that bring a deleted group back
	taken      map[string]uint64                           // the revisions of deleted groups that cannot come back, since other groups have their names
	// stuck are the groups that could not be deleted to make room for an earlier one of that name, whose members they must not get.
	stuck map[string]bool
}

func (u *undoing) conflict(revision uint64, reason, message string) {
	u.conflicts = append(u.conflicts, &changesv1.Conflict{Revision: revision, Reason: reason, Message: message})
}

// skip leaves out a change that failed, if a conflict is the reason, and notes that.
func (u *undoing) skip(place int, err error) bool {
	hasNoRoom := u.changes[place].GetLinkResource() != nil && reason.Of(rpc.StatusOf(err)) == "LIMIT_REACHED"
	if !isConflict(err) && !hasNoRoom {
		return false
	}
	for _, revision := range append([]uint64{u.of[place]}, u.merged[place]...) {
		u.conflict(revision, undo.ChangedSince, rpc.MessageOf(rpc.StatusOf(err)))
	}
	if name := u.changes[place].GetDeleteGroup().GetName(); u.records[name] != nil {
		u.stuck[name] = true
	}
	u.of[place] = 0
	return true
}

// noInverse stands for the conflict of a change that can never be undone.
const noInverse = "no inverse"

// add adds the inverse of a change, if it still does anything.
func (u *undoing) add(revision uint64, change *historyv1.Change) {
	if change.Action == historyv1.Action_DELETED && change.Id != "" && (u.keep(change.Id) || u.exists(&historyv1.NamedRecord{Id: change.Id})) {
		return // it is back
	}
	if !u.canReach(revision, change) {
		return
	}
	inverse, conflict := u.inverse(change)
	if conflict != "" && change.Type == historyv1.RecordType_GROUP && change.ComesBack {
		u.taken[change.Record.GetName()] = revision
	}
	if conflict == noInverse {
		message := "the change to " + change.Record.GetName() + " cannot be undone"
		if events.IsOfProvider(change.Type) {
			message += " here, because it belongs to an identity provider"
		}
		u.conflict(revision, undo.NotUndoable, message)
	} else if conflict != "" {
		u.conflict(revision, undo.ChangedSince, conflict)
	} else if inverse != nil {
		if update := inverse.GetUpdateRole(); update != nil && u.includesAny(update, change.RemovedPermissions) {
			// What an included role has becomes the role's own only before the role includes it.
			alone := &permissionsv1.UpdateRoleRequest{
				Id: update.Id, Name: update.Name, Description: update.Description, Permissions: update.Permissions, IncludedRoles: &permissionsv1.IncludedRoles{},
			}
			u.changes, u.of = append(u.changes, &changesv1.Change{Change: &changesv1.Change_UpdateRole{UpdateRole: alone}}), append(u.of, revision)
		}
		if gone := inverse.GetDeleteRole(); gone != nil { // it keeps its conditions until then, and if it comes back
			for i := len(u.changes) - 1; i >= 0; i-- {
				if c := u.changes[i].GetSetRoleConditions(); c != nil && c.Role == gone.Id {
					u.changes, u.of = slices.Delete(u.changes, i, i+1), slices.Delete(u.of, i, i+1)
				}
			}
		}
		u.changes, u.of = append(u.changes, inverse), append(u.of, revision)
	}
}

// addRelink adds a link, an unlink or a move. These come last, since add can change the places of earlier inverses.
func (u *undoing) addRelink(l undo.Relink) {
	link := &changesv1.LinkResourceRequest{ResourceUri: l.Child, ParentUri: l.To}
	inverse := &changesv1.Change{Change: &changesv1.Change_LinkResource{LinkResource: link}}
	if l.To == "" {
		inverse.Change = &changesv1.Change_UnlinkResource{UnlinkResource: &changesv1.UnlinkResourceRequest{ResourceUri: l.Child, ParentUri: l.From}}
	} else if l.From != "" {
		link.PreviousParentUri = &l.From
	}
	revisions := slices.Compact(slices.Sorted(slices.Values(l.Revisions)))
	u.merged[len(u.changes)] = revisions[1:]
	u.changes, u.of = append(u.changes, inverse), append(u.of, revisions[0])
}

// canReach reports whether the group of a grant or membership is still the same one. It also notes a conflict if a role or permission
// was deleted since: its grants cannot be changed, but they return with it.
func (u *undoing) canReach(revision uint64, change *historyv1.Change) bool {
	if change.Type != historyv1.RecordType_GRANT && change.Type != historyv1.RecordType_MEMBERSHIP {
		return true
	}
	for _, group := range []string{change.PrincipalId, change.Record.GetName()} {
		if deleted, ok := u.taken[group]; ok {
			if deleted != revision { // which has its conflict
				u.conflict(revision, undo.RemovedSince, fmt.Sprintf("%s was deleted at revision %d, "+
					"and the name now belongs to a different group", group, deleted))
			}
			return false
		}
	}
	if group := change.Record.GetName(); change.Type == historyv1.RecordType_MEMBERSHIP && change.Action == historyv1.Action_GRANTED {
		_, exists := u.now.Project.Group(group)
		return exists || u.records[group] != nil // otherwise, the membership went with it
	}
	for _, record := range slices.Concat(change.Permissions, change.Roles) {
		if u.exists(record) {
			continue
		}
		id, _ := fsm.ParseID(record.Id)
		if deleted, kept := u.now.State.Deletion(u.now.Project, id); kept {
			u.conflict(revision, undo.RemovedSince, fmt.Sprintf("%q was deleted at revision %d, and would be restored with the grants that it had then: "+
				"undo that revision too, and delete it again", record.Name, deleted))
			break
		}
	}
	return true
}

// includesAny reports whether a role that another one is to include has one of these permissions, once the inverses so far are made.
func (u *undoing) includesAny(update *permissionsv1.UpdateRoleRequest, permissions []*historyv1.NamedRecord) bool {
	seen := map[string]bool{}
	for next := update.IncludedRoles.Roles; len(next) > 0 && len(permissions) > 0; next = next[1:] {
		if seen[next[0]] {
			continue
		}
		seen[next[0]] = true
		role, known := u.roles[next[0]]
		if !known {
			role = u.role(next[0], "", "")
		}
		if slices.ContainsFunc(permissions, func(r *historyv1.NamedRecord) bool { return slices.Contains(role.Permissions, r.Id) }) {
			return true
		}
		next = slices.Concat(next, role.IncludedRoles.Roles)
	}
	return false
}

// keep leaves a role or permission as it is that came back after it was deleted, if both are undone.
func (u *undoing) keep(id string) bool {
	place := slices.IndexFunc(u.changes, func(c *changesv1.Change) bool {
		return c.GetDeleteRole().GetId() == id || c.GetDeletePermission().GetName() == id
	})
	if place < 0 {
		return false
	}
	u.changes, u.of = slices.Delete(u.changes, place, place+1), slices.Delete(u.of, place, place+1)
	return true
}

func (u *undoing) inverse(change *historyv1.Change) (inverse *changesv1.Change, conflict string) {
	created := change.Action == historyv1.Action_CREATED
	switch {
	case events.IsOfProvider(change.Type):
		return nil, noInverse
	case change.Type == historyv1.RecordType_GRANT:
		return u.inverseGrant(change), ""
	case change.Type == historyv1.RecordType_MEMBERSHIP:
		return u.inverseMembership(change), ""
	case change.Type == historyv1.RecordType_DISPLAY_NAME:
		set := &changesv1.SetDisplayNameRequest{ResourceUri: change.ResourceUri, DisplayName: change.Before.GetName()}
		if change.Action == historyv1.Action_DELETED {
			set.DisplayName = change.Record.GetName()
		}
		return &changesv1.Change{Change: &changesv1.Change_SetDisplayName{SetDisplayName: set}}, ""
	case change.Action == historyv1.Action_CLOSED:
		return &changesv1.Change{Change: &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: change.ResourceUri}}}, ""
	case change.Action == historyv1.Action_OPENED:
		return &changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: change.ResourceUri}}}, ""
	case change.Action == historyv1.Action_STOPPED:
		return &changesv1.Change{Change: &changesv1.Change_StartPrincipal{StartPrincipal: &accessv1.StartPrincipalRequest{PrincipalId: change.PrincipalId}}}, ""
	case change.Action == historyv1.Action_STARTED:
		return &changesv1.Change{Change: &changesv1.Change_StopPrincipal{StopPrincipal: &accessv1.StopPrincipalRequest{PrincipalId: change.PrincipalId}}}, ""
	case change.Type == historyv1.RecordType_PERMISSION && created:
		return &changesv1.Change{Change: &changesv1.Change_DeletePermission{DeletePermission: &permissionsv1.DeletePermissionRequest{Name: change.Id}}}, ""
	case change.Type == historyv1.RecordType_ROLE && created:
		return &changesv1.Change{Change: &changesv1.Change_DeleteRole{DeleteRole: &permissionsv1.DeleteRoleRequest{Id: change.Id}}}, ""
	case change.Type == historyv1.RecordType_GROUP && created:
		if u.forgetGroup(change.Record.GetName()) {
			return nil, ""
		}
		return &changesv1.Change{Change: &changesv1.Change_DeleteGroup{DeleteGroup: &accessv1.DeleteGroupRequest{Name: change.Record.GetName()}}}, ""
	case change.Type == historyv1.RecordType_API_KEY && created:
		return &changesv1.Change{Change: &changesv1.Change_InvalidateKey{InvalidateKey: &organisationv1.InvalidateAPIKeyRequest{Id: change.Id}}}, ""
	case change.Action == historyv1.Action_DELETED && (change.Type == historyv1.RecordType_ROLE || change.Type == historyv1.RecordType_PERMISSION):
		u.back[change.Id], u.records[change.Id] = true, change.Record
		if change.Type == historyv1.RecordType_ROLE {
			u.roles[change.Id] = u.role(change.Id, change.Record.GetName(), change.Record.GetDescription())
			u.conditions[change.Id] = change.Record.GetConditions()
		}
		return &changesv1.Change{Change: &changesv1.Change_Undelete{Undelete: &changesv1.UndeleteRequest{Id: change.Id}}}, ""
	case change.Action == historyv1.Action_DELETED && change.Type == historyv1.RecordType_GROUP && change.ComesBack:
		return u.recreateGroup(change.Record)
	case change.Action == historyv1.Action_UPDATED:
		return u.inverseUpdate(change)
	}
	return nil, noInverse
}

// recreateGroup brings a deleted group back. What it had comes next.
func (u *undoing) recreateGroup(group *historyv1.Record) (inverse *changesv1.Change, conflict string) {
	_, exists := u.now.Project.Group(group.Name)
	for _, c := range u.changes {
		if c.GetDeleteGroup().GetName() == group.Name && !u.stuck[group.Name] || c.GetCreateGroup().GetName() == group.Name {
			exists = c.GetCreateGroup() != nil
		}
	}
	if exists {
		return nil, group.Name + " was created again"
	}
	u.records[group.Name] = group
	inverse = &changesv1.Change{Change: &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: group.Name, Description: group.Description}}}
	u.groups[inverse] = true
	return inverse, ""
}

// forgetGroup leaves a group deleted that was created and deleted, if both are undone. What its name was granted comes back: it may
// have had that before.
func (u *undoing) forgetGroup(name string) bool {
	back := slices.IndexFunc(u.changes, func(c *changesv1.Change) bool { return c.GetCreateGroup().GetName() == name && u.groups[c] })
	if back < 0 {
		return false
	}
	changes, of := u.changes[:back], u.of[:back]
	for i, c := range u.changes[back:] {
		about := []string{c.GetCreateGroup().GetName(), c.GetAddMembers().GetName(), c.GetRemoveMembers().GetName()}
		if !slices.Contains(slices.Concat(about, c.GetAddMembers().GetMembers(), c.GetRemoveMembers().GetMembers()), name) {
			changes, of = append(changes, c), append(of, u.of[back+i])
		}
	}
	u.changes, u.of = changes, of
	return true
}

// exists reports whether there is a permission or role once the inverses so far are made.
func (u *undoing) exists(record *historyv1.NamedRecord) bool {
	_, isPermission := u.now.Project.Permission(record.Id)
	_, isRole := u.now.Project.Role(record.Id)
	return isPermission || isRole || u.back[record.Id]
}

// existing returns the ids of those permissions or roles that still exist.
func (u *undoing) existing(records []*historyv1.NamedRecord) (ids []string) {
	for _, r := range records {
		if u.exists(r) {
			ids = append(ids, r.Id)
		}
	}
	return ids
}

// expired reports whether an expiry has passed.
func (u *undoing) expired(record *historyv1.Record) bool {
	return record.GetUntil() != nil && !record.Until.AsTime().After(u.time)
}

// expiryText returns an expiry as a change has it: nil if there is none.
func expiryText(until *timestamppb.Timestamp) *string {
	if until == nil {
		return nil
	}
	return new(until.AsTime().Format(time.RFC3339Nano))
}

func (u *undoing) inverseGrant(change *historyv1.Change) *changesv1.Change {
	permissions, roles := u.existing(change.Permissions), u.existing(change.Roles)
	if len(permissions)+len(roles) == 0 {
		return nil // they are gone, and so is this
	}
	who := convert.PrincipalOf(change)
	grant := &changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		UserId: who, Everyone: change.Everyone, ResourceUri: change.ResourceUri, Permissions: permissions, Roles: roles,
	}}}
	revoke := &changesv1.Change{Change: &changesv1.Change_Revoke{Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
		UserId: who, Everyone: change.Everyone, ResourceUri: change.ResourceUri, Permissions: permissions, Roles: roles,
	}}}
	return u.giveOrTake(change, grant, revoke)
}

func (u *undoing) inverseMembership(change *historyv1.Change) *changesv1.Change {
	group, members := change.Record.GetName(), []string{change.PrincipalId}
	return u.giveOrTake(change,
		&changesv1.Change{Change: &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: group, Members: members}}},
		&changesv1.Change{Change: &changesv1.Change_RemoveMembers{RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: group, Members: members}}})
}

// giveOrTake returns what takes back a grant or membership that was given, taken away, or got another expiry.
func (u *undoing) giveOrTake(change *historyv1.Change, give, take *changesv1.Change) *changesv1.Change {
	switch before := change.Before; {
	case change.Action == historyv1.Action_GRANTED:
		return take
	case change.Action == historyv1.Action_REVOKED && u.expired(change.Record):
		return nil // it would have expired since
	case change.Action == historyv1.Action_REVOKED:
		give.Until = expiryText(change.Record.GetUntil())
		return give
	case u.expired(before):
		return take
	case change.Record.GetUntil() == nil || before.GetUntil() != nil && before.Until.AsTime().Before(change.Record.Until.AsTime()):
		take.Until = expiryText(before.GetUntil()) // it was given for longer
		return take
	default:
		give.Until = expiryText(before.GetUntil())
		return give
	}
}

func (u *undoing) inverseUpdate(change *historyv1.Change) (inverse *changesv1.Change, conflict string) {
	was, left := change.Before, change.Record
	switch change.Type {
	case historyv1.RecordType_PERMISSION:
		now, known := u.records[change.Id]
		if !known {
			permission, ok := u.now.Project.Permission(change.Id)
			if !ok {
				return nil, "permission " + left.GetName() + " no longer exists"
			}
			now = &historyv1.Record{Name: permission.Name, Description: permission.Description, Sensitive: permission.Sensitive}
		}
		if now.Name != left.GetName() || now.Description != left.GetDescription() || now.Sensitive != left.GetSensitive() {
			return nil, "permission " + now.Name + " has since been changed again"
		}
		u.records[change.Id] = was
		sensitive := was.GetSensitive()
		return &changesv1.Change{Change: &changesv1.Change_UpdatePermission{UpdatePermission: &permissionsv1.UpdatePermissionRequest{
			Name: change.Id, NewName: was.GetName(), Description: was.GetDescription(), Sensitive: &sensitive,
		}}}, ""
	case historyv1.RecordType_GROUP:
		now, known := u.records[left.GetName()]
		if group, ok := u.now.Project.Group(left.GetName()); ok && !known {
			now = &historyv1.Record{Name: group.Name, Description: group.Description}
		}
		if now == nil || now.Description != left.GetDescription() {
			return nil, "group " + left.GetName() + " has since been changed again"
		}
		u.records[left.GetName()] = was
		return &changesv1.Change{Change: &changesv1.Change_CreateGroup{CreateGroup: &accessv1.CreateGroupRequest{Name: was.GetName(), Description: was.GetDescription()}}}, ""
	case historyv1.RecordType_ROLE:
		if !slices.Equal(was.GetConditions(), left.GetConditions()) { // nothing else changes with them
			return u.inverseConditions(change)
		}
		return u.inverseRole(change)
	}
	return nil, noInverse
}

// inverseConditions gives a role the conditions that it had. They count together, so it is all or none.
func (u *undoing) inverseConditions(change *historyv1.Change) (inverse *changesv1.Change, conflict string) {
	now, known := u.conditions[change.Id]
	if !known {
		role, ok := u.now.Project.Role(change.Id)
		if !ok {
			return nil, "role " + change.Record.GetName() + " no longer exists"
		}
		now = convert.ConditionTexts(role)
	}
	if !slices.Equal(now, change.Record.GetConditions()) {
		return nil, "role " + change.Record.GetName() + " has since been given different conditions"
	}
	u.conditions[change.Id] = change.Before.GetConditions()
	return &changesv1.Change{Change: &changesv1.Change_SetRoleConditions{SetRoleConditions: &accessv1.SetRoleConditionsRequest{
		Role: change.Id, Conditions: change.Before.GetConditions(), Always: len(change.Before.GetConditions()) == 0,
	}}}, ""
}

// inverseRole gives a role back what it lost, and takes what it got. Other changes of the role stay.
func (u *undoing) inverseRole(change *historyv1.Change) (inverse *changesv1.Change, conflict string) {
	role, known := u.roles[change.Id]
	if !known {
		now, ok := u.now.Project.Role(change.Id)
		if !ok {
			return nil, "role " + change.Record.GetName() + " no longer exists"
		}
		role = u.role(change.Id, now.Name, now.Description)
	}
	if role.Name != change.Record.GetName() || role.Description != change.Record.GetDescription() {
		return nil, "role " + role.Name + " has since been given a different name or description"
	}
	next := &permissionsv1.UpdateRoleRequest{Id: change.Id, Name: change.Before.GetName(), Description: change.Before.GetDescription()}
	next.Permissions = exchanged(role.Permissions, change.Permissions, change.RemovedPermissions)
	next.IncludedRoles = &permissionsv1.IncludedRoles{Roles: exchanged(role.IncludedRoles.Roles, change.Roles, change.RemovedRoles)}
	u.roles[change.Id] = next
	isGone := func(id string) bool { return !u.exists(&historyv1.NamedRecord{Id: id}) }
	return &changesv1.Change{Change: &changesv1.Change_UpdateRole{UpdateRole: &permissionsv1.UpdateRoleRequest{
		Id: next.Id, Name: next.Name, Description: next.Description, Permissions: slices.DeleteFunc(slices.Clone(next.Permissions), isGone),
		IncludedRoles: &permissionsv1.IncludedRoles{Roles: slices.DeleteFunc(slices.Clone(next.IncludedRoles.Roles), isGone)},
	}}}, ""
}

// role returns what a role has itself, with what was deleted: an earlier change may bring that back.
func (u *undoing) role(text, name, description string) *permissionsv1.UpdateRoleRequest {
	role := &permissionsv1.UpdateRoleRequest{Id: text, Name: name, Description: description, IncludedRoles: &permissionsv1.IncludedRoles{}}
	id, _ := fsm.ParseID(text)
	permissions, roles := u.now.Project.OwnOf(id)
	for _, p := range permissions {
		role.Permissions = append(role.Permissions, p.String())
	}
	for _, r := range roles {
		role.IncludedRoles.Roles = append(role.IncludedRoles.Roles, r.String())
	}
	return role
}

// exchanged returns the ids without those that a change added, and with those that it removed.
func exchanged(ids []string, added, removed []*historyv1.NamedRecord) []string {
	all := slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return slices.ContainsFunc(added, func(r *historyv1.NamedRecord) bool { return r.Id == id })
	})
	for _, r := range removed {
		if !slices.Contains(all, r.Id) {
			all = append(all, r.Id)
		}
	}
	return all
}
