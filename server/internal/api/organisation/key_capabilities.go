package organisation

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// maxKeyGrants is how many admin grants of a key its capabilities list.
const maxKeyGrants = 20

// capabilitiesOf says what a key of the caller's organisation can do now.
func capabilitiesOf(w *rpc.Work, key *fsm.Key) *organisationv1.KeyCapabilities {
	c := w.Call
	principal := fsm.KeyPrincipal(key.ID)
	can := &organisationv1.KeyCapabilities{State: stateOf(c, key)}
	isOperator := c.State.IsOperator(key.ID)
	_, isSCIMKey := c.Caller.Organisation.PushingProvider(key.ID)
	switch {
	case key.Invalidated:
		can.Summary = "nothing"
		return can
	case key.Backup:
		can.Summary = "snapshots only"
		return can
	case key.ID != c.Caller.ID() && !c.MaySee("principal.assignment.list", "principal", principal):
		can.Summary = "hidden from you"
		can.Hidden = true
		return can
	case isSCIMKey && !isOperator && !c.Caller.Organisation.IsOwner(key):
		can.Summary = "SCIM provisioning only"
		return can
	}

	builtIn, _ := c.Caller.Organisation.Project(fsm.BuiltInProject)
	builtIn = builtIn.WithBudget(w.Budget)
	root := fsm.ManagementURI(key.Organisation)
	var ofRoles, ofPermissions []string // roles say more, so they come first
	if isOperator {
		ofRoles = append(ofRoles, "cluster operations")
	}
	for g := range builtIn.Grants(principal, "") {
		if isInOtherProject(key, g.URI) {
			continue
		}
		if len(can.Assignments) == maxKeyGrants {
			can.MoreAssignments = true
			ofPermissions = append(ofPermissions, "…")
			break
		}
		assignment := assignmentMessage(builtIn, g)
		can.Assignments = append(can.Assignments, assignment)
		names := strings.Join(slices.Concat(assignment.Roles, assignment.Permissions), ", ")
		text := names + placeOf(key, strings.TrimPrefix(g.URI, root))
		if len(g.Roles) > 0 {
			ofRoles = append(ofRoles, text)
		} else {
			ofPermissions = append(ofPermissions, text)
		}
	}
	can.Summary = summarize(c.Caller.Organisation, key, append(ofRoles, ofPermissions...))
	return can
}

// summarize joins the descriptions of a key's admin grants, and says where the key can check if that is unusual.
func summarize(o *fsm.Organisation, key *fsm.Key, parts []string) string {
	grants := strings.Join(parts, "; ")
	switch {
	case key.IsConfined() && grants == "":
		return "tenant's key without a tenant: nothing"
	case key.IsConfined():
		return "tenant's key: " + grants
	case grants == "":
		return "checks only"
	case len(fsm.UnconfinedIn(o, key)) > 0:
		return "tenant's key that is not confined: " + grants
	}
	return grants
}

func stateOf(c *rpc.Call, key *fsm.Key) organisationv1.KeyState {
	switch {
	case key.Invalidated && key.Until != 0 && key.Until <= c.State.LastChanged():
		return organisationv1.KeyState_KEY_STATE_EXPIRED
	case key.Invalidated:
		return organisationv1.KeyState_KEY_STATE_INVALIDATED
	case c.State.IsStoppedKey(key.Hash):
		return organisationv1.KeyState_KEY_STATE_STOPPED
	case key.Unverified:
		return organisationv1.KeyState_KEY_STATE_UNVERIFIED
	}
	return organisationv1.KeyState_KEY_STATE_VALID
}

// isInOtherProject reports whether an admin grant is on a project in which the key is not valid, so that it gives the key nothing.
func isInOtherProject(key *fsm.Key, pattern string) bool {
	if key.Project == fsm.BuiltInProject || !index.Covers(fsm.ManagementURI(key.Organisation, "project"), pattern) {
		return false
	}
	_, overlaps := index.Meet(pattern, fsm.ManagementURI(key.Organisation, "project", key.Project))
	return !overlaps
}

// placeOf says where an admin grant applies, given its path below the organisation.
func placeOf(key *fsm.Key, path string) string {
	if path == "" || path == "/" {
		return ""
	}
	inProject, isInProject := strings.CutPrefix(path, "/project/")
	project, resource, isOnResource := strings.Cut(inProject, "/resource/")
	switch {
	case !isInProject || !isOnResource:
		return " on " + path
	case project == key.Project:
		return " on resource /" + resource
	}
	return " on resource /" + resource + " of project " + project
}

func assignmentMessage(builtIn *fsm.Project, g fsm.Grant) *organisationv1.Assignment {
	return &organisationv1.Assignment{
		ResourceUri: g.URI, Until: convert.Until(builtIn.GrantEnd(g)),
		Permissions: convert.All(g.Permissions, convert.PermissionName), Roles: convert.All(g.Roles, convert.RoleName),
	}
}
