package fsm

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// naiveHolding is a simple second implementation of Holdings.Of: it looks at each grant for each request.
func naiveHolding(p *Project, who Subject, by index.Grant, parent string, wanted *Permission) (h Holding, ok bool) {
	view, target := project.ViewOf(p), eval.Any
	if wanted != nil {
		target = eval.Target(project.NumberOf(wanted))
	}
	value, _ := view.GrantIndexOf(by.Principal).Get(by.Principal, by.Pattern)
	if !eval.Overlaps(by.Pattern, parent) || !view.Evaluator(&who).Gives(packed.Set(value), target) {
		return h, false
	}
	h = Holding{Principal: who.Principal, URI: index.Narrow(by.Pattern, parent)}
	if p.IsStopped(who.Principal) {
		return Holding{}, false
	}
	if closed := p.ClosedAbove(h.URI); !isBelow(by.Pattern, closed) {
		return Holding{}, false
	}
	for source, err := range p.Giving(who, h.URI, wanted) {
		if h.More = err != nil; h.More {
			break
		}
		isSame := index.Narrow(source.URI, parent) == h.URI
		order := cmp.Or(strings.Compare(source.URI, by.Pattern), strings.Compare(source.Principal, by.Principal))
		if order != 0 && (isSame && order < 0 || !isSame && wanted != nil && !(who.OnConditions && onConditions(source))) {
			return Holding{}, false
		}
		h.By = append(h.By, source)
	}
	return h, true
}

// onConditions reports whether a source gives something only to some requests.
func onConditions(s Source) bool {
	for _, r := range s.Roles {
		if len(r.Conditions()) == 0 && (s.Ways[r] == nil || len(s.Ways[r][0].Conditions) == 0) {
			return false
		}
	}
	return len(s.Permissions) == 0
}

// isBelow reports whether the text of a pattern begins with all segments of another one, which may be empty.
func isBelow(pattern, uri string) bool {
	return strings.HasPrefix(strings.TrimSuffix(pattern, "/")+"/", strings.TrimSuffix(uri, "/")+"/")
}

// comparing returns Holdings.Of, which panics if the result depends on the path that was taken.
func comparing(p *Project, of Subject, parent string, wanted *Permission) func(string, index.Grant) (Holding, bool) {
	usual, indirect := p.Holdings(of, parent, wanted), p.Holdings(of, parent, wanted)
	*field[int](indirect, "few") = 0
	return func(principal string, by index.Grant) (Holding, bool) {
		who := of
		who.Principal = principal
		want, found := naiveHolding(p, who, by, parent, wanted)
		for _, list := range []*Holdings{usual, indirect} {
			if h, ok := list.Of(principal, by); ok != found || !reflect.DeepEqual(h, want) {
				panic(fmt.Sprintf("%+v on %s by %+v with few = %d: %+v %t, want %+v %t", who, parent, by, *field[int](list, "few"), h, ok, want, found))
			}
		}
		return want, found
	}
}

// holdersBelow yields the grants on the canonical URI and below it, in order of URI.
func holdersBelow(p *Project, uri string) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		for g := range p.GranteesNear(uri, true, false, nil, Grantee{}) {
			a := p.Grant(g.Principal, g.Grant.Pattern)
			if index.ReachesBelow(a.URI, uri) && a.HoldsAnything() && !yield(a) {
				return
			}
		}
	}
}

// holdersOf returns who holds a permission where, without the groups that have members.
func holdersOf(p *Project, of Subject, uri string, below bool, wanted *Permission) (all []Holding) {
	holding := comparing(p, of, uri, wanted)
	for g := range p.GranteesNear(uri, below, true, wanted, Grantee{}) {
		if g.Again || !below && !index.Covers(g.Grant.Pattern, uri) {
			continue
		}
		if h, ok := holding(g.Principal, g.Grant); ok {
			all = append(all, h)
		}
	}
	return all
}

// placesOf returns where a subject holds a permission.
func placesOf(p *Project, who Subject, below string, wanted *Permission) (all []Holding) {
	holding := comparing(p, who, below, wanted)
	for grant := range p.GrantsOf(who, below, wanted, index.Grant{}) {
		if h, ok := holding(who.Principal, grant); ok {
			all = append(all, h)
		}
	}
	return all
}

// checkAccess compares who holds a permission, where and by which grants with the model.
func checkAccess(p *Project, model *rightsModel, h *projectHistory, parent, permission string) error {
	wanted, ok := p.Permission(permission)
	if !ok {
		return nil
	}
	holders, want := map[string]bool{}, map[string]bool{}
	of := Subject{WithoutEveryone: true, OnConditions: h.r.IntN(2) == 0}
	for _, held := range holdersOf(p, of, parent, false, wanted) {
		if holders[held.Principal] || held.URI != parent {
			return fmt.Errorf("%s holds %s twice, or elsewhere: on %s, not on %s", held.Principal, permission, held.URI, parent)
		}
		holders[held.Principal] = true
	}
	for _, principal := range append([]string{Everyone}, h.principals()...) {
		who := of
		if who.Principal = principal; model.answer(who, parent, permission) {
			want[principal] = true
		}
	}
	if !maps.Equal(holders, want) {
		return fmt.Errorf("%s on %s is held by %v, want %v", permission, parent, holders, want)
	}

	all := holdersOf(p, of, parent, true, wanted)
	for _, principal := range append([]string{Everyone}, h.principals()...) {
		own := slices.DeleteFunc(slices.Clone(all), func(h Holding) bool { return h.Principal != principal })
		if err := checkPlaces(p, model, h, Subject{Principal: principal, WithoutEveryone: true, OnConditions: of.OnConditions}, own, parent, wanted); err != nil {
			return fmt.Errorf("who: %w", err)
		}
		who := Subject{Principal: principal, Groups: []string{pick(h.r, modelGroups), "group:unknown"}[:h.r.IntN(3)]}
		if h.drawActing(model, &who); who.Actor != "" {
			if err := checkPlacesOfBoth(p, model, h, who, parent, wanted); err != nil {
				return err
			}
			who.Actor = ""
		}
		if err := checkPlaces(p, model, h, who, placesOf(p, who, parent, wanted), parent, wanted); err != nil {
			return fmt.Errorf("where: %w", err)
		}
	}
	return nil
}

// checkPlaces fails unless these are exactly the places below the parent where the subject holds the permission, none
// covers another, and each is explained.
func checkPlaces(p *Project, model *rightsModel, h *projectHistory, who Subject, places []Holding, parent string, wanted *Permission) error {
	for i, held := range places {
		if !slices.ContainsFunc(held.By, func(s Source) bool { return index.Narrow(s.URI, parent) == held.URI }) {
			return fmt.Errorf("no grant gives %+v", held)
		}
		for j, other := range places {
			if i != j && index.Covers(other.URI, held.URI) && isBelow(other.URI, p.ClosedAbove(held.URI)) && !(who.OnConditions && slices.ContainsFunc(other.By, onConditions)) {
				return fmt.Errorf("%+v holds %s on %s, and so on %s", who, wanted.Name, other.URI, held.URI)
			}
		}
	}
	for range 4 {
		resource := strings.TrimSuffix(parent, "/") + h.uri(false, 2)
		want := model.answer(who, resource, wanted.Name)
		found := slices.ContainsFunc(places, func(held Holding) bool {
			return index.Covers(held.URI, resource) && isBelow(held.URI, p.ClosedAbove(resource))
		})
		explained := false
		for source := range p.Giving(who, resource, wanted) {
			explained = true
			if err := checkSource(model, who, source); err != nil {
				return err
			}
		}
		decision, err := p.CheckUsing(who, []string{resource}, []string{wanted.Name}, nil)
		if err != nil || found != want || explained != want || decision.Passed != want {
			return fmt.Errorf("%+v %s on %s: held %t, explained %t, checked %t (%v), want %t", who, wanted.Name, resource, found, explained, decision.Passed, err, want)
		}
	}
	return nil
}

// checkPlacesOfBoth fails unless the places of a subject and who acts for it cover exactly the resources on which both hold the permission.
func checkPlacesOfBoth(p *Project, model *rightsModel, h *projectHistory, who Subject, parent string, wanted *Permission) error {
	var places []string
	both, last := p.BothHolding(who, parent, wanted), Pair{}
	for more := true; more; { // in pages of a few pairs
		more = false
		looked := 0
		for pair := range pairsOfBoth(p, both, who, parent, last) {
			if held, ok := both.Of(pair); ok {
				places = append(places, held.URI)
			}
			if last = pair; looked == 3 {
				more = true
				break
			}
			looked++
		}
		both = p.BothHolding(who, parent, wanted)
	}
	for range 4 {
		resource := strings.TrimSuffix(parent, "/") + h.uri(false, 2)
		found := slices.ContainsFunc(places, func(uri string) bool { return index.Covers(uri, resource) && isBelow(uri, p.ClosedAbove(resource)) })
		if want := model.answer(who, resource, wanted.Name); found != want {
			return fmt.Errorf("%+v %s on %s: both hold it at %q, want %t", who, wanted.Name, resource, places, want)
		}
	}
	return nil
}

// checkSource fails unless each group that a source names has the one before it as a member.
func checkSource(model *rightsModel, who Subject, source Source) error {
	member := who.Principal
	for i, group := range source.Groups {
		if !model.groups[group][member] && !(i == 0 && slices.Contains(who.Groups, group)) && (group != Everyone || strings.HasPrefix(member, "group:")) {
			return fmt.Errorf("%s has something through %v, and is not in %s", who.Principal, source.Groups, group)
		}
		member = group
	}
	if member != source.Principal {
		return fmt.Errorf("%s has something through %v, and the grant is that of %s", who.Principal, source.Groups, source.Principal)
	}
	return nil
}

// pairsOfBoth yields all pairs of a subject and who acts for it, starting after the given one, as a list of resources looks at them.
func pairsOfBoth(p *Project, both *BothHolding, who Subject, parent string, after Pair) iter.Seq[Pair] {
	return func(yield func(Pair) bool) {
		of := func(from Pair) bool {
			for pair := range both.PairsOf(from) {
				if !yield(pair) {
					return false
				}
			}
			return true
		}
		if after.Acting.Principal != "" && !of(after) {
			return
		}
		own, _ := who.Apart()
		for grant := range p.GrantsOf(own, parent, nil, after.Own) {
			if !of(Pair{Principal: own.Principal, Own: grant}) {
				return
			}
		}
	}
}
