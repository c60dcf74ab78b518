package impact

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
)

// newKey stands for the principal of a replacement in commands.
const newKey = "key:NEW_ID"

func works(s *fsm.State, key *fsm.Key) bool {
	_, _, ok := s.Key(key.Hash)
	return ok
}

// addKeys adds the keys of a project that stop working, and those that work afterwards although the backup lacks them.
func (r *Report) addKeys(s States, o *fsm.Organisation, p *fsm.Project) {
	earlier := readEarlierKeys(s, o, p)
	for key := range p.Keys("") {
		if !works(s.Current, key) || key.Hash == s.AddedKey || works(s.After, key) && works(s.Backup, key) {
			continue
		}
		loss := describeKey(s.Current, o, key)
		switch {
		case works(s.After, key):
			loss.Notes, loss.Commands = nil, nil
			r.KeptKeys = append(r.KeptKeys, loss)
			continue
		case s.After.IsStoppedKey(key.Hash):
			loss.Notes = []string{"It is stopped in the backup, and works again after the command."}
			loss.Commands = []string{cli.Command("start", []string{stoppedPrincipal(s.After, key)}, "--project", key.Project)}
		default:
			loss.Notes = append(earlier.notesOn(key), loss.Notes...)
		}
		r.Destroyed = append(r.Destroyed, loss)
	}
}

// stoppedPrincipal returns whose stop keeps a key from working: its own, or that of its actor.
func stoppedPrincipal(s *fsm.State, key *fsm.Key) string {
	o, _ := s.Organisation(key.Organisation)
	p, _ := o.Project(key.Project)
	if key.Actor != "" && p.IsStopped(key.Actor) {
		return key.Actor
	}
	return fsm.KeyPrincipal(key.ID)
}

// earlierKeys are the keys that work in the backup's version of a project. A lost key may have replaced one of them.
type earlierKeys struct {
	States
	byName map[string]*fsm.Key
	// retired are those that no longer work, and whose name no working key has taken.
	retired []string
}

func readEarlierKeys(s States, o *fsm.Organisation, p *fsm.Project) *earlierKeys {
	e := &earlierKeys{States: s, byName: map[string]*fsm.Key{}}
	earlierProject, ok := projectIn(s.Backup, fsm.Scope{Organisation: o.ID, Project: p.ID})
	if !ok {
		return e
	}
	isInUse := map[string]bool{}
	for key := range p.Keys("") {
		isInUse[key.Name] = isInUse[key.Name] || works(s.Current, key)
	}
	for key := range earlierProject.Keys("") {
		if !works(s.Backup, key) {
			continue
		}
		if other := e.byName[key.Name]; other == nil || works(s.Current, other) { // a retired one says more
			e.byName[key.Name] = key
		}
		if !isInUse[key.Name] {
			e.retired = append(e.retired, key.Name)
		}
	}
	return e
}

// notesOn says whether the service of a lost key has an earlier one to go back to.
func (e *earlierKeys) notesOn(key *fsm.Key) []string {
	previous := e.byName[key.Name]
	switch {
	case previous == nil && len(e.retired) > 0:
		names := cli.NameList(e.retired[:min(len(e.retired), maxExamples)])
		return []string{"If it has replaced a key that is no longer valid, such as " + names + ", its service has no working key."}
	case previous == nil || previous.ID == key.ID:
		return nil
	}
	id := previous.ID.String()
	switch {
	case !works(e.After, previous):
		return []string{"Its service has no working key: it has replaced key " + id + ", which stays invalid."}
	case !works(e.Current, previous):
		return []string{"Its service has no working key once the revocations are repeated: it has replaced key " + id + "."}
	}
	return []string{"The earlier key with this name, " + id + ", still works."}
}

// An adminGrant is one admin role or permission of a key.
type adminGrant struct {
	flag, name string
	on         string // below the organisation, as in remit admin grant
	until      int64
}

func adminGrantsOf(o *fsm.Organisation, key *fsm.Key) (all []adminGrant) {
	admin, _ := o.Project(fsm.BuiltInProject)
	principal := fsm.KeyPrincipal(key.ID)
	for g := range admin.Grants(principal, "") {
		on := cmp.Or(strings.TrimPrefix(g.URI, fsm.ManagementURI(o.ID)), "/")
		for _, role := range g.Roles {
			all = append(all, adminGrant{"--role", role.Name, on, admin.RoleEnd(principal, g.URI, role)})
		}
		for _, permission := range g.Permissions {
			all = append(all, adminGrant{"--permission", permission.Name, on, admin.PermissionEnd(principal, g.URI, permission)})
		}
	}
	return all
}

// scopeGrants are what remit key create --scope gives a key beside its admin role.
var scopeGrants = []adminGrant{{"--permission", "permission.get", "/permission", 0}, {"--permission", "role.get", "/role", 0}}

// takeAdminRole returns the admin role and the scope that remit key create can give, and the grants that remain. The replacement must not
// get more than the key has.
func takeAdminRole(key *fsm.Key, grants []adminGrant) (role, scope string, rest []adminGrant) {
	withoutScopeGrants := slices.DeleteFunc(slices.Clone(grants), func(g adminGrant) bool { return slices.Contains(scopeGrants, g) })
	mayHaveScope := key.Project != fsm.BuiltInProject && len(withoutScopeGrants) == len(grants)-len(scopeGrants)
	for _, g := range grants {
		if g.flag != "--role" || g.until != 0 {
			continue
		}
		isTaken := func(other adminGrant) bool { return other == g }
		if g.on == "/" {
			return g.name, "", slices.DeleteFunc(grants, isTaken)
		}
		if below, ok := strings.CutPrefix(g.on, "/project/"+key.Project+"/resource/"); ok && mayHaveScope && !strings.Contains(below, "*") {
			return g.name, "/" + below, slices.DeleteFunc(withoutScopeGrants, isTaken)
		}
	}
	return "", "", grants
}

// describeKey returns a key with the commands that create one like it.
func describeKey(s *fsm.State, o *fsm.Organisation, key *fsm.Key) Loss {
	loss := Loss{Kind: LostKey, Location: locationOf(o, ""), Name: key.Name, ID: key.ID.String()}
	if provider, isSCIM := o.PushingProvider(key.ID); isSCIM {
		loss.Detail = "SCIM key of provider " + provider.Name
		loss.Commands = []string{cli.Command("login scim", []string{provider.Name},
			"--users-by", scimAttribute(provider.UsersByExternalID), "--groups-by", scimAttribute(provider.GroupsByExternalID))}
		return loss
	}

	command := "admin key create"
	var flags []string
	switch {
	case key.Backup:
		loss.Detail = "backup key"
		flags = []string{"--backup"}
	case s.IsOperator(key.ID):
		loss.Detail = "cluster key"
		flags = []string{"--cluster"}
	case key.Project == fsm.BuiltInProject:
		loss.Detail = "organisation key"
	default:
		loss.Detail = "project key"
		loss.Project = key.Project
		command = "key create"
		flags = []string{"--project", key.Project}
	}
	if key.Backup || s.IsOperator(key.ID) {
		loss.Notes = append(loss.Notes, "The command takes a cluster key.")
	}
	role, scope, grants := takeAdminRole(key, adminGrantsOf(o, key))
	if role != "" {
		loss.Detail += ", admin role " + role
		flags = append(flags, "--admin-role", role)
	}
	if scope != "" {
		loss.Detail += " on " + scope
		flags = append(flags, "--scope", scope)
	}
	if key.Actor != "" {
		loss.Detail += ", bound to " + key.Actor
		flags = append(flags, "--actor", key.Actor)
	}
	loss.Commands = []string{cli.Command(command, []string{key.Name}, append(flags, untilFlag(key.Until)...)...)}

	if len(grants) > 0 {
		loss.Detail += ", " + cli.Count(len(grants), "admin grant")
		loss.Notes = append(loss.Notes, "NEW_ID stands for the ID that the first command prints.")
	}
	for _, g := range grants {
		grantFlags := append([]string{g.flag, g.name, "--on", g.on}, untilFlag(g.until)...)
		loss.Commands = append(loss.Commands, cli.Command("admin grant", []string{newKey}, grantFlags...))
	}
	if key.RateLimits != (fsm.RateLimits{}) {
		loss.Notes = append(loss.Notes, "It has rate limits of its own. Set them again with remit limits.")
	}
	return loss
}

func scimAttribute(isExternalID bool) string {
	if isExternalID {
		return "external-id"
	}
	return "name"
}

func untilFlag(until int64) []string {
	if until == 0 {
		return nil
	}
	return []string{"--until", time.UnixMilli(until).UTC().Format(time.RFC3339)}
}
