package databases

import (
	"fmt"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	// drillUsers is how many users each project has, and how many members the mapping has. Each removal takes the next one.
	drillUsers = 50
	// deletedMember has a row that is deleted by mistake, and lateMember one that a recovery loses.
	deletedMember = drillUsers + 1
	lateMember    = drillUsers + 2
)

const drillMapping = `
tenant: /ws/{ws}
tables:
  members:
    - grant: {to: "member:{id}", role: reader, on: .}
  suspensions:
    - stop: {who: "user:{name}", on: .}
`

// drillLeavers are offboarded after the mistake has taken their access, so no command changes any.
var drillLeavers = []struct{ user, resource, command string }{
	{"bruno", "/ws/1/wiki", "principal remove bruno --yes"},
	{"carla", "/ws/1/team", "revoke carla --on /ws/1 --below --yes"},
	{"dario", "/ws/1/team", "principal remove dario --on /ws/1 --yes"},
	{"elena", "/ws/1/wiki", "revoke elena --on /ws/1/wiki --yes"},
	{"fiona", "/ws/1/team", "revoke fiona --on /ws/1/team --yes"},
}

type drillProject struct {
	name string
	// checkKey is never rotated, so that every state of the cluster knows it.
	checkKey string
	// ownerKey is the one that the second organisation has now. It is empty in the first, where the operator's key works.
	ownerKey string
}

// env makes a command work in the project.
func (p *drillProject) env() []string {
	env := []string{"REMIT_PROJECT=" + p.name}
	if p.ownerKey != "" {
		env = append(env, "REMIT_KEY="+p.ownerKey)
	}
	return env
}

// An access is what a check asks for.
type access struct {
	project        *drillProject
	user, resource string
}

func (a access) String() string {
	return fmt.Sprintf("%s on %s in %s", a.user, a.resource, a.project.name)
}

func (d *drill) projects() []*drillProject { return []*drillProject{d.mapped, d.unmapped, d.foreign} }

func (p *drillProject) user(i int) access {
	if i == drillUsers { // whom the mistake removes
		return access{p, "user:last", "/ws/1/team"}
	}
	return access{p, fmt.Sprintf("user:%02d", i), fmt.Sprintf("/ws/1/doc/%02d", i)}
}

func (d *drill) member(i int) access { return access{d.mapped, fmt.Sprint("member:", i), "/ws/1"} }

// suspendedUser has a hand-made grant, and a row that stops her.
func (d *drill) suspendedUser() access { return access{d.mapped, "user:gina", "/ws/1/team"} }

// populate adds the replicas and the data, and waits until the backup has everything.
func (d *drill) populate() {
	d.join(action("remit join node1:7603 --addr node2:7601"), d.replicas...)
	d.createProjects()
	d.startMapping()
	d.prints("", "role create author --permission "+harness.Permission)
	roles := map[string]string{"/ws/1/wiki": "author", "/ws/1/team": "reader"}
	grantRole := func(user, resource string) {
		_, err := d.node.Assign(d.t.Context(), user, resource, nil, []string{roles[resource]})
		must(d.t, err)
	}
	grantRole("anna", "/ws/1/wiki")
	grantRole(d.suspendedUser().user, d.suspendedUser().resource)
	for _, leaver := range drillLeavers {
		grantRole(leaver.user, leaver.resource)
	}
	// The restore of a tenant gives access back only to those who are still in it.
	staying := []string{"fiona", d.suspendedUser().user}
	for i := range drillUsers + 1 {
		staying = append(staying, d.mapped.user(i).user)
	}
	for _, user := range staying {
		must(d.t, d.node.Grant(d.t.Context(), user, "/ws/1/lobby"))
	}
	d.awaitBackup()
}

func (d *drill) createProjects() {
	ctx := d.t.Context()
	unmapped := d.node.In("billing")
	must(d.t, unmapped.CreateProject(ctx))
	_, foreign, err := d.node.CreateOrganisation(ctx, "acme")
	must(d.t, err)
	fill := func(owner harness.Client) *drillProject {
		p := &drillProject{name: owner.Project}
		_, p.checkKey, err = owner.CreateKey(ctx, "checks")
		must(d.t, err)
		must(d.t, owner.CreatePermissions(ctx, harness.Permission))
		for i := range drillUsers + 1 {
			must(d.t, owner.Grant(ctx, p.user(i).user, p.user(i).resource))
		}
		return p
	}
	d.mapped = fill(d.node.Client)
	d.unmapped = fill(unmapped)
	d.foreign = fill(foreign)
	d.foreign.ownerKey = foreign.Key
	d.retiredKeys = []retiredKey{{d.unmapped, d.createKey(d.unmapped, "key create app --admin-role editor")}, {d.foreign, foreign.Key}}
}

// createKey runs a command that prints a secret.
func (d *drill) createKey(p *drillProject, line string) string {
	secret, err := harness.Run(d.command(d.t.Context(), line, p.env()...))
	must(d.t, err)
	return strings.TrimSpace(secret)
}

func (d *drill) startMapping() {
	d.prints("", "role create reader --permission "+harness.Permission)
	d.exec(`CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL)`)
	d.exec(`CREATE TABLE suspensions (name text PRIMARY KEY, ws int NOT NULL)`)
	d.exec(`INSERT INTO members SELECT generate_series(0, $1::int), 1`, drillUsers)
	d.insertTenantRows()
	d.install(drillMapping)
	d.relayKey = d.projectKey("editor")
	d.startRelay()
	d.awaitRelay()
}

// insertTenantRows adds those that damageTenant deletes.
func (d *drill) insertTenantRows() {
	d.exec(`INSERT INTO members VALUES ($1, 1)`, deletedMember)
	d.exec(`INSERT INTO suspensions VALUES ('gina', 1)`)
}
