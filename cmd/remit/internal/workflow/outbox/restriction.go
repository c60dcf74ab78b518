package outbox

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// restrictionOf returns the part of a change that is applied early, or nil. A restriction only takes access away, has the same effect
// if it is repeated, and deletes nothing that another change could need.
func restrictionOf(change *changesv1.Change) *changesv1.Change {
	switch c := change.GetChange().(type) {
	case *changesv1.Change_DeletePermission, *changesv1.Change_DeleteRole, *changesv1.Change_DeleteGroup:
	case *changesv1.Change_LinkResource:
		if move := c.LinkResource; move.PreviousParentUri != nil && canonical(*move.PreviousParentUri) != canonical(move.ParentUri) {
			return &changesv1.Change{Change: &changesv1.Change_UnlinkResource{UnlinkResource: &changesv1.UnlinkResourceRequest{
				ProjectName: move.ProjectName, ResourceUri: move.ResourceUri, ParentUri: *move.PreviousParentUri,
			}}}
		}
	default:
		if planner.DirectionOfChange(change) == (fsm.Direction{MayRemove: true}) {
			return change
		}
	}
	return nil
}

// canonical returns a path as remit stores it, or as it is if it is invalid.
func canonical(uri string) string {
	if parsed, err := index.ParsePattern(uri); err == nil {
		return parsed
	}
	return uri
}

// A grantKey identifies what one principal is granted on one resource.
type grantKey struct{ Principal, URI string }

func grantKeyOf(request interface {
	GetUserId() string
	GetEveryone() bool
	GetResourceUri() string
}) grantKey {
	if request.GetEveryone() {
		return grantKey{fsm.Everyone, canonical(request.GetResourceUri())}
	}
	return grantKey{request.GetUserId(), canonical(request.GetResourceUri())}
}

// A subject names a record, or a class of them, so that an index can find the queued rows that concern it. A change is masked by every
// restriction with which it shares one. One mask too many is harmless, because that restriction is in effect anyway.
type subject struct{ kind, first, second string }

var (
	allRevocations = subject{kind: "revocations"}
	allRenames     = subject{kind: "renames"}
	allHoldings    = subject{kind: "holdings"}
)

func (g grantKey) subjects() []subject {
	return []subject{{"grant", g.Principal, g.URI}, {kind: "principal", first: g.Principal}}
}

func (g grantKey) holdingSubject() subject { return subject{"holding", g.Principal, g.URI} }

// principalSubject finds the holdings of a grant under its earlier paths, too.
func (g grantKey) principalSubject() subject { return subject{kind: "holdings of", first: g.Principal} }

// restricted returns the subjects of a restriction.
func restricted(restriction *changesv1.Change) (all []subject) {
	switch c := restriction.Change.(type) {
	case *changesv1.Change_Revoke:
		all = append(all, grantKeyOf(c.Revoke).subjects()[0], allRevocations)
	case *changesv1.Change_RemoveMembers:
		for _, member := range c.RemoveMembers.Members {
			all = append(all, subject{"member", c.RemoveMembers.Name, member})
		}
	case *changesv1.Change_RemovePrincipal:
		all = append(all, subject{kind: "principal", first: c.RemovePrincipal.PrincipalId})
	case *changesv1.Change_RemovePrincipalFromResource:
		all = append(all, subject{kind: "principal", first: c.RemovePrincipalFromResource.PrincipalId})
	case *changesv1.Change_UnlinkResource:
		all = append(all, subject{"link", canonical(c.UnlinkResource.ResourceUri), canonical(c.UnlinkResource.ParentUri)})
	case *changesv1.Change_StopPrincipal:
		all = append(all, subject{kind: "stop", first: c.StopPrincipal.PrincipalId})
	case *changesv1.Change_CloseResource:
		uri, _ := index.ParseURI(c.CloseResource.ResourceUri)
		all = append([]subject{{kind: "closed", first: uri}}, onAndAbove("closed below", uri)...)
	case *changesv1.Change_StopOnResource:
		stop := c.StopOnResource
		all = append(onAndAbove("stop below", stop.ResourceUri), subject{kind: "stop below", first: "/"}, stopSubject(stop))
		for _, name := range stop.Permissions { // an earlier row may be yet to create it
			all = append(all, subject{kind: "stopped permission", first: name})
		}
		if len(stop.Permissions) > 0 { // or to undelete it, by an ID
			all = append(all, allRevocations)
		}
	}
	return all
}

// onAndAbove returns a subject for a resource, and for each one between it and the root.
func onAndAbove(kind, resource string) (all []subject) {
	for uri, err := index.ParseURI(resource); err == nil && uri != ""; uri = uri[:strings.LastIndexByte(uri, '/')] {
		all = append(all, subject{kind: kind, first: uri})
	}
	return all
}

// stopSubject stands for all stops of one principal on one resource. Everyone has no name.
func stopSubject(request interface {
	GetPrincipalId() string
	GetResourceUri() string
}) subject {
	return subject{"stop on", request.GetPrincipalId(), canonical(request.GetResourceUri())}
}

// lifted returns the subjects of the restrictions that changes can lift.
func lifted(changes []*changesv1.Change) (all []subject) {
	var granted []grantKey
	for _, change := range changes {
		switch c := change.GetChange().(type) {
		case *changesv1.Change_Grant:
			granted = append(granted, grantKeyOf(c.Grant))
			all = append(all, grantKeyOf(c.Grant).subjects()...)
		case *changesv1.Change_AddMembers:
			for _, member := range c.AddMembers.Members {
				all = append(all, subject{"member", c.AddMembers.Name, member}, subject{kind: "principal", first: member})
			}
		case *changesv1.Change_LinkResource:
			all = append(all, subject{"link", canonical(c.LinkResource.ResourceUri), canonical(c.LinkResource.ParentUri)})
		case *changesv1.Change_StartPrincipal:
			all = append(all, subject{kind: "stop", first: c.StartPrincipal.PrincipalId})
		case *changesv1.Change_StartOnResource:
			all = append(all, stopSubject(c.StartOnResource))
		case *changesv1.Change_RemoveResource:
			if c.RemoveResource.RemoveStops {
				all = append(all, subject{kind: "stop below", first: canonical(c.RemoveResource.ResourceUri)})
			}
		case *changesv1.Change_CreatePermission:
			all = append(all, subject{kind: "stopped permission", first: c.CreatePermission.Name})
		case *changesv1.Change_OpenResource:
			all = append(all, subject{kind: "closed", first: canonical(c.OpenResource.ResourceUri)})
		case *changesv1.Change_Undelete:
			all = append(all, allRevocations)
		case *changesv1.Change_MoveResource: // of the grants that it moves, older ones were revoked under their earlier names
			from, to := canonical(c.MoveResource.ResourceUri), canonical(c.MoveResource.NewResourceUri)
			all = append(all, subject{kind: "closed below", first: from}, subject{kind: "stop below", first: from})
			for i, g := range granted {
				if index.Covers(from, g.URI) {
					granted[i].URI = to + strings.TrimPrefix(g.URI, from)
					all = append(all, granted[i].subjects()[0])
				}
			}
		}
	}
	return all
}

// isRename reports whether a change can give a path, a role or a permission another name.
func isRename(c *changesv1.Change) bool {
	return c.GetMoveResource() != nil || c.GetUpdateRole().GetName() != "" || c.GetUpdatePermission().GetNewName() != ""
}

// beforeRename returns a restriction on what is still under its old name, or nil. takesMore reports that the restriction itself uses the
// old name, and so also takes what the rename should have carried away.
func beforeRename(restriction, rename *changesv1.Change) (earlier *changesv1.Change, takesMore bool) {
	if move := rename.GetMoveResource(); move != nil {
		return beforeMove(restriction, canonical(move.ResourceUri), canonical(move.NewResourceUri))
	}
	names, from, to := restriction.GetRevoke().GetRoles(), rename.GetUpdateRole().GetId(), rename.GetUpdateRole().GetName()
	permission := rename.GetUpdatePermission()
	if permission != nil {
		names, from, to = permissionsOf(restriction), permission.Name, permission.NewName
	}
	if _, isID := fsm.ParseID(from); !slices.Contains(names, to) {
		return nil, !isID && slices.Contains(names, from)
	}
	earlier = proto.CloneOf(restriction)
	if stop := earlier.GetStopOnResource(); stop != nil {
		stop.Permissions = []string{from}
		return earlier, false
	}
	revoke := earlier.GetRevoke()
	if revoke.Roles, revoke.Permissions = []string{from}, nil; permission != nil {
		revoke.Roles, revoke.Permissions = nil, []string{from}
	}
	return earlier, false
}

// permissionsOf returns those that a restriction revokes or stops.
func permissionsOf(restriction *changesv1.Change) []string {
	if stop := restriction.GetStopOnResource(); stop != nil {
		return stop.Permissions
	}
	return restriction.GetRevoke().GetPermissions()
}

func beforeMove(restriction *changesv1.Change, from, to string) (earlier *changesv1.Change, takesMore bool) {
	uri, old := pathOf(restriction), from
	if uri == nil {
		return nil, false
	}
	path := canonical(*uri)
	takesAllOf := func(below string) bool {
		return restriction.GetRemovePrincipalFromResource() != nil && index.Covers(path, below)
	}
	switch {
	case index.Covers(to, path):
		old += strings.TrimPrefix(path, to)
	case !takesAllOf(to) || takesAllOf(from):
		return nil, index.Covers(from, path) || takesAllOf(from) && !takesAllOf(to)
	}
	earlier = proto.CloneOf(restriction)
	*pathOf(earlier) = old
	return earlier, false
}

// pathOf returns the resource of a restriction that a move would carry along, or nil. Linked resources cannot be moved.
func pathOf(restriction *changesv1.Change) *string {
	switch c := restriction.Change.(type) {
	case *changesv1.Change_Revoke:
		return &c.Revoke.ResourceUri
	case *changesv1.Change_CloseResource:
		return &c.CloseResource.ResourceUri
	case *changesv1.Change_StopOnResource:
		return &c.StopOnResource.ResourceUri
	case *changesv1.Change_RemovePrincipalFromResource:
		return &c.RemovePrincipalFromResource.ResourceUri
	}
	return nil
}
