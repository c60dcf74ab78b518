package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/internal/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/linkgraph"
	"github.com/remit-io/remit/fsm"
)

const maxProblemsShown = 20

// problems are the mistakes in the results of the queries.
type problems struct {
	count int
	first []string
}

func (p *problems) add(err error) {
	if err == nil {
		return
	}
	if p.count++; p.count <= maxProblemsShown {
		p.first = append(p.first, cli.Printable(err.Error()))
	}
}

func (p *problems) err() error {
	if p.count == 0 {
		return nil
	}
	list := strings.Join(p.first, "\n  ")
	if p.count > maxProblemsShown {
		list += fmt.Sprintf("\n  and %d more", p.count-maxProblemsShown)
	}
	return &cli.Failure{Message: fmt.Sprintf("nothing was changed: %s in the results of the queries:\n  %s", cli.Count(p.count, "error"), list)}
}

// validate finds what remit would reject, perhaps only after earlier batches. It also replaces IDs with names, and adds the missing groups.
func (d *Desired) validate(ctx context.Context) error {
	all, names := slices.SortedFunc(maps.Keys(d.records), Record.compare), catalogue.New(ctx, d.Remit.Node(), d.Remit.Project)
	roles, err := resolve(&d.problems, "role", names.Roles, distinct(all, func(r Record) string { return r.Role }))
	if err != nil {
		return err
	}
	permissions, err := resolve(&d.problems, "permission", names.Permissions, distinct(all, func(r Record) string { return r.Permission }))
	if err != nil {
		return err
	}
	var links linkgraph.Graph
	groupsOf := map[string][]string{}
	for _, r := range all {
		switch r.Kind {
		case Link:
			_, err := links.Add(r.Resource, r.Parent)
			d.problems.add(err)
		case Membership:
			groupsOf[r.Principal] = append(groupsOf[r.Principal], r.Group)
		default:
			named := r
			if named.Role, named.Permission = roles[r.Role], permissions[r.Permission]; named != r {
				d.records.add(named, d.records[r])
				delete(d.records, r)
			}
			if names.Roles.Known[named.Role].GetScope() != "" {
				d.problems.add(catalogue.CheckRoleOn(named.Role, r.Resource))
			}
		}
	}
	if d.Queries[Membership] != "" {
		d.checkNesting(groupsOf)
		if err := d.addGroups(ctx, names, all, groupsOf); err != nil {
			return err
		}
	}
	return d.problems.err()
}

// distinct returns the sorted values of some fields.
func distinct(all []Record, fields ...func(Record) string) []string {
	values := map[string]bool{}
	for _, r := range all {
		for _, field := range fields {
			values[field(r)] = true
		}
	}
	delete(values, "")
	return slices.Sorted(maps.Keys(values))
}

// resolve returns the name for each name or ID.
func resolve[T catalogue.Record](p *problems, kind string, names *catalogue.Names[T], texts []string) (found map[string]string, err error) {
	if err := names.FindAll(texts); err != nil {
		return nil, err
	}
	found = map[string]string{}
	for _, text := range texts {
		if found[text], err = names.Find(text); err != nil {
			return nil, err
		}
		if found[text] == "" {
			p.add(fmt.Errorf("%s %.256q does not exist: create it first", kind, text))
		}
	}
	return found, nil
}

// addGroups includes groups that only have grants, so that the application can add their first member.
func (d *Desired) addGroups(ctx context.Context, names *catalogue.Catalogue, all []Record, groupsOf map[string][]string) error {
	groups := distinct(all, func(r Record) string { return r.Group }, func(r Record) string { return r.Principal })
	groups = slices.DeleteFunc(groups, func(name string) bool { return !fsm.IsGroup(name) })
	if err := names.Groups.FindAll(groups); err != nil {
		return err
	}
	for _, name := range groups {
		provider, err := d.Remit.ProviderOf(ctx, name)
		if err != nil {
			return err
		}
		isCovered, err := d.covers(ctx, Record{Kind: Membership, Group: name})
		if err != nil {
			return err
		}
		switch group, isMember := names.Groups.Known[name], len(groupsOf[name]) > 0; {
		case isMember && provider != "":
			d.problems.add(fmt.Errorf("%q belongs to an identity provider, so it cannot be a member of another group", name))
		case group == nil && isCovered:
			d.records.add(Record{Kind: Group, Group: name}, never)
		case group == nil && isMember:
			d.problems.add(fmt.Errorf("%q does not exist, and is not scoped on or below %s: create it first", name, d.On))
		case isCovered && d.On != "/" && group.GetScope() != api.ScopeInName(name):
			d.problems.add(fmt.Errorf("%q has no scope, because the project does not use scopes: reconcile it with --on /", name))
		}
	}
	return nil
}

func (d *Desired) checkNesting(groupsOf map[string][]string) {
	const visiting = -1
	depths := map[string]int{}
	var depth func(member string) int
	depth = func(member string) int {
		switch depths[member] {
		case visiting:
			d.problems.add(fmt.Errorf("%q would be a member of itself", member))
		case 0:
			depths[member] = visiting
			above := 0
			for _, group := range groupsOf[member] {
				above = max(above, depth(group))
			}
			if depths[member] = above + 1; above == fsm.MaxGroupDepth {
				d.problems.add(fmt.Errorf("%q would be nested more than %d groups deep", member, fsm.MaxGroupDepth))
			}
		}
		return depths[member]
	}
	for _, member := range slices.Sorted(maps.Keys(groupsOf)) {
		if len(groupsOf[member]) > fsm.MaxMemberships {
			d.problems.add(fmt.Errorf("%q would be in more than %d groups", member, fsm.MaxMemberships))
		}
		if fsm.IsGroup(member) {
			depth(member)
		}
	}
}
