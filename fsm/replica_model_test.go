package fsm

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// checkedRows returns what checks can read in a project, without what only waits for a sweep.
func checkedRows(p *Project) (all []string) {
	add := func(fields ...any) { all = append(all, fmt.Sprintln(fields...)) }
	existing := func(numbers []number) []number {
		return slices.DeleteFunc(slices.Clone(numbers), project.ViewOf(p).IsDeleted)
	}
	for x := range p.Permissions("") {
		add("permission", x.ID, x.Name, project.NumberOf(x), p.Requirements(x))
		for _, term := range p.Terms(x) {
			add("term", x.ID, term.Permission.ID, term.On, term.Never)
		}
	}
	for r := range field[base.OrderedMap[*Role]](p, "roles", "ids").From("") { // a replica has no names of roles
		rule := project.RuleOf(r)
		flattened := project.ViewOf(p).Evaluator(&project.AnyCondition).Flatten(rule)
		add("role", r.ID, project.NumberOf(r), existing(rule.Permissions), existing(rule.Includes), existing(flattened), project.ConditionTexts(r))
	}
	for g := range project.ViewOf(p).GrantIndex().Grants(index.Grant{}) {
		if numbers := existing(packed.Set(g.Value).Numbers()); len(numbers) > 0 && !project.ViewOf(p).IsDeletedGroup(g.Principal) {
			add("grant", g.Principal, g.Pattern, numbers)
		}
	}
	if memberships := project.ViewOf(p).Memberships(); memberships != nil {
		for m := range memberships.Grants(index.Grant{}) {
			if !project.ViewOf(p).IsDeletedGroup(m.Principal) && !project.ViewOf(p).IsDeletedGroup(m.Pattern) {
				add("member", m.Principal, m.Pattern)
			}
		}
	}
	add("links", slices.Collect(p.LinksFrom("/", Link{})))
	add("types", project.ViewOf(p).TypesContent())
	add("closed", slices.Collect(p.ClosedBelow("/", "")))
	add("stopped", slices.Collect(p.Stopped("")))
	for stop := range project.ViewOf(p).StopsIn("/") {
		add("resource stop", stop)
	}
	for _, provider := range providersIn(p) {
		memberships := slices.Collect(field[index.Index](provider, "memberships").Grants(index.Grant{}))
		add("provider", provider.Name, memberships, field[base.OrderedSet](provider, "deactivated", "OrderedSet").Len())
		for _, name := range provisionedNames {
			add("deactivated", name, hasDeactivated(p, provider.Person(name)))
		}
	}
	return all
}

func replicaRows(r *Replica) []string { return checkedRows(field[Project](r, "project")) }

func updateReplica(r *Replica, d *Delta) (*Replica, error) {
	u := r.Update()
	last, err := d.Encode(u.Add)
	if err == nil {
		err = u.Add(last)
	}
	if err != nil {
		return nil, err
	}
	return u.Finish()
}

// A followingReplica is a replica, and what a test knows about it.
type followingReplica struct {
	*Replica
	since Since
	rows  []string
}

// replicaComparer has two replicas of each project: one is updated after every command, and one at random intervals.
type replicaComparer struct {
	t         *testing.T
	r         *rand.Rand
	name      string
	replicas  map[Scope]*[2]followingReplica
	deleted   map[ID]bool
	mayReload uint64 // the last revision that justifies a reload, besides a restore
	counts    map[string]int
}

func newReplicaComparer(t *testing.T, history string, seed uint64, counts map[string]int) *replicaComparer {
	return &replicaComparer{
		t: t, r: rand.New(rand.NewPCG(seed, 59)), name: fmt.Sprint(history, " history ", seed), counts: counts,
		replicas: map[Scope]*[2]followingReplica{}, deleted: map[ID]bool{},
	}
}

func (c *replicaComparer) play(m *machine, commands ...*Command) (results []Result) {
	for _, command := range commands {
		result, s := m.play(command)[0], m.store.State()
		results = append(results, result)
		for _, change := range result.Changes {
			c.counts[string(change.Type)]++
			isUndelete := kindOf(command.Body) == KindUndeletePermission || kindOf(command.Body) == KindUndeleteRole
			if isUndelete && strings.Contains(change.Name, "@/") {
				c.counts["scoped undeletions"]++
			} else if isUndelete {
				c.counts["undeletions"]++
			}
			comesBack := change.Action == Created && c.deleted[change.ID] && !(isUndelete && s.HasExactHistory())
			if comesBack || change.Type == TypeProvider || change.Type == TypeCluster { // which can cut the history
				c.mayReload = s.Revision
			}
			if change.Action == Deleted && (change.Type == TypePermission || change.Type == TypeRole || change.Type == TypeProject) {
				c.deleted[change.ID] = true
			}
		}
		for o := range s.Organisations(ID{}) {
			for p := range o.Projects("") {
				if err := c.compareProject(s, o, p); err != nil {
					c.t.Fatalf("%s, revision %d, after %T: %v", c.name, s.Revision, command.Body, err)
				}
			}
		}
	}
	return results
}

func (c *replicaComparer) compareProject(s *State, o *Organisation, p *Project) error {
	if p.IsBuiltIn() || s.Level < base.LevelOfHistory {
		return nil
	}
	scope, want := Scope{Organisation: o.ID, Project: p.ID}, checkedRows(p)
	if c.replicas[scope] == nil {
		c.replicas[scope] = new([2]followingReplica)
	}
	for i := range 1 + c.r.IntN(8)/7 {
		f := &c.replicas[scope][i]
		next, err := c.update(f, s, o, p)
		if err != nil {
			return err
		}
		if f.Replica != nil && !slices.Equal(replicaRows(f.Replica), f.rows) {
			return errors.New("the update has changed the previous version")
		}
		if *f = (followingReplica{next, Since{Epoch: s.Epoch, Revision: s.Revision}, replicaRows(next)}); !slices.Equal(f.rows, want) {
			return fmt.Errorf("replica %d has %q in place of %q", i, rowsNotIn(f.rows, want), rowsNotIn(want, f.rows))
		}
		if err := c.compareDecisions(next, p); err != nil {
			return err
		}
	}
	return nil
}

func rowsNotIn(rows, others []string) []string {
	return slices.DeleteFunc(slices.Clone(rows), func(row string) bool { return slices.Contains(others, row) })
}

func (c *replicaComparer) update(f *followingReplica, s *State, o *Organisation, p *Project) (next *Replica, err error) {
	if f.Replica != nil && c.r.IntN(40) > 0 { // or its process starts again
		d, err := s.DeltaSince(o.ID, p, f.since, nil)
		if err == nil {
			next, err = updateReplica(f.Replica, d)
		}
		if !errors.Is(err, ErrReload) || c.mayReload <= f.since.Revision && s.Epoch == f.since.Epoch {
			c.counts["updates"]++
			return next, err
		}
		c.counts["reloads"]++
	}
	return updateReplica(nil, s.WholeDelta(p))
}

func (c *replicaComparer) compareDecisions(replica *Replica, p *Project) error {
	h, grants := projectHistory{r: c.r, acting: true}, slices.Collect(project.ViewOf(p).GrantIndex().Grants(index.Grant{}))
	for range min(len(grants), 4) {
		g := pick(c.r, grants)
		who := Subject{Principal: pick(c.r, []string{g.Principal, pick(c.r, modelPrincipals), "corp/" + pick(c.r, provisionedNames)})}
		h.drawActing(&rightsModel{}, &who)
		uris := []string{strings.ReplaceAll(g.Pattern, "*", "a"), h.uri(false, 3), "/linked" + strings.TrimSuffix(h.uri(false, 1), "/")}
		decide := func(check func(*Budget, Subject, []string, []string, func(string, string)) (Decision, error)) string {
			var used []string
			d, err := check(nil, who, uris, modelPermissions, func(holder, uri string) { used = append(used, holder, uri) })
			c.counts["checks that use a grant"] += min(len(used), 1)
			return fmt.Sprint(d, used, err)
		}
		if got, want := decide(replica.Check), decide(p.CheckWithin); got != want {
			return fmt.Errorf("check %+v on %q: got %s, want %s", who, uris, got, want)
		}
	}
	return nil
}

var provisionedNames = []string{"a", "A", "b", "c"}

// drawProvisioning returns a command about a provider's people. Grants in two projects make renames and deletions take several commands.
func drawProvisioning(m *machine, r *rand.Rand, projects []Scope, byExternalID bool) *Command {
	if _, exists := m.store.State().FindProvider(m.scope.Organisation, "corp"); !exists {
		return byCluster(m.provider("corp", withSCIM, func(s *ProviderSettings) { s.UsersByExternalID = byExternalID }))
	}
	id, name := pick(r, []byte{1, 1, 2, 100, 101}), pick(r, provisionedNames)
	switch n := r.IntN(100); {
	case n < 1:
		return byCluster(&DeleteProvider{Organisation: m.scope.Organisation, Name: "corp"})
	case n < 8:
		return by(emptyKey, &DeletePushed{m.scope.Organisation, ID{id}, id >= 100})
	case n < 10:
		return byCluster(&StopOnResource{Scope: pick(r, projects), Principal: "corp/" + name, URI: "/a", Started: r.IntN(2) == 0})
	case n < 14:
		return byCluster(&Stop{m.scope, "corp/" + name, r.IntN(3) > 0})
	case n < 20:
		return byCluster(&AddMembers{m.scope, pick(r, modelGroups), []string{"corp/" + name}})
	case n < 50:
		return byCluster(&PutGrant{pick(r, projects), pick(r, []string{"corp/", "corp/", "group:corp/"}) + name, "/a", []ID{{0xf0, 15: 0xf0}}, nil})
	}
	push := m.push(id, name)
	if push.Fields.ExternalID, push.Fields.Deactivated = pick(r, provisionedNames), !push.IsGroup && r.IntN(2) == 0; push.IsGroup {
		push.Join, push.Leave = []ID{{byte(1 + r.IntN(3))}}, []ID{{byte(1 + r.IntN(3))}}
	}
	return by(emptyKey, push)
}

// runMixedHistory adds links, a provider and restores to a history of removals. Its model only guides what is drawn.
func (c *replicaComparer) runMixedHistory(seed uint64) {
	m, r := newMachine(c.t), rand.New(rand.NewPCG(seed, 7))
	h := &removalHistory{projectHistory{r: r, scope: m.scope, public: true, acting: seed%2 == 1, scoped: seed%3 == 0}, newRightsModel(), map[ID]bool{}}
	for _, o := range h.setUp() {
		m.must(o.body)
		o.apply(h.model)
	}
	other := Scope{Organisation: m.scope.Organisation, Project: ID{70}}
	m.apply(newKey(builtInScope, emptyKey, ID{}), &CreateProject{other, "other"},
		&PutPermission{other, ID{0xf0, 15: 0xf0}, "doc.read", "", nil}, &PutPermission{m.scope, ID{0xf0, 15: 0xf0}, "provisioned", "", nil})
	var backup []byte
	for step := range 250 {
		switch n, child := r.IntN(20), "/linked"+h.uri(false, 1); {
		case step == 220:
			backup = snapshotOf(c.t, m.store.State().Backup())
		case step == 230:
			c.play(m, restoreOf(rootID, backup, MaxChunkBytes)...)
		case n == 0:
			c.play(m, byCluster(&LinkResource{m.scope, child, h.uri(false, 1), nil, false}))
		case n == 1:
			link := pick(r, append(slices.Collect(m.project().LinksFrom("/", Link{})), Link{}))
			c.play(m, byCluster(&UnlinkResource{m.scope, link.Child, link.Parent}))
		case n < 9:
			if c.play(m, drawProvisioning(m, r, []Scope{m.scope, other}, seed%4 == 2))[0].More {
				c.counts["unfinished provisioning"]++
			}
		default:
			if body, apply, succeeds := h.next(h.now()); c.play(m, byCluster(body))[0].Err == nil && succeeds {
				apply()
			}
		}
	}
}

// runUndeleteHistory deletes and undeletes a few permissions and roles, and changes their grants meanwhile. The level is 23 at first.
func (c *replicaComparer) runUndeleteHistory(seed uint64) {
	m, r := newFixtureAt(c.t, 23), rand.New(rand.NewPCG(seed, 24))
	names := map[ID]string{editorID: "editor", viewerID: "viewer", {31}: "a@/a", {32}: "b@/a/b", {33}: "c@/b"}
	roles, group := []ID{editorID, viewerID, {31}, {32}, {33}}, "group:g@/a"
	for _, id := range roles[2:] {
		m.must(&PutScopedRole{m.scope, id, names[id], "", []ID{readID, writeID}, nil, nil})
	}
	for step := range 200 {
		role, who := pick(r, roles), pick(r, []string{"usr_1", "usr_2", group})
		uri, to := pick(r, []string{"/a", "/a/b", "/a/b/c", "/a/c", "/a/*", "/b", "/ab"}), pick(r, []string{"/a/b/d", "/a/c", "/b/c", "/c"})
		grant := byCluster(&PutGrant{m.scope, who, uri, []ID{readID}[:r.IntN(3)/2], []ID{role}})
		grant.Envelope.Until = pick(r, []int64{0, 0, 50})
		if step == 40 {
			m.must(&RaiseLevel{24})
		}
		c.play(m, grant, byCluster(pick(r, []Body{
			&DeleteRole{m.scope, role}, &DeleteRole{m.scope, role}, &DeletePermission{m.scope, readID},
			&UndeleteRole{m.scope, role, names[role], ""}, &UndeleteRole{m.scope, role, names[role], ""},
			&UndeleteRole{m.scope, role, names[role], ""}, &UndeletePermission{m.scope, readID, "doc.read", "", false, nil},
			&UpdateRole{m.scope, role, "", "", []ID{writeID, readID}[:1+r.IntN(2)], &IncludedRoles{Roles: []ID{pick(r, roles)}}, nil},
			&ChangeDeletedInRole{m.scope, role, []ID{pick(r, roles), readID}[:r.IntN(3)], []ID{pick(r, roles), readID}[:r.IntN(3)]},
			&ChangeDeletedGrant{m.scope, who, uri, pick(r, []ID{role, readID}), r.IntN(2) == 0},
			&RemoveResource{m.scope, uri, false}, &MoveResource{m.scope, uri, to}, &RemovePrincipal{m.scope, who}, &EndAccess{m.scope, 50},
			&PutScopedGroup{m.scope, group, ""}, &DeleteGroup{m.scope, group, false},
		})))
		if step == 120 {
			m.must(&RaiseLevel{25})
		} else if required := []RequiredPermission{{ID: shareID, On: pick(r, []string{"", "/*"})}}; step > 120 {
			c.play(m, byCluster(pick(r, []Body{
				&UpdateRules{Scope: m.scope, Permission: readID, Add: required}, &UpdateRules{Scope: m.scope, Permission: readID, Remove: required},
				&UndeletePermission{m.scope, readID, "doc.read", "", false, &PermissionRules{Requirements: required}},
				m.stopOn(who, uri), m.stopOn(Everyone, uri, writeID), m.startOn(who, uri), &RemoveResource{m.scope, uri, true},
			})))
		}
	}
}

func TestReplicaHistories_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	counts := map[string]int{}
	for seed := range basetest.Sized[uint64](20, 1000) {
		newReplicaComparer(t, "mixed", seed, counts).runMixedHistory(seed)
		newReplicaComparer(t, "undelete", seed, counts).runUndeleteHistory(seed)
		cluster, expiry := correctState(), correctState()
		cluster.play, expiry.play = newReplicaComparer(t, "cluster", seed, counts).play, newReplicaComparer(t, "expiry", seed, counts).play
		if err := errors.Join(
			runClusterHistory(t, seed, cluster, &clusterCounts{codes: map[Code]int{}}), runExpiryHistory(t, seed, expiry, newExpiryCounts()),
		); err != nil {
			t.Fatalf("history %d: %v", seed, err)
		}
	}
	t.Log(counts)
	for _, name := range []RecordType{
		TypePermission, TypeRole, TypeGrant, TypeGroup, TypeMembership, TypeResource, TypeResourceStop, TypePrincipal, TypeLink, TypeBackup, TypeProvider,
		TypePushedUser, TypePushedGroup, TypePushedMembership, "unfinished provisioning", "checks that use a grant", "reloads",
		"undeletions", "scoped undeletions",
	} {
		if counts[string(name)] < 20 {
			t.Errorf("%s: %d are too few to say much", name, counts[string(name)])
		}
	}
}
