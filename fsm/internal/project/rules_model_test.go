package project_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A rulesTest compares the reads of one state with the model, and counts the cases that it met.
type rulesTest struct {
	*RulesHistory
	p    *fsm.Project
	seen map[string]int
}

func TestRulesAgreeWithModel(t *testing.T) {
	seen, histories := map[string]int{}, 0
	for seed := range RulesSeeds(testsize.Of(480, 100_000)) {
		compareRules(t, seed, seen)
		histories++
	}
	t.Logf("%d histories: %v", histories, seen)
	for _, name := range []string{
		"allowed with requirements", "requirement not met", "stopped", "stopped on a link", "dropped from an allowed request", "narrowed entry",
		"stop in an entry", "member of a failing group", "exception for a member", "partial group", "conditional requirement", "no alternative met",
	} {
		if seen[name] == 0 && histories >= 400 {
			t.Errorf("no history had the case %q", name)
		}
	}
}

func TestRulesOfLimitedLinksAgreeWithModel(t *testing.T) {
	seen, histories := map[string]int{}, 0
	for seed := range RulesSeeds(testsize.Of(300, 100_000)) {
		h := NewRulesHistory(t, seed)
		h.AddLimits()
		if seed%8 == 7 {
			h.AddTeams()
		}
		for range 3 {
			h.Steps(1 + h.Rand.IntN(15)) // short histories have no stops or requirements, which select other code
			compareReads(h, seen)
		}
		histories++
	}
	t.Logf("%d histories: %v", histories, seen)
	for _, name := range []string{
		"pass missing", "stopped pass", "role limit", "allowed through a limited link", "dropped from an allowed request",
	} {
		if seen[name] == 0 && histories >= 300 {
			t.Errorf("no history had the case %q", name)
		}
	}
}

// In this history, conditional grants meet seven clauses in several ways each. compareWhere limits the steps of a list.
func TestConditionalAlternativesDoNotMultiply(t *testing.T) { compareRules(t, 31870, map[string]int{}) }

func compareRules(t *testing.T, seed uint64, seen map[string]int) {
	h := NewRulesHistory(t, seed)
	if seed%480 >= 400 {
		h.AddTeams()
	}
	for range 2 {
		h.Steps(10 + h.Rand.IntN(15))
		compareReads(h, seen)
	}
}

func compareReads(h *RulesHistory, seen map[string]int) {
	r := &rulesTest{h, h.Project(), seen}
	r.compareChecks()
	r.compareWhere()
	r.compareWho()
	if h.HasLimits {
		r.compareReach()
	}
}

func (r *rulesTest) permission(name string) *fsm.Permission {
	p, _ := r.p.Permission(name)
	return p
}

// someRestricted prefers a permission with requirements.
func (r *rulesTest) someRestricted() string {
	name := Pick(r.Rand, RulesPermissions)
	for i := 0; i < 3 && r.p.Terms(r.permission(name)) == nil; i++ {
		name = Pick(r.Rand, RulesPermissions)
	}
	return name
}

func (r *rulesTest) check(q Request, permission, uri string) bool {
	d, err := r.p.CheckUsing(q.Subject(), []string{uri}, []string{permission}, nil)
	if err != nil {
		r.Fatalf("%+v: %v", q, err)
	}
	return d.Passed
}

func (r *rulesTest) compareChecks() {
	checker := r.p.Checker()
	for range 4 {
		q := r.Request(Pick(r.Rand, RulesPrincipals))
		uris, model := []string{Pick(r.Rand, RulesResources), r.URI(), r.URI()}, r.Model.For(q)
		if r.HasLimits {
			uris[1] = r.LinkedURI()
		}
		uris = slices.Compact(slices.Sorted(slices.Values(uris)))
		d, err := checker.Check(q.Subject(), uris, RulesPermissions, nil)
		if err != nil {
			r.Fatalf("%+v: %v", q, err)
		}
		for _, uri := range uris {
			for _, permission := range RulesPermissions {
				isMissing := slices.ContainsFunc(d.Missing, func(m fsm.Missing) bool { return m.URI == uri && slices.Contains(m.Permissions, permission) })
				if want := model.Allows(permission, uri); isMissing == want || r.check(q, permission, uri) != want {
					r.Fatalf("%+v, %s on %s: a batch says %t, a check %t, want %t", q, permission, uri, !isMissing, r.check(q, permission, uri), want)
				}
			}
			r.compareExplanation(q, r.someRestricted(), uri)
			r.requireMonotonic(q, r.someRestricted(), uri)
		}
	}
}

// requireMonotonic drops each parent, value and group in turn.
func (r *rulesTest) requireMonotonic(q Request, permission, uri string) {
	var less []Request
	for i := range q.Parents {
		less = append(less, q)
		less[len(less)-1].Parents = slices.Delete(slices.Clone(q.Parents), i, i+1)
	}
	for i := range q.Groups {
		less = append(less, q)
		less[len(less)-1].Groups = slices.Delete(slices.Clone(q.Groups), i, i+1)
	}
	for name := range q.Values {
		less = append(less, q)
		less[len(less)-1].Values = maps.Clone(q.Values)
		delete(less[len(less)-1].Values, name)
	}
	allowed := r.check(q, permission, uri)
	for _, fewer := range less {
		if now := r.check(fewer, permission, uri); now && !allowed {
			r.Fatalf("%s on %s is denied to %+v, but allowed to %+v", permission, uri, q, fewer)
		} else if allowed && !now {
			r.seen["dropped from an allowed request"]++
		}
	}
}

func (r *rulesTest) compareExplanation(q Request, permission, uri string) {
	q.Actor = ""
	who, wanted, model := q.Subject(), r.permission(permission), r.Model.For(q)
	allowed := model.Allows(permission, uri)
	if r.p.Allows(who, uri, wanted) != allowed {
		r.Fatalf("%+v, %s on %s: has sources: %t", q, permission, uri, !allowed)
	}
	if any := slices.ContainsFunc(RulesPermissions, func(name string) bool { return model.Allows(name, uri) }); r.p.Allows(who, uri, nil) != any {
		r.Fatalf("%+v on %s: has sources for any permission: %t", q, uri, !any)
	}
	if allowed {
		r.seen["allowed with requirements"] += min(len(r.p.Terms(wanted)), 1)
		r.compareSources(q, permission, uri)
		return
	}
	unstopped := *r.Model
	unstopped.Stops = nil
	switch d := r.p.WhyDenied(who, uri, wanted, 1, 1); {
	case model.IsGranted(permission, uri):
		if d.Reason != fsm.DeniedRequirementNotMet || d.Blocked == nil {
			r.Fatalf("%+v, %s on %s: got %+v, want an unmet requirement", q, permission, uri, d)
		}
		for _, t := range d.Clause {
			isUnmet := func(c fsm.Condition) bool { return !who.Meets([]string{c.String()}) }
			if at, ok := t.At(uri); ok && model.Meets(t.Permission.Name, at) || t.Conditions() != nil && !slices.ContainsFunc(t.Conditions(), isUnmet) {
				r.Fatalf("%+v, %s on %s: %+v is met", q, permission, uri, t)
			}
		}
		r.count("no alternative met", len(d.Clause) > 1)
		r.seen["requirement not met"]++
	case d.Reason == fsm.DeniedStoppedOnResource:
		stop := ModelStop{Principal: d.Stop.Principal, URI: d.Stop.URI}
		if !d.Stop.All {
			stop.Permission = r.stoppedBy(d.Stop, permission)
		}
		if !r.Model.Stops[stop] || stop.Principal != q.Principal && stop.Principal != fsm.Everyone {
			r.Fatalf("%+v, %s on %s: there is no such stop as %+v", q, permission, uri, stop)
		}
		if r.seen["stopped"]++; !Matches(stop.URI, uri) {
			r.seen["stopped on a link"]++
		}
	case d.Reason == fsm.LinkLimited:
		r.compareBlockingLink(q, permission, uri, d.BlockingLink)
	case d.Reason == fsm.DeniedRequirementNotMet || unstopped.For(q).IsGranted(permission, uri):
		r.Fatalf("%+v, %s on %s: wrong reason in %+v", q, permission, uri, d)
	case r.Model.WithoutLimits().For(q).IsGranted(permission, uri):
		r.Fatalf("%+v, %s on %s: wrong reason in %+v", q, permission, uri, d)
	case len(d.HeldOn) > 0 && !d.HeldConditionally && !model.Allows(permission, d.HeldOn[0]):
		r.Fatalf("%+v, %s on %s: it is not held on %s", q, permission, uri, d.HeldOn[0])
	}
}

// stoppedBy returns the permission through which a limited stop denies one: that itself, or the pass of a link below the stop.
func (r *rulesTest) stoppedBy(stop *fsm.ResourceStop, permission string) string {
	if slices.Contains(stop.Permissions, r.permission(permission)) {
		return permission
	}
	for link := range r.Model.Links {
		if Matches(stop.URI, link.Child) && slices.Contains(stop.Permissions, r.permission(link.Pass)) {
			r.seen["stopped pass"]++
			return link.Pass
		}
	}
	return permission
}

// modelLink returns a link with the names of its limits.
func (r *rulesTest) modelLink(link fsm.Link) ModelLink {
	named := ModelLink{Child: link.Child, Parent: link.Parent}
	pass, role := r.p.LimitsOf(link)
	if pass != nil {
		named.Pass = pass.Name
	}
	if role != nil {
		named.Role = role.Name
	}
	return named
}

// compareSources fails if a source leads through a link that does not pass on the permission.
func (r *rulesTest) compareSources(q Request, permission, uri string) {
	model := r.Model.For(q)
	for by, err := range r.p.Giving(q.Subject(), uri, r.permission(permission)) {
		if err != nil {
			r.Fatalf("%+v, %s on %s: %v", q, permission, uri, err)
		}
		for _, link := range by.Links {
			named := r.modelLink(link)
			if !model.Follows(named, permission) || !r.Model.Links[named] && !slices.Contains(q.Parents, link) {
				r.Fatalf("%+v, %s on %s: a source has the link %+v", q, permission, uri, named)
			}
			r.count("allowed through a limited link", !link.Limits.IsZero())
		}
	}
}

// compareBlockingLink fails unless a link exists, and blocks a permission in the way that a denial says.
func (r *rulesTest) compareBlockingLink(q Request, permission, uri string, blocking *fsm.BlockingLink) {
	if blocking == nil {
		r.Fatalf("%+v, %s on %s: the denial names no link", q, permission, uri)
		return
	}
	link := r.modelLink(blocking.Link)
	blocks := link.Role != "" && !r.Model.GivesAlways(link.Role, permission)
	if blocking.IsPassMissing {
		blocks = link.Pass != "" && !r.Model.For(q).HoldsPass(link.Pass, link.Child)
	}
	if !r.Model.Links[link] || !blocks || !r.Model.WithoutLimits().For(q).IsGranted(permission, uri) {
		r.Fatalf("%+v, %s on %s: %+v does not block it; pass missing: %t", q, permission, uri, link, blocking.IsPassMissing)
	}
	r.count("pass missing", blocking.IsPassMissing)
	r.count("role limit", !blocking.IsPassMissing)
}

// compareReach reads the patterns of one term as a list filter does.
func (r *rulesTest) compareReach() {
	q := Request{Principal: Pick(r.Rand, RulesUsers), Groups: r.Request("").Groups, OnConditions: true}
	permission, below := Pick(r.Rand, RulesPermissions), r.subtree()
	who, wanted := q.Subject(), r.permission(permission)
	term := r.p.WithoutRequirements().WithRestrictionsOf(who, wanted)
	oneClass := func(alternatives [][]fsm.Condition) int {
		if len(alternatives) == 0 {
			return -1
		}
		return 0
	}
	classes, err := term.Reach(who, []string{below}, wanted, oneClass)
	if err != nil {
		r.Fatalf("the reach of %+v with %s: %v", q, permission, err)
	}
	patterns, closed, model := slices.Concat(classes...), slices.Collect(maps.Keys(r.Model.Closed)), r.Model.For(q)
	for _, uri := range RulesResources {
		isReached := !term.IsBlocked(uri) && slices.ContainsFunc(patterns, func(pattern string) bool { return applies(pattern, closed, uri) })
		if Matches(below, uri) && isReached != model.IsGranted(permission, uri) {
			r.Fatalf("the reach of %+v with %s below %s has %s: %t, in %v", q, permission, below, uri, isReached, patterns)
		}
	}
}

// wanted draws a permission, or sometimes any. allows is the model's check for it.
func (r *rulesTest) wanted(q *Request) (wanted *fsm.Permission, allows func(*ModelSubject, string) bool) {
	if r.Rand.IntN(8) == 0 {
		q.Actor = ""
		return nil, func(s *ModelSubject, uri string) bool {
			return slices.ContainsFunc(RulesPermissions, func(name string) bool { return s.Allows(name, uri) })
		}
	}
	name := r.someRestricted()
	return r.permission(name), func(s *ModelSubject, uri string) bool { return s.Allows(name, uri) }
}

func (r *rulesTest) subtree() string { return Pick(r.Rand, []string{"/", "/", "/a", r.URI()}) }

// applies is how a client reads an entry of a list with closed resources.
func applies(entry string, closed []string, uri string) bool {
	return Matches(entry, uri) && !slices.ContainsFunc(closed, func(c string) bool { return Matches(c, uri) && !Matches(c, entry) })
}

// meets is how a client reads the conditions of an entry.
func meets(who fsm.Subject, h *fsm.Holding) bool {
	who.OnConditions = false
	isMet := func(conditions []fsm.Condition) bool {
		return !slices.ContainsFunc(conditions, func(c fsm.Condition) bool { return !who.Meets([]string{c.String()}) })
	}
	return (h.Conditions == nil || slices.ContainsFunc(h.Conditions, isMet)) && slices.ContainsFunc(h.By, func(by fsm.Source) bool {
		return len(by.Permissions) > 0 || slices.ContainsFunc(by.Roles, func(role *fsm.Role) bool {
			return by.Ways[role] == nil && isMet(role.Conditions()) || slices.ContainsFunc(by.Ways[role], func(way fsm.Way) bool { return isMet(way.Conditions) })
		})
	})
}

// compareWhere reads a list in pages of random length, each with a new search. With conditional access, it applies the conditions.
func (r *rulesTest) compareWhere() {
	q := r.Request(Pick(r.Rand, RulesPrincipals[:7]))
	wanted, allows := r.wanted(&q)
	who, below, model := q.Subject(), r.subtree(), r.Model.For(q)
	who.OnConditions = wanted != nil && r.Rand.IntN(4) == 0
	var entries, closed []string
	steps := 0
	for after, more := "", true; more; {
		access, left := r.p.Intersection(who, below, wanted), 1+r.Rand.IntN(12)
		more = false
		for place, h := range access.After(after) {
			steps++
			if r.seen["most steps"] = max(r.seen["most steps"], steps); steps > 100_000 {
				r.Fatalf("where %+v has %v below %s: still searching at %q", q, wanted, below, place)
			}
			if h != nil && meets(who, h) {
				entries, closed = append(entries, h.URI), slices.AppendSeq(closed, access.LeftOutAfter(h.URI, ""))
				r.count("narrowed entry", wanted != nil && h.URI != h.GrantedOn)
				r.count("stop in an entry", len(access.StoppedIn(h.URI)) > 0)
				r.count("conditional requirement", h.Conditions != nil)
			}
			if left--; left == 0 {
				after, more = place, true
				break
			}
		}
	}
	for _, uri := range RulesResources {
		isListed := slices.ContainsFunc(entries, func(entry string) bool { return applies(entry, closed, uri) })
		if isListed != (Matches(below, uri) && allows(model, uri)) {
			r.Fatalf("where %+v has %v below %s, conditional %t: %s is listed: %t, in %v except %v", q, wanted, below, who.OnConditions, uri, isListed, entries, closed)
		}
	}
}

func (r *rulesTest) count(name string, happened bool) {
	if happened {
		r.seen[name]++
	}
}

func (r *rulesTest) holders(list fsm.HolderList) (all []fsm.HolderStep, partial []string) {
	for after, more := "", true; more; {
		page, left := list, 1+r.Rand.IntN(40)
		more = false
		for step := range page.After(r.p, after) {
			if step.Holding != nil {
				all = append(all, step)
			}
			if step.Partial != "" {
				partial = append(partial, step.Partial)
			}
			if left--; left == 0 {
				after, more = step.Place, true
				break
			}
		}
	}
	return all, partial
}

// compareWho reads a list as a client does: a user has the permission if an entry for it, one of its groups or everyone applies.
func (r *rulesTest) compareWho() {
	q := r.Request(fsm.Everyone)
	q.Groups = nil
	wanted, allows := r.wanted(&q)
	list := fsm.HolderList{Subject: q.Subject(), URI: r.URI(), Wanted: wanted, Below: r.Rand.IntN(2) == 0, Expand: r.Rand.IntN(2) == 0}
	if r.HasLimits {
		list.URI = r.LinkedURI()
	}
	if list.Subject.OnConditions = wanted != nil && r.Rand.IntN(4) == 0; list.Below {
		list.URI = r.subtree()
	}
	steps, partial := r.holders(list)
	r.count("partial group", len(partial) > 0)
	closed := slices.Collect(maps.Keys(r.Model.Closed))
	for _, step := range steps {
		h, own := step.Holding, q
		own.Principal, own.OnConditions = h.Principal, list.Subject.OnConditions
		if !allows(r.Model.For(own), h.URI) {
			r.Fatalf("who, %+v: %s is listed on %s, but denied", list, h.Principal, h.URI)
		}
		r.count("member of a failing group", !list.Expand && len(h.By[0].Groups) > 0 && h.By[0].Principal != fsm.Everyone)
		r.count("exception for a member", slices.ContainsFunc(step.Exceptions, func(e fsm.Exception) bool { return e.Principal != "" }))
	}
	for _, user := range []Request{{Principal: "anna"}, {Principal: "bob"}, {Principal: "cleo"}, {Principal: "nobody"}, {Principal: "nobody", Groups: RulesGroups[2:]}} {
		q.Principal, q.Groups = user.Principal, user.Groups
		who, model, holders := q.Subject(), r.Model.For(q), append(slices.Clone(q.Groups), q.Principal, fsm.Everyone)
		if !list.Expand {
			holders = r.Model.GroupsOf(holders...)
		}
		own := slices.DeleteFunc(slices.Clone(steps), func(step fsm.HolderStep) bool {
			return !slices.Contains(holders, step.Holding.Principal) || !meets(who, step.Holding)
		})
		for _, uri := range RulesResources {
			if uri != list.URI && (!list.Below || !Matches(list.URI, uri)) {
				continue
			}
			isListed := slices.ContainsFunc(own, func(step fsm.HolderStep) bool {
				return applies(step.Holding.URI, closed, uri) && !slices.ContainsFunc(step.Exceptions, func(e fsm.Exception) bool {
					return (e.Principal == "" || e.Principal == q.Principal) && Matches(e.URI, uri)
				})
			})
			if want := allows(model, uri); isListed != want && (isListed || q.Groups == nil || wanted != nil && !slices.Contains(partial, q.Groups[0])) {
				r.Fatalf("who, %+v, wanted %v: %+v on %s is listed: %t, partial %v, in %s", list, wanted, q, uri, isListed, partial, describeSteps(steps))
			}
		}
	}
}

func describeSteps(steps []fsm.HolderStep) (text string) {
	for _, step := range steps {
		text += "\n  " + step.Holding.Principal + " on " + step.Holding.URI
		for _, e := range step.Exceptions {
			text += ", except " + e.Principal + " on " + e.URI
		}
	}
	return text
}
