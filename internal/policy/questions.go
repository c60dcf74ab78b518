package policy

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/conditions"
)

// A surprise is a question whose answer is not the one that the file expects.
type surprise struct {
	question
	why string
	// reasons are about single principals, if the question asks who has a permission.
	reasons []string
}

func (q question) String() string {
	verb := "may"
	if !q.isAllowed {
		verb = "may not"
	}
	var who fmt.Stringer = cli.Holder(q.principal.text)
	if q.holders != nil {
		who = q.holders
	}
	text := fmt.Sprintf("%s %s %s on %s", who, verb, cli.Name(q.permission.text), cli.Name(q.resource.text))
	if q.actor.text != "" {
		text += " as " + cli.Name(q.actor.text)
	}
	for i, value := range sorted(q.values) {
		text += [...]string{" with ", ", "}[min(i, 1)] + value + "=" + cli.ShellWord(q.values[value])
	}
	if len(q.parents) > 0 {
		text += " given the parents " + q.writtenParents()
	}
	return text
}

// everyone is how questions name everyone, unless the file names a principal that is called so.
const everyone = "everyone"

// meanEveryone makes questions about everyone what they mean.
func (f *file) meanEveryone() {
	if f.names(everyone) {
		return
	}
	for _, t := range f.tests {
		for _, q := range t.questions {
			who := q.who
			if q.holders != nil {
				who = q.holders.listed
			}
			if i := slices.IndexFunc(who, func(n name) bool { return n.text == everyone }); i >= 0 {
				who[i].text = fsm.Everyone
			}
		}
	}
}

// names reports whether a principal has grants or a membership in the file.
func (f *file) names(principal string) bool {
	return slices.ContainsFunc(f.allGrants(), func(g grant) bool { return g.principal.text == principal }) ||
		slices.ContainsFunc(f.groups, func(g group) bool { return slices.Contains(textsOf(g.members), principal) })
}

// ask asks the questions of a file, and counts them and those whose answers surprise.
func (f *file) ask(m *model, now time.Time) (asked, failed int, wrong mistakes) {
	permissions := lazyIndex(setOfNames(f.permissions))
	inFile := f.population()
	for _, t := range f.tests {
		of := m.with(t, now)
		if len(of.mistakes) > 0 {
			wrong = append(wrong, of.mistakes...)
			continue
		}
		project := of.project()
		population := inFile.forTest(t, project)
		for q := range t.each {
			if asked++; wrong.isFull() {
				return asked, failed, wrong
			}
			// A wrong name would be denied, as many a question expects.
			if _, ok := project.Permission(q.permission.text); !ok {
				wrong.add(q.permission.at, "the file has no permission %s%s", cli.Name(q.permission.text), suggest(q.permission.text, permissions()))
			} else if isSurprise, err := q.fails(project, population); err != nil {
				wrong.add(q.at, "%v", err)
			} else if isSurprise {
				failed++
			}
		}
	}
	return asked, failed, wrong
}

// surprises asks again, once ask has found no mistakes, and yields what surprises. That can be too much to keep.
func (f *file) surprises(m *model, now time.Time) iter.Seq[surprise] {
	return func(yield func(surprise) bool) {
		inFile := f.population()
		for _, t := range f.tests {
			project := m.with(t, now).project()
			population := inFile.forTest(t, project)
			for q := range t.each {
				s := surprise{question: q}
				if q.holders != nil {
					s.why, s.reasons = population.explain(q)
				} else if isSurprise, _ := q.surprises(project); isSurprise {
					s.why = cli.Holder(q.principal.text).String() + " " + why(project, q)
				}
				if s.why != "" && !yield(s) {
					return
				}
			}
		}
	}
}

// fails reports whether the answer is not the expected one.
func (q question) fails(p *fsm.Project, all *population) (bool, error) {
	if q.holders == nil {
		return q.surprises(p)
	}
	missing, extra, err := all.compare(q)
	return len(missing)+len(extra) > 0, err
}

// surprises is fails for one principal.
func (q question) surprises(p *fsm.Project) (bool, error) {
	if _, err := fsm.ParseRequestLinks(q.parents, q.resource.text); err != nil {
		return false, err
	}
	decision, err := p.CheckUsing(q.subject(), []string{q.resource.text}, []string{q.permission.text}, nil)
	return err == nil && decision.Passed != q.isAllowed, err
}

// subject is who a question is about.
func (q question) subject() fsm.Subject {
	parents, _ := fsm.ParseRequestLinks(q.parents, q.resource.text) // surprises reports the error
	who := fsm.Subject{Principal: q.principal.text, Actor: q.actor.text, Values: q.values, Parents: parents}
	switch {
	case q.holders == nil:
	case who.Principal == fsm.Everyone:
		who.Principal = unknownPrincipal
	case fsm.IsGroup(who.Principal):
		who.Principal, who.Groups = unknownPrincipal, []string{who.Principal}
	}
	return who
}

// why says what gives a principal the permission or, if it does not have it, what comes near. With an actor, it is about the one who
// does not have it, or both.
func why(p *fsm.Project, q question) string {
	alone, acting := new(q.subject()).Apart()
	told := whyAlone(p, q, alone)
	decision, err := p.CheckUsing(alone, []string{q.resource.text}, []string{q.permission.text}, nil)
	denied := alone
	if q.actor.text != "" && (err != nil || decision.Passed) {
		told, denied = told+"; "+cli.Name(q.actor.text)+" "+whyAlone(p, q, acting), acting
	}
	if q.isAllowed {
		told += omissions(p, q, denied)
	}
	return told
}

// whyAlone puts into words what the evaluator says about one principal.
func whyAlone(p *fsm.Project, q question, who fsm.Subject) string {
	permission, _ := p.Permission(q.permission.text)
	uri, _ := index.ParseURI(q.resource.text)
	if all := sources(p, who, uri, permission); len(all) > 0 {
		return "has it through " + strings.Join(all, ", and through ")
	}
	denial := p.WhyDenied(who, uri, permission, 1, math.MaxInt) // several grants may be on one resource
	switch {
	case denial.Stop != nil:
		stop := planner.Record{Principal: denial.Stop.Principal, Resource: denial.Stop.URI}
		if !denial.Stop.All {
			stop.Name = permission.Name
		}
		return "is denied by the stop of " + stop.Stop()
	case denial.Requirement != nil:
		return whyUnmet(p, q, who, denial.Clause)
	case denial.BlockingLink != nil:
		return whyBlocked(p, denial.BlockingLink, permission)
	case denial.Reason == fsm.DeniedConditionNotMet:
		who.OnConditions = true
		all := sources(p.WithoutRequirements(), who, uri, permission)
		return "has it only through " + strings.Join(all[:min(len(all), maxNear)], ", and through ")
	case denial.UnmetRequirement != nil:
		return "has it on " + firstPlaces(denial.HeldWithParents) + ", but only in requests that meet the requirement " + cli.Name(denial.UnmetRequirement.Name)
	case len(denial.HeldOn) > 0:
		text, anyValues := "has it on "+firstPlaces(denial.HeldOn), who
		anyValues.OnConditions = true
		others := slices.DeleteFunc(p.WhyDenied(anyValues, uri, permission, 1, math.MaxInt).HeldOn, func(on string) bool {
			return p.Allows(who, on, permission)
		})
		switch {
		case denial.HeldConditionally:
			text += " only, through a role with conditions"
		case len(others) > 0:
			text += " only, and on " + firstPlaces(others) + " through a role with conditions"
		default:
			text += " only"
		}
		if above := p.ClosedAbove(uri); above != "" {
			text += "; " + cli.Name(above) + " is closed"
		}
		if all := p.Ancestors(uri, who.Parents); len(all) > 0 {
			text += "; through links, " + cli.Name(uri) + " inherits from " + ancestorList(p, all)
		}
		return text
	case denial.HoldsNothing && !hasGrants(p, who):
		return "has no grants in the file: check the name"
	}
	var roles []string
	for r := range p.RolesWith(permission) {
		if len(roles) < maxNear {
			roles = append(roles, r.Name)
		}
	}
	if len(roles) == 0 {
		return "does not have it on any resource, and no role contains it"
	}
	return "does not have it on any resource; roles with this permission: " + cli.NameList(roles)
}

// whyBlocked names the link whose limit keeps a permission from a resource.
func whyBlocked(p *fsm.Project, blocking *fsm.BlockingLink, permission *fsm.Permission) string {
	child := cli.Name(blocking.Link.Child)
	text := "has it on " + cli.Name(blocking.Source.URI) + ", but the link from " + child + " to " + cli.Name(blocking.Link.Parent)
	pass, role := p.LimitsOf(blocking.Link)
	if blocking.IsPassMissing {
		return text + " is only for those who have " + cli.Name(pass.Name) + " on " + child
	}
	return text + " passes on at most role " + cli.Name(role.Name) + ", which lacks " + cli.Name(permission.Name)
}

// whyUnmet names a requirement that a principal does not meet, and says why.
func whyUnmet(p *fsm.Project, q question, who fsm.Subject, unmet fsm.Clause) string {
	m := conditions.OfClause(unmet...).Message()
	text := "was granted it, but " + cli.Name(unmet[0].RequiredBy.Name) + " requires " + planner.Requires("", m.Permission, m.On).Required()
	for _, t := range unmet {
		for _, c := range t.Conditions() {
			if value, ok := who.Values[c.Name]; !ok {
				text += "; in this test, " + c.Name + " is missing"
			} else if _, ok := who.Values[c.Other]; !ok && c.Other != "" {
				text += "; in this test, " + c.Other + " is missing"
			} else if !who.Meets([]string{c.String()}) {
				text += "; in this test, " + c.Name + " is " + cli.Name(value)
			}
		}
		if t.Conditions() == nil && len(unmet) > 1 {
			text += "; as for " + t.Permission.Name + ", " + whyLacking(p, q, who, t)
		} else if t.Conditions() == nil {
			text += ", and " + whyLacking(p, q, who, t)
		}
	}
	return text
}

// whyLacking says why a principal lacks a required permission.
func whyLacking(p *fsm.Project, q question, who fsm.Subject, unmet fsm.Term) string {
	uri, _ := index.ParseURI(q.resource.text)
	at, ok := unmet.At(uri)
	if !ok {
		return "no path on or above " + cli.Name(uri) + " matches that"
	}
	q.permission.text, q.resource.text = unmet.Permission.Name, at
	holder := who.Principal
	if holder == unknownPrincipal {
		holder = q.principal.text
	}
	return cli.Holder(holder).String() + " " + whyAlone(p.WithoutRequirements(), q, who.Required())
}

// firstPlaces names the first of some resources, each once.
func firstPlaces(uris []string) string {
	var places []string
	for _, on := range uris {
		if len(places) < maxNear && !slices.Contains(places, on) {
			places = append(places, on)
		}
	}
	return cli.NameList(places)
}

// ancestorList names the first ancestors of a resource, and where inheritance ends.
func ancestorList(p *fsm.Project, all []string) string {
	names := mapped(all[:min(len(all), maxNear)], func(uri string) string {
		if closed := p.ClosedAbove(uri); closed != "" {
			return cli.Name(uri) + " (" + cli.Name(closed) + " is closed)"
		}
		return cli.Name(uri)
	})
	if more := len(all) - maxNear; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}

// hasGrants also counts those to everyone, which Denial.HoldsNothing does not.
func hasGrants(p *fsm.Project, who fsm.Subject) bool {
	for range p.GrantsOf(who, "/", nil, index.Grant{}) {
		return true
	}
	return false
}

// sources describes each grant that gives a subject the permission, or would if its conditions were met.
func sources(p *fsm.Project, who fsm.Subject, uri string, permission *fsm.Permission) (all []string) {
	for by, err := range p.Giving(who, uri, permission) {
		if err != nil {
			continue
		}
		text := source(p, by, permission)
		if who.OnConditions {
			text += ", if " + conditionsOf(by)
		}
		all = append(all, text)
	}
	return all
}

// conditionsOf says on which conditions the first role of a source gives the permission.
func conditionsOf(by fsm.Source) string {
	ways := by.Ways[by.Roles[0]]
	if ways == nil {
		ways = []fsm.Way{{Conditions: by.Roles[0].Conditions()}}
	}
	return strings.Join(mapped(ways, func(way fsm.Way) string {
		return strings.Join(mapped(way.Conditions, fsm.Condition.String), " and ")
	}), ", or if ")
}

// maxNear is how much a reason names.
const maxNear = 10

// source says what gives a permission, where and through whom.
func source(p *fsm.Project, by fsm.Source, permission *fsm.Permission) string {
	text := "a direct grant"
	if len(by.Roles) > 0 {
		text = "role " + cli.Name(by.Roles[0].Name)
		inside := p.RolesInside(by.Roles[0], permission)
		if ways := by.Ways[by.Roles[0]]; ways != nil {
			inside = ways[0].Included
		}
		if len(inside) > 0 {
			text += " (includes " + cli.Name(inside[len(inside)-1].Name) + ")"
		}
	}
	text += " on " + cli.Name(by.URI)
	switch n := len(by.Groups); {
	case n > 0 && by.Groups[n-1] == fsm.Everyone:
		text += " for everyone"
	case n > 0:
		text += " through " + cli.NameList(by.Groups)
	}
	var chain []string
	for _, link := range by.Links {
		chain = append(chain, cli.Name(link.Child), cli.Name(link.Parent))
	}
	if len(chain) > 0 {
		text += " (linked: " + strings.Join(slices.Compact(chain), " -> ") + ")"
	}
	return text
}
