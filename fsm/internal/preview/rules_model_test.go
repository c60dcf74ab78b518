package preview_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestEffectAgreesWithRulesModel: with requirements and stops, an effect reports nothing false, and covers every check that changes.
func TestEffectAgreesWithRulesModel(t *testing.T) {
	histories, seen := 0, map[string]int{}
	for seed := range RulesSeeds(testsize.Of(360, 100_000)) {
		h := NewRulesHistory(t, seed)
		if h.Moves = true; seed%360 >= 300 {
			h.AddTeams()
		}
		h.Steps(10 + h.Rand.IntN(30))
		compareEffects(h, seed%2 == 1, 2, seen)
		histories++
	}
	t.Logf("%d histories: %v", histories, seen)
	for _, name := range []string{
		"with requirements", "with combined conditions", "unmet", "through a link", "unlike everyone", "by a stop", "by a requirement",
		"depends on groups", "moved", "conflict", "no conflict", "direction: adds", "direction: removes", "direction: both",
	} {
		if seen[name] == 0 && histories >= 300 {
			t.Errorf("no history had the case %q", name)
		}
	}
}

func TestEffectAgreesWithRulesModelOfLimitedLinks(t *testing.T) {
	histories, seen := 0, map[string]int{}
	for seed := range RulesSeeds(testsize.Of(1000, 100_000)) {
		h := NewRulesHistory(t, seed)
		h.Moves = true
		h.AddLimits()
		if seed%8 == 7 {
			h.AddTeams()
		}
		h.Steps(h.Rand.IntN(30)) // short histories have no stops or requirements, which make a preview look further
		compareEffects(h, seed%5 == 1, 4, seen)
		histories++
	}
	t.Logf("%d histories: %v", histories, seen)
	for _, name := range []string{"by a limited link", "by a pass", "by a limiting role", "depends on groups", "conflict", "no conflict"} {
		if seen[name] == 0 && histories >= 300 {
			t.Errorf("no history had the case %q", name)
		}
	}
}

// compareEffects goes on with a history for some rounds, and compares the effect of each with the model.
func compareEffects(h *RulesHistory, withParents bool, rounds int, seen map[string]int) {
	r := &rulesTest{RulesHistory: h, seen: seen, hasFlag: h.Rand.IntN(2) == 0, isOwner: h.Rand.IntN(2) == 0}
	r.principals = []string{"anna", Pick(h.Rand, RulesUsers[1:]), Pick(h.Rand, RulesGroups), Pick(h.Rand, []string{fsm.Everyone, "nobody"})}
	var parents []string
	if withParents {
		parents = r.addParents()
	}
	r.now = r.version()
	for round := range rounds {
		r.was = r.now
		if round == 0 && parents != nil && h.Rand.IntN(2) == 0 {
			r.commands, r.changes = r.grantOn(Pick(h.Rand, parents))
		} else {
			r.commands, r.changes = h.Steps(1 + h.Rand.IntN(3))
		}
		r.now = r.version()
		r.compareEffect()
	}
	if !withParents { // addParents leaves little that can move
		r.compareMove()
	}
	r.compareConflicts()
}

// addParents makes it likely that a permission and its requirement reach a resource through different parents, and returns those.
func (r *rulesTest) addParents() (parents []string) {
	p0, p1 := base.Must(r.Project().Permission("p0")), base.Must(r.Project().Permission("p1"))
	if r.Apply(&fsm.UpdateRules{Scope: r.Scope, Permission: p0.ID, Add: []fsm.RequiredPermission{{ID: p1.ID}}})[0].Err == nil {
		r.Model.Requires[ModelRequirement{Permission: "p0", Any: [3]ModelAlternative{{Required: "p1"}}}] = true
	}
	for _, child := range []string{r.URI(), r.URI()} {
		for range 3 {
			if parent := r.URI(); r.Apply(&fsm.LinkResource{Scope: r.Scope, URI: child, Parent: parent})[0].Err == nil {
				r.Model.Links[ModelLink{Child: child, Parent: parent}], parents = true, append(parents, parent)
				r.grantOn(Pick(r.Rand, []string{parent, parent, child}))
			}
		}
	}
	return parents
}

func (r *rulesTest) grantOn(uri string) ([]fsm.Body, []fsm.Change) {
	g := ModelGrant{Principal: Pick(r.Rand, []string{"anna", "anna", fsm.Everyone}), Pattern: uri, Item: Pick(r.Rand, []string{"p0", "p0", "p1", "p1", "flagged"})}
	c := &fsm.PutGrant{Scope: r.Scope, Principal: g.Principal, URI: uri}
	if role, ok := r.Project().RoleNamed(g.Item); ok {
		c.Roles = []ID{role.ID}
	} else {
		c.Permissions = []ID{base.Must(r.Project().Permission(g.Item)).ID}
	}
	r.Model.Grants[g] = true
	return []fsm.Body{c}, r.Must(c).Changes
}

type rulesTest struct {
	*RulesHistory
	seen map[string]int
	// These describe the requests that look for changed checks.
	principals       []string
	hasFlag, isOwner bool

	was, now *version
	commands []fsm.Body
	changes  []fsm.Change
}

// A version is a state with its model.
type version struct {
	state   *fsm.State
	project *fsm.Project
	model   *RulesModel
	allowed map[[2]string]uint64 // by principal and permission, a bit for each of RulesResources
}

func (r *rulesTest) version() *version {
	v := &version{r.State(), r.Project(), r.Model.Clone(), map[[2]string]uint64{}}
	for _, principal := range r.principals {
		who := v.model.For(r.request(principal))
		for _, permission := range RulesPermissions {
			v.allowed[[2]string{principal, permission}] = where(func(uri string) bool { return who.Allows(permission, uri) })
		}
	}
	return v
}

func where(is func(uri string) bool) (bits uint64) {
	for i, uri := range RulesResources {
		if is(uri) {
			bits |= 1 << i
		}
	}
	return bits
}

func (r *rulesTest) request(principal string) Request {
	q := Request{Principal: principal, Values: map[string]string{}}
	if r.hasFlag {
		q.Values["flag"] = "on"
	}
	if r.isOwner {
		q.Values["owner"] = principal
	}
	return q
}

// witnessOf returns the least request and a resource that a difference is about.
func witnessOf(d fsm.Difference) (q Request, uri string) {
	q = Request{Principal: strings.Replace(d.Principal, fsm.Everyone, "nobody", 1), Values: map[string]string{}}
	for _, c := range d.Conditions {
		q.Values[c.Name] = map[string]string{"flag": "on", "owner": q.Principal}[c.Name]
		if c.Operator == fsm.NotEqual {
			q.Values[c.Name] = "off"
		}
	}
	return q, strings.ReplaceAll(d.URI, "*", "z")
}

// isFor reports whether a difference applies to a request.
func isFor(d fsm.Difference, q Request) bool {
	return (d.Principal == q.Principal || d.Principal == fsm.Everyone && !fsm.IsGroup(q.Principal)) &&
		!slices.ContainsFunc(d.Conditions, func(c fsm.Condition) bool { return q.Values[c.Name] == "" || c.Operator == fsm.NotEqual })
}

func describe(all ...fsm.Difference) (texts []string) {
	for _, d := range all {
		sign := map[bool]string{true: " +", false: " -"}[d.Gained]
		text := fmt.Sprint(strings.Replace(d.Principal, fsm.Everyone, "everyone", 1), sign, d.Permission.Name, " ", d.URI)
		if d.Conditions != nil {
			text += fmt.Sprint(" if ", d.Conditions)
		}
		if d.Otherwise != nil {
			text += fmt.Sprint(" otherwise ", d.Otherwise)
		}
		if d.GainedUntil != 0 {
			text += fmt.Sprint(" until ", d.GainedUntil)
		}
		if d.Until != 0 || d.PreviousUntil != 0 {
			text += fmt.Sprint(" expiry ", d.PreviousUntil, " to ", d.Until)
		}
		if d.UnmetRequirement != nil {
			text += " lacking " + d.UnmetRequirement.Name
		}
		texts = append(texts, text)
	}
	return texts
}

func (r *rulesTest) failf(all []fsm.Difference, format string, values ...any) {
	r.T.Helper()
	var commands []string
	for _, c := range r.commands {
		commands = append(commands, fmt.Sprintf("%T%+v", c, c))
	}
	r.Fatalf("%s\neffect %q\nof %v", fmt.Sprintf(format, values...), describe(all...), commands)
}

// sides returns the version that has what is gained or lost, and the other one.
func (r *rulesTest) sides(gained bool) (this, other *version) {
	if gained {
		return r.now, r.was
	}
	return r.was, r.now
}

func (r *rulesTest) compareEffect() {
	e := fsm.EffectOf(r.was.project, r.now.project, r.changes).WithUnmet()
	all := slices.Collect(e.Differences(""))
	for _, d := range all {
		r.requireTrue(all, d)
	}
	r.compareDirection(all)
	dependsOnGroups := e.DependsOnGroups()
	if r.count("depends on groups", dependsOnGroups); !dependsOnGroups {
		r.requireSentGroupsCovered(all, Pick(r.Rand, RulesPermissions[:3]))
	}
	for _, principal := range r.principals {
		for _, permission := range RulesPermissions {
			key := [2]string{principal, permission}
			had, has := r.was.allowed[key], r.now.allowed[key]
			r.requireCovered(all, r.request(principal), permission, has&^had, true, false)
			r.requireCovered(all, r.request(principal), permission, had&^has, false, false)
		}
	}
	r.requireUnmetCovered(all, Pick(r.Rand, RulesPrincipals), Pick(r.Rand, RulesPermissions[:3]), r.Rand.IntN(2) == 0)
	r.requireSentParentsCovered(all)
}

// requireSentParentsCovered fails if a change of requirements decides a request with two parents, and the effect does not name its
// principal. It leaves out terms with a pattern, since these parents can be in another tenant.
func (r *rulesTest) requireSentParentsCovered(all []fsm.Difference) {
	if len(r.commands) != 1 {
		return
	}
	if _, isRule := r.commands[0].(*fsm.UpdateRules); !isRule {
		return
	}
	for _, name := range RulesPermissions {
		if hasPatterns(r.was.project, name) || hasPatterns(r.now.project, name) {
			continue
		}
		for _, principal := range RulesPrincipals {
			q := r.request(principal)
			isNamed := func(d fsm.Difference) bool {
				return d.Permission.Name == name && (d.Principal == principal || d.Principal == fsm.Everyone)
			}
			if slices.ContainsFunc(all, isNamed) {
				continue
			}
			for i, parent := range RulesResources {
				const uri = "/unstored"
				second := RulesResources[(i*7+3)%len(RulesResources)]
				q.Parents = []fsm.Link{{Child: uri, Parent: parent}, {Child: uri, Parent: second}}
				if parent != "/" && second != "/" && r.was.model.For(q).Allows(name, uri) != r.now.model.For(q).Allows(name, uri) {
					r.failf(all, "no difference says that %s changes for %+v", name, q)
				}
			}
		}
	}
}

func hasPatterns(p *fsm.Project, name string) bool {
	permission, _ := p.Permission(name)
	return slices.ContainsFunc(p.Terms(permission), func(t fsm.Term) bool { return t.On != "" })
}

func (r *rulesTest) count(name string, is bool) {
	if is {
		r.seen[name]++
	}
}

func (r *rulesTest) requireTrue(all []fsm.Difference, d fsm.Difference) {
	this, other := r.sides(d.Gained)
	q, uri := witnessOf(d)
	has, lacks, name := this.model.For(q), other.model.For(q), d.Permission.Name
	_, exists := other.project.Permission(d.Permission.ID.String()) // otherwise its name is that of another one there
	if r.count("unmet", d.UnmetRequirement != nil); d.UnmetRequirement != nil {
		if !has.IsGranted(name, uri) || has.Allows(name, uri) || exists && lacks.Allows(name, uri) {
			r.failf(all, "%q is false", describe(d))
		}
		return
	}
	if !has.Allows(name, uri) || exists && lacks.Allows(name, uri) {
		r.failf(all, "%q is false", describe(d))
	}
	hasTerms, only := len(this.project.Terms(d.Permission)) > 0, r.commands[0]
	_, isStop := only.(*fsm.StopOnResource)
	_, isRule := only.(*fsm.UpdateRules)
	grant, _ := only.(*fsm.PutGrant)
	r.count("with requirements", hasTerms)
	r.count("with combined conditions", len(d.Conditions) > 1)
	r.count("by a stop", len(r.commands) == 1 && isStop)
	r.count("by a requirement", len(r.commands) == 1 && isRule)
	r.count("unlike everyone", len(r.commands) == 1 && grant != nil && grant.Principal == fsm.Everyone && d.Principal != fsm.Everyone)
	r.count("through a link", len(r.commands) == 1 && grant != nil && !Matches(grant.URI, uri))
	if len(r.commands) == 1 {
		r.countLimits(only, name, hasTerms)
	}
}

// countLimits notes whether a command has changed a permission by way of a limit.
func (r *rulesTest) countLimits(command fsm.Body, permission string, hasTerms bool) {
	switch c := command.(type) {
	case *fsm.PutLink:
		r.count("by a limited link", c.Pass != ID{} || c.Role != ID{})
	case *fsm.PutGrant:
		r.count("by a pass", !hasTerms && len(c.Permissions) == 1 && r.changes[0].Grant.Permissions[0].Name != permission)
	case *fsm.DeleteRole:
		isGranted := func(g ModelGrant) bool { return g.Item == "viewer" || g.Item == "outer" }
		r.count("by a limiting role", !slices.ContainsFunc(slices.Collect(maps.Keys(r.now.model.Grants)), isGranted))
	}
}

// requireCovered fails unless some resources inherit a difference as they would a grant.
func (r *rulesTest) requireCovered(all []fsm.Difference, q Request, permission string, changed uint64, gained, withUnmet bool) {
	if changed == 0 {
		return
	}
	this, _ := r.sides(gained)
	var reported []string
	for _, d := range all {
		if isFor(d, q) && d.Permission.Name == permission && d.Gained == gained && (withUnmet || d.UnmetRequirement == nil) {
			reported = append(reported, d.URI)
		}
	}
	who := this.model.For(q)
	for i, uri := range RulesResources {
		if changed&(1<<i) != 0 && !who.WouldInherit(reported, permission, uri) {
			r.failf(all, "no difference says that %+v gains (%t) %s on %s; with unmet ones: %t", q, gained, permission, uri, withUnmet)
		}
	}
}

// requireSentGroupsCovered fails if a request with all groups that have no members has a difference that none of them has.
func (r *rulesTest) requireSentGroupsCovered(all []fsm.Difference, permission string) {
	q := r.request("nobody")
	q.Groups = slices.Clone(RulesGroups)
	for _, members := range []map[[2]string]bool{r.was.model.Members, r.now.model.Members} {
		for membership := range members {
			q.Groups = slices.DeleteFunc(q.Groups, func(group string) bool { return group == membership[1] })
		}
	}
	all = slices.Clone(all)
	for i, d := range all {
		if slices.Contains(q.Groups, d.Principal) {
			all[i].Principal = q.Principal
		}
	}
	was, now := r.was.model.For(q), r.now.model.For(q)
	had, has := where(func(uri string) bool { return was.Allows(permission, uri) }), where(func(uri string) bool { return now.Allows(permission, uri) })
	r.requireCovered(all, q, permission, has&^had, true, false)
	r.requireCovered(all, q, permission, had&^has, false, false)
}

// requireUnmetCovered fails if the effect hides a grant that only a request's parents or groups can bring into effect.
func (r *rulesTest) requireUnmetCovered(all []fsm.Difference, principal, permission string, gained bool) {
	this, other := r.sides(gained)
	wanted, _ := this.project.Permission(permission)
	clauses := slices.DeleteFunc(this.project.Clauses(wanted), func(c fsm.Clause) bool {
		return slices.ContainsFunc(c, func(t fsm.Term) bool { return t.On != "" || t.Conditions() != nil })
	})
	if len(clauses) == 0 {
		return
	}
	unstopped := *this.model
	unstopped.Stops = nil
	q := r.request(principal)
	has, lacks, lenient := this.model.For(q), other.model.For(q), unstopped.For(Request{Principal: principal, OnConditions: true})
	r.requireCovered(all, q, permission, where(func(uri string) bool {
		return has.IsGranted(permission, uri) && !lacks.IsGranted(permission, uri) &&
			slices.ContainsFunc(clauses, func(c fsm.Clause) bool {
				return !slices.ContainsFunc(c, func(t fsm.Term) bool { return lenient.Meets(t.Permission.Name, uri) })
			})
	}), gained, true)
}

// try returns a dry run of some commands, or nil if one fails.
func (r *rulesTest) try(state *fsm.State, bodies ...fsm.Body) (_ *fsm.Trial, before, after *fsm.Project) {
	var commands []*fsm.Command
	for _, body := range bodies {
		commands = append(commands, ByCluster(body))
	}
	trial, err := state.Try(commands...)
	if err != nil {
		return nil, nil, nil
	}
	in := func(s *fsm.State) *fsm.Project {
		return base.Must(base.Must(s.Organisation(r.Scope.Organisation)).Project("production"))
	}
	return trial, in(state), in(trial.Next())
}

// compareMove compares the effect of a move with the state's checks, since the model's moves keep the depth.
func (r *rulesTest) compareMove() {
	move := &fsm.MoveResource{Scope: r.Scope, From: r.URI(), To: r.URI()}
	trial, before, after := r.try(r.State(), move)
	if r.commands = []fsm.Body{move}; trial == nil {
		return
	}
	allows := func(q Request, permission *fsm.Permission, uri string) (had, has bool) {
		return before.Allows(q.Subject(), preview.Rebase(uri, move.To, move.From), permission), after.Allows(q.Subject(), uri, permission)
	}
	var all []fsm.Difference
	for _, d := range fsm.MovedDifferences(before, after, []*fsm.MoveResource{move}, false) {
		q, uri := witnessOf(d)
		all = append(all, d)
		if had, has := allows(q, d.Permission, uri); had == has || has != d.Gained {
			r.failf(all, "%q is false", describe(d))
		}
	}
	r.count("moved", len(all) > 0)
	for range 40 {
		q, uri := r.request(Pick(r.Rand, RulesPrincipals)), strings.TrimSuffix(move.To+Pick(r.Rand, RulesResources), "/")
		permission, _ := after.Permission(Pick(r.Rand, RulesPermissions))
		had, has := allows(q, permission, uri)
		if had != has && !slices.ContainsFunc(all, func(d fsm.Difference) bool {
			applies := after.Applies(d.URI, uri)
			if had {
				applies = before.Applies(preview.Rebase(d.URI, move.To, move.From), preview.Rebase(uri, move.To, move.From))
			}
			return isFor(d, q) && d.Permission.ID == permission.ID && d.Gained == has && applies
		}) {
			r.failf(all, "no difference says that %+v gains (%t) %s on %s", q, has, permission.Name, uri)
		}
	}
}

// compareConflicts reviews one step before another is made. If that changes its effect through a rule or a stop, it has to conflict.
func (r *rulesTest) compareConflicts() {
	reviewed := r.State()
	later, _ := r.Steps(1)
	current := r.State()
	commands, _ := r.Steps(1)
	if r.commands = slices.Concat(later, commands); len(later) != 1 || len(commands) == 0 {
		return
	}
	var direct []ID // a later grant of a permission itself does not always conflict
	switch c := later[0].(type) {
	case *fsm.PutGrant:
		direct = r.givenBy(current, c.Permissions, c.Roles)
	case *fsm.Revoke:
		direct = r.givenBy(current, c.Permissions, c.Roles)
	case *fsm.UpdateRules, *fsm.StopOnResource:
	default:
		return
	}
	effectIn := func(state *fsm.State) (*fsm.Trial, []fsm.Difference) {
		trial, before, after := r.try(state, commands...)
		if trial == nil {
			return nil, nil
		}
		all := slices.Collect(fsm.EffectOf(before, after, trial.Changes()).Differences(""))
		return trial, slices.DeleteFunc(all, func(d fsm.Difference) bool { return slices.Contains(direct, d.Permission.ID) })
	}
	first, want := effectIn(reviewed)
	trial, got := effectIn(current)
	if first == nil || trial == nil || len(trial.Changes()) == 0 { // repeating what has been done since is no conflict
		return
	}
	err := trial.EffectUnchanged(fsm.Since{Epoch: reviewed.Epoch, Revision: reviewed.Revision}, commands, nil)
	r.count("conflict", err != nil)
	r.count("no conflict", err == nil)
	if err == nil && !slices.Equal(describe(got...), describe(want...)) && !r.isSameAccess(first, trial, append(want, got...)) {
		r.failf(got, "no conflict, although %q was reviewed", describe(want...))
	}
}

// givenBy returns the permissions of a grant.
func (r *rulesTest) givenBy(state *fsm.State, permissions, roles []ID) []ID {
	_, p, _ := r.try(state)
	all := slices.Clone(permissions)
	for permission := range p.Permissions("") {
		for role := range p.RolesWith(permission) {
			if slices.Contains(roles, role.ID) || (role.Name == "flagged" || role.Name == "viewer") && len(roles) > 0 {
				all = append(all, permission.ID)
			}
		}
	}
	return all
}

// isSameAccess reports whether two dry runs change the same checks among those of some differences. Their lists can still differ in which
// redundant ones they have.
func (r *rulesTest) isSameAccess(a, b *fsm.Trial, all []fsm.Difference) bool {
	return !slices.ContainsFunc(all, func(d fsm.Difference) bool {
		q, uri := witnessOf(d)
		changes := func(t *fsm.Trial) bool {
			_, before, _ := r.try(t.Before)
			_, after, _ := r.try(t.Next())
			return before.Allows(q.Subject(), uri, d.Permission) != after.Allows(q.Subject(), uri, d.Permission)
		}
		return changes(a) != changes(b)
	})
}

// With expiries and rules, too, the members of a class have what comparing all grants of each would find.
func TestSharedImpactsWithRules(t *testing.T) {
	expiries := 0
	for seed := range uint64(6) {
		r, m := rand.New(rand.NewPCG(seed, 6)), NewMachine(t)
		m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{1}, Name: "read"}, &fsm.PutPermission{Scope: m.Scope, ID: ID{2}, Name: "write"},
			&fsm.PutRole{Scope: m.Scope, ID: ID{3}, Name: "reader", Permissions: []ID{{1}}},
			&fsm.PutRole{Scope: m.Scope, ID: ID{4}, Name: "writer", Permissions: []ID{{2}}},
			&fsm.UpdateRules{Scope: m.Scope, Permission: ID{2}, Add: []fsm.RequiredPermission{{ID: ID{1}, On: []string{"", "/*"}[seed%2]}}})
		everybody := []string{base.Everyone}
		for i := range 12 {
			if everybody = append(everybody, fmt.Sprint("u", i)); i < 4 {
				everybody = append(everybody, fmt.Sprint("group:", i))
				m.Must(&fsm.PutGroup{Scope: m.Scope, Name: fmt.Sprint("group:", i)})
			}
		}
		slices.Sort(everybody)
		for step := range 80 {
			before, c := m.Project(), randomGroupCommand(r, m.Scope)
			if r.IntN(8) == 0 {
				user, uri := fmt.Sprint("u", r.IntN(3)), Pick(r, []string{"/a", "/a/b"})
				c = ByCluster(&fsm.StopOnResource{Scope: m.Scope, Principal: user, URI: uri, Started: r.IntN(2) == 0})
			}
			changes := m.Play(c)[0].Changes
			got := slices.Collect(preview.EffectOf(before, m.Project(), changes).WithExpiries().WithUnmet().Differences(""))
			var want []preview.Difference
			for _, principal := range everybody {
				if plain := preview.EffectOf(before, m.Project(), changes).WithExpiries().WithUnmet(); preview.CompareAllOf(plain, principal) {
					want = slices.AppendSeq(want, plain.Differences(""))
				}
			}
			if preview.CompareAllOf(preview.EffectOf(before, m.Project(), changes), base.Everyone) { // a stop anywhere lets a principal repeat that
				mayBeStopped := func(d preview.Difference) bool { return slices.Contains([]string{"u0", "u1", "u2"}, d.Principal) }
				got, want = slices.DeleteFunc(got, mayBeStopped), slices.DeleteFunc(want, mayBeStopped)
			}
			if len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
				t.Fatalf("history %d, step %d:\n got %q\nwant %q", seed, step, describe(got...), describe(want...))
			}
			for _, d := range got {
				if d.Permission.Name == "write" && d.GainedUntil+d.Until+d.PreviousUntil != 0 {
					expiries++
				}
			}
		}
	}
	if expiries < 50 {
		t.Errorf("%d expiries say little", expiries)
	}
}
