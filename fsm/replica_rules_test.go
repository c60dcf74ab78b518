package fsm_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

type checkFunc func(*fsm.Budget, fsm.Subject, []string, []string, func(holder, uri string)) (fsm.Decision, error)

func updated(h *fsmtest.RulesHistory, r *fsm.Replica, d *fsm.Delta) *fsm.Replica {
	u := r.Update()
	last, err := d.Encode(u.Add)
	if err == nil {
		err = u.Add(last)
	}
	if err == nil {
		r, err = u.Finish()
	}
	if err != nil {
		h.Fatalf("the update of a replica fails: %v", err)
	}
	return r
}

func someStop(h *fsmtest.RulesHistory) (_ fsmtest.ModelStop, ok bool) {
	all := slices.SortedFunc(maps.Keys(h.Model.Stops), func(a, b fsmtest.ModelStop) int {
		return cmp.Or(cmp.Compare(a.URI, b.URI), cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Permission, b.Permission))
	})
	if len(all) == 0 {
		return fsmtest.ModelStop{}, false
	}
	return fsmtest.Pick(h.Rand, all), true
}

// moveOrRemoveStop moves or removes a stopped resource, which the history seldom draws, unless links are in the way.
func moveOrRemoveStop(h *fsmtest.RulesHistory) (isDone bool) {
	stop, ok := someStop(h)
	if !ok {
		return false
	}
	from := stop.URI
	to := from[:len(from)-1] + fsmtest.Pick(h.Rand, []string{"a", "b"})
	for link := range h.Model.Links {
		for _, end := range []string{link.Child, link.Parent} {
			if fsmtest.Matches(from, end) || fsmtest.Matches(to, end) {
				return false
			}
		}
	}
	if to == from {
		to = ""
		h.Must(&fsm.RemoveResource{Scope: h.Scope, URI: from, RemoveStops: true})
	} else {
		h.Must(&fsm.MoveResource{Scope: h.Scope, From: from, To: to})
		movePaths(h.Model.Closed, from, to, func(uri *string) *string { return uri })
	}
	movePaths(h.Model.Grants, from, to, func(g *fsmtest.ModelGrant) *string { return &g.Pattern })
	movePaths(h.Model.Stops, from, to, func(s *fsmtest.ModelStop) *string { return &s.URI })
	return true
}

// movePaths moves the elements on and below a resource to another one, or removes them if that is empty.
func movePaths[K comparable](set map[K]bool, from, to string, pathOf func(*K) *string) {
	for key := range maps.Clone(set) {
		if path := pathOf(&key); fsmtest.Matches(from, *path) {
			if delete(set, key); to != "" {
				*path = to + strings.TrimPrefix(*path, from)
				set[key] = true
			}
		}
	}
}

// compareCopies checks every permission on some resources, for random requests, and returns how many checks the model allows and denies.
func compareCopies(h *fsmtest.RulesHistory, copies map[string]checkFunc) (allowed, denied int) {
	uris, users := []string{fsmtest.Pick(h.Rand, fsmtest.RulesResources), h.URI(), h.URI()}, fsmtest.RulesUsers
	if h.HasLimits {
		uris[1] = h.LinkedURI()
	}
	stop, hasStop := someStop(h)
	if hasStop {
		uris[2] = stop.URI
	}
	for _, principal := range []string{cmp.Or(stop.Principal, users[0]), fsmtest.Pick(h.Rand, users), fsmtest.Pick(h.Rand, fsmtest.RulesPrincipals)} {
		q := h.Request(principal)
		who, model := q.Subject(), h.Model.For(q)
		for _, uri := range uris {
			for i, permission := range fsmtest.RulesPermissions {
				want := model.Allows(permission, uri)
				for name, check := range copies {
					if d, err := check(nil, who, []string{uri}, fsmtest.RulesPermissions[i:i+1], nil); err != nil || d.Passed != want {
						h.Fatalf("%s: %+v, %s on %s: got %+v and %v, want %t", name, q, permission, uri, d, err, want)
					}
				}
				if denied++; want {
					allowed, denied = allowed+1, denied-1
				}
			}
		}
	}
	return allowed, denied
}

func TestReplicasAndSnapshotsAgreeWithRulesModel(t *testing.T) {
	compareReplicas(t, testsize.Of(340, 100_000), false)
}

func TestReplicasAndSnapshotsAgreeWithRulesModelOfLimitedLinks(t *testing.T) {
	compareReplicas(t, testsize.Of(340, 100_000), true)
}

func compareReplicas(t *testing.T, seeds int, withLimits bool) {
	var histories, allowed, denied, movedStops int
	for seed := range fsmtest.RulesSeeds(seeds) {
		h := fsmtest.NewRulesHistory(t, seed)
		h.Moves = true
		replica := updated(h, nil, h.State().WholeDelta(h.Project()))
		for round := range 3 {
			since := fsm.Since{Epoch: h.State().Epoch, Revision: h.State().Revision}
			if round == 0 && withLimits {
				h.AddLimits()
			}
			if round == 0 && seed%340 >= 300 {
				h.AddTeams()
			}
			if h.Steps(1 + h.Rand.IntN(24)); h.Moves && h.Rand.IntN(2) == 0 && moveOrRemoveStop(h) {
				movedStops++
			}
			d, err := h.State().DeltaSince(h.Scope.Organisation, h.Project(), since, nil)
			if err != nil {
				h.Fatalf("there is no delta: %v", err)
			}
			replica = updated(h, replica, d)
			copies := map[string]checkFunc{"the updated replica": replica.Check}
			if round == 1 { // the last round goes on from these
				whole := updated(h, nil, h.State().WholeDelta(h.Project()))
				h.Restart()
				copies["the loaded replica"], copies["the snapshot"] = whole.Check, h.Project().CheckWithin
				replica = fsmtest.Pick(h.Rand, []*fsm.Replica{replica, whole})
			}
			yes, no := compareCopies(h, copies)
			allowed, denied = allowed+yes, denied+no
		}
		histories++
	}
	t.Logf("%d histories: %d checks allowed, %d denied; %d stopped resources moved or removed", histories, allowed, denied, movedStops)
	if histories >= 300 && (allowed < denied/20 || !withLimits && movedStops < histories/10) {
		t.Error("the histories are too simple to say much")
	}
}
