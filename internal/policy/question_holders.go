package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/seed"
)

// This file tests exactly who has a permission. It checks each principal that could have it, so the result agrees with checks.

// holders are all who should have a permission.
type holders struct {
	listed []name
	except []name // those who should not have it, although they are among everyone or in a listed group
}

func (h *holders) String() string {
	if len(h.listed) == 0 {
		return "nobody"
	}
	text := "exactly " + holderList(textsOf(h.listed))
	if len(h.except) > 0 {
		text += " except " + holderList(textsOf(h.except))
	}
	return text
}

// maxListed is how many principals one list in a failure names.
const maxListed = 100

func holderList(all []string) string {
	text := strings.Join(mapped(all[:min(len(all), maxListed)], func(principal string) string { return cli.Holder(principal).String() }), ", ")
	if len(all) > maxListed {
		text += fmt.Sprintf(" and %d more", len(all)-maxListed)
	}
	return text
}

// unknownPrincipal is one that no file names. It stands for everyone, since an anonymous check meets no condition on the principal.
var unknownPrincipal = seed.NewID().String()

// A population is the principals of one test.
type population struct {
	project *fsm.Project
	test    test
	// expanded are the groups whose members the file lists. Any other stands for a member that has nothing else.
	expanded map[string]bool
	// inFile returns the principals that the file names outside its tests.
	inFile func() []string
}

// population returns that of the file itself, for forTest.
func (f *file) population() population {
	expanded := map[string]bool{}
	for _, g := range f.groups {
		expanded[g.text] = g.hasMembers
	}
	return population{expanded: expanded, inFile: sync.OnceValue(func() []string {
		known := setOfNames(f.groups)
		for _, g := range f.groups {
			maps.Copy(known, setOfNames(g.members))
		}
		return planner.SetOf(sorted(known), principalsOf(f.grants, f.stops))
	})}
}

func (all population) forTest(t test, p *fsm.Project) *population {
	all.test = t
	all.project = p
	return &all
}

func principalsOf(grants []grant, stops []stop) []string {
	return slices.Concat(mapped(grants, func(g grant) string { return g.principal.text }), mapped(stops, func(s stop) string { return s.principal.text }))
}

// candidates returns at least the known principals for whom a check can differ from that of everyone. Unless everyone has a grant of the
// permission there, those are the grantees. Checking all others too would cost the size of the file for each assertion.
func (all *population) candidates(q question) []string {
	grantees := all.grantees(q)
	if !slices.Contains(grantees, fsm.Everyone) {
		return all.expand(namesOf(grantees))
	}
	known := slices.Concat(all.inFile(), principalsOf(all.test.given, all.test.stops))
	return slices.DeleteFunc(known, func(principal string) bool { return all.expanded[principal] })
}

// grantees returns at least those with a grant that can give the permission on the resource, by its path or through links.
func (all *population) grantees(q question) (principals []string) {
	uri, err := index.ParseURI(q.resource.text)
	if err != nil { // which the check reports
		return nil
	}
	permission, _ := all.project.Permission(q.permission.text)
	for _, resource := range append(all.project.Ancestors(uri, q.subject().Parents), uri) {
		for grantee := range all.project.GranteesNear(resource, false, false, permission, fsm.Grantee{}) {
			principals = append(principals, grantee.Principal)
		}
	}
	return principals
}

// expand replaces groups with their members.
func (all *population) expand(names []name) planner.Set {
	reached := planner.PostOrder(textsOf(names), func(principal string) []string {
		if !all.expanded[principal] {
			return nil
		}
		return slices.Collect(all.project.Members(principal, ""))
	})
	return planner.SetOf(slices.DeleteFunc(reached, func(principal string) bool { return all.expanded[principal] }))
}

// compare returns who should have the permission and does not, and who has it and should not.
func (all *population) compare(q question) (missing, extra []string, err error) {
	listed, except := all.expand(q.holders.listed), all.expand(q.holders.except)
	named := slices.DeleteFunc(planner.SetOf(all.project.NamedUsers(q.values)), func(value string) bool {
		return fsm.ValidatePrincipal(value, fsm.MaxLevel) != nil || fsm.IsGroup(value)
	})
	for _, principal := range planner.SetOf([]string{fsm.Everyone}, all.candidates(q), listed, except, named) {
		q.principal.text = principal
		q.isAllowed = (listed.Has(principal) || listed.Has(fsm.Everyone)) && !except.Has(principal)
		switch isSurprise, err := q.surprises(all.project); {
		case err != nil:
			return nil, nil, err
		case isSurprise && q.isAllowed:
			missing = append(missing, principal)
		case isSurprise:
			extra = append(extra, principal)
		}
	}
	return withoutImplied(missing, listed), withoutImplied(extra, nil), nil
}

// withoutImplied leaves out those who only share the fate of everyone, unless the test lists them.
func withoutImplied(principals []string, listed planner.Set) []string {
	if !slices.Contains(principals, fsm.Everyone) {
		return principals
	}
	return slices.DeleteFunc(principals, func(principal string) bool { return principal != fsm.Everyone && !listed.Has(principal) })
}

// explain returns a line that says who is missing and who is extra, and the reasons for the first of them. It is empty if all is as expected.
func (all *population) explain(q question) (summary string, reasons []string) {
	missing, extra, _ := all.compare(q)
	var parts []string
	for i, principals := range [...][]string{missing, extra} {
		if len(principals) > 0 {
			parts = append(parts, [...]string{"missing: ", "extra: "}[i]+holderList(principals))
		}
		for _, principal := range principals[:min(len(principals), maxNear)] {
			q.principal.text, q.isAllowed = principal, i == 0
			reasons = append(reasons, cli.Holder(principal).String()+" "+why(all.project, q))
		}
	}
	return strings.Join(parts, "; "), reasons
}
