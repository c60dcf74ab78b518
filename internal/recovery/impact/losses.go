package impact

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
)

// A LossKind says what is destroyed.
type LossKind string

// These are the kinds of losses.
const (
	LostOrganisation LossKind = "organisation"
	LostProject      LossKind = "project"
	LostProvider     LossKind = "provider"
	LostKey          LossKind = "key"
	LostDeployment   LossKind = "deployment"
	LostMapping      LossKind = "mapping"
)

// lossOrder is the order in which losses can be replaced: a relay needs a key, which needs a project.
var lossOrder = []LossKind{LostOrganisation, LostProject, LostProvider, LostKey, LostDeployment, LostMapping}

const (
	// newerSnapshot stands for a snapshot of the current state in commands.
	newerSnapshot = "newer.remit"
	// firstProject is the project that remit organisation create makes.
	firstProject = "default"
)

// A Loss is something that exists now, is gone afterwards, and breaks whoever uses it.
type Loss struct {
	Kind LossKind `json:"kind"`
	Location
	Name string `json:"name"`
	ID   string `json:"id,omitempty"`
	// Detail says what it is, such as the kind of a key and its admin role.
	Detail string   `json:"detail,omitempty"`
	Notes  []string `json:"notes,omitempty"`
	// Commands replace it. They take an owner key of its organisation, unless a note says otherwise.
	Commands []string `json:"commands,omitempty"`
}

// A Location is an organisation, or one of its projects.
type Location struct {
	OrganisationID string `json:"organisation_id"`
	Organisation   string `json:"organisation_name"`
	Project        string `json:"project_name,omitempty"`
}

// A ProjectLoss counts the records that a project loses, and the lifted restrictions that it gets back, by the names in lossNouns.
type ProjectLoss struct {
	Location
	Counts map[string]int `json:"counts"`
}

func locationOf(o *fsm.Organisation, project string) Location {
	return Location{OrganisationID: o.ID.String(), Organisation: o.Name, Project: project}
}

func (r *Report) addLosses(s States) {
	byName := restoredByName(s)
	for o := range s.Current.Organisations(fsm.ID{}) {
		restored, exists := s.After.Organisation(o.ID)
		if same := byName[o.Name]; !exists && len(same) == 1 {
			restored, exists = same[0], true
		}
		if !exists {
			restored = &fsm.Organisation{}
			r.Destroyed = append(r.Destroyed, Loss{
				Kind: LostOrganisation, Location: locationOf(o, ""), Name: o.Name, ID: o.ID.String(),
				Notes:    []string{"The command takes a cluster key, and prints the organisation's new owner key."},
				Commands: []string{cli.Command("organisation create", []string{o.Name})},
			})
		}
		r.addProviders(o, restored)
		for p := range o.Projects("") {
			r.addKeys(s, o, p)
			same, hasProject := restored.Project(p.Name)
			if !hasProject {
				same = &fsm.Project{}
			}
			if !hasProject && !p.IsBuiltIn() {
				r.Destroyed = append(r.Destroyed, lostProject(o, p, !exists))
			}
			r.addDeployments(o, p, same)
			var counts map[string]int
			if p.IsBuiltIn() {
				counts = countLostAdminGrants(p, same, restored)
			} else {
				counts = countLost(p, same)
			}
			if len(counts) > 0 {
				r.LostRecords = append(r.LostRecords, ProjectLoss{locationOf(o, p.Name), counts})
			}
		}
	}
	slices.SortStableFunc(r.Destroyed, func(a, b Loss) int {
		return cmp.Compare(slices.Index(lossOrder, a.Kind), slices.Index(lossOrder, b.Kind))
	})
}

// restoredByName returns the restored organisations that do not exist now. In the backup of another cluster, they take the place of those
// with the same names.
func restoredByName(s States) map[string][]*fsm.Organisation {
	byName := map[string][]*fsm.Organisation{}
	for o := range s.After.Organisations(fsm.ID{}) {
		if _, exists := s.Current.Organisation(o.ID); !exists {
			byName[o.Name] = append(byName[o.Name], o)
		}
	}
	return byName
}

func lostProject(o *fsm.Organisation, p *fsm.Project, isOrganisationLost bool) Loss {
	loss := Loss{Kind: LostProject, Location: locationOf(o, p.Name), Name: p.Name, ID: p.ID.String()}
	if !isOrganisationLost || p.Name != firstProject {
		loss.Commands = append(loss.Commands, cli.Command("project create", []string{p.Name}))
	}
	if p.HasMappings() { // a copy of a mapped record could outlive its row
		loss.Notes = append(loss.Notes, "Its relay loads the mapped records again. Repeat the changes that were made by hand.")
		return loss
	}
	if len(countLost(p, &fsm.Project{})) > 0 {
		export := cli.Command("export", nil,
			"--backup", newerSnapshot, "--organisation", o.ID.String(), "--project", p.Name, "--format", "yaml")
		loss.Commands = append(loss.Commands, export+" | "+cli.Command("apply", nil, "-f", "-", "--project", p.Name))
	}
	return loss
}

func (r *Report) addDeployments(o *fsm.Organisation, p, restored *fsm.Project) {
	deploy := []string{cli.Command("deploy", nil, "--project", p.Name)}
	for _, d := range p.Deployments() {
		loss := Loss{Kind: LostDeployment, Location: locationOf(o, p.Name), Name: d.Name, Commands: deploy}
		loss.Notes = []string{"Run the command in the directory with its files."}
		same := restored.Deployment(d.Name)
		if same != nil {
			loss.Detail = "goes back to earlier files"
		}
		if same == nil || same.FilesVersion != d.FilesVersion {
			r.Destroyed = append(r.Destroyed, loss)
		}
	}
	for m := range p.Mappings() {
		if restored.Mapping(m.Cursor) == nil {
			r.Destroyed = append(r.Destroyed, Loss{
				Kind: LostMapping, Location: locationOf(o, p.Name), Name: m.Name(),
				Notes: []string{"Its relay loads it again, once it has a working key and the policy is back. See remit sync status."},
			})
		}
	}
}

// lossNouns has the keys of ProjectLoss.Counts, in the order in which they are printed.
var lossNouns = []struct{ key, one, many string }{
	{string(kindGrant), "grant", "grants"},
	{"admin_grant", "admin grant", "admin grants"},
	{string(kindMembership), "membership", "memberships"},
	{string(kindLink), "link", "links"},
	{"group", "group", "groups"},
	{"role", "role", "roles"},
	{"permission", "permission", "permissions"},
	{string(kindRolePermission), "permission of a role", "permissions of roles"},
	{"display_name", "display name", "display names"},
	{"opened_resource", "opening of a closed resource", "openings of closed resources"},
	{"resumed_principal", "resumption of a stopped principal", "resumptions of stopped principals"},
}

// countLost counts what a project has, and its restored version lacks.
func countLost(p, restored *fsm.Project) map[string]int {
	counts := map[string]int{}
	count := func(key string, isLost bool) {
		if isLost {
			counts[key]++
		}
	}
	for d := range onlyIn(p, restored) {
		counts[string(d.Kind)]++
	}
	for group := range p.Groups("") {
		_, exists := restored.Group(group.Name)
		count("group", !exists)
	}
	for role := range p.Roles("") {
		_, exists := restored.Role(role.ID.String())
		count("role", !exists)
	}
	for permission := range p.Permissions("") {
		_, exists := restored.Permission(permission.ID.String())
		count("permission", !exists)
	}
	for named := range p.NamedResources("/", "") {
		count("display_name", restored.DisplayName(named.URI) == "")
	}
	for uri := range restored.ClosedBelow("/", "") {
		count("opened_resource", !p.IsClosed(uri))
	}
	for principal := range restored.Stopped("") {
		count("resumed_principal", !p.HasStop(principal))
	}
	return counts
}

// countLostAdminGrants is countLost for the built-in project. It omits the grants of lost keys, which are listed with those.
func countLostAdminGrants(p, restored *fsm.Project, in *fsm.Organisation) map[string]int {
	isRestoredKey := map[string]bool{}
	for project := range in.Projects("") {
		for key := range project.Keys("") {
			isRestoredKey[fsm.KeyPrincipal(key.ID)] = true
		}
	}
	counts := map[string]int{}
	for d := range grantsOnlyIn(p, restored) {
		if who := d.subject.who; !fsm.IsKeyPrincipal(who) || isRestoredKey[who] {
			counts["admin_grant"]++
		}
	}
	return counts
}
