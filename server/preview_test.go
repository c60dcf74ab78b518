package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/seed"
)

func (api *apiClient) preview(changes ...*changesv1.Change) *changesv1.Effect {
	api.t.Helper()
	return do(api, changesv1.NewChangesServiceClient(api.conn).Apply, &changesv1.ApplyRequest{
		ProjectName: project, Changes: changes, DryRun: true, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1000)},
	}).Effect
}

func moving(from, to string) *changesv1.Change {
	return changeWith(&changesv1.MoveResourceRequest{ResourceUri: from, NewResourceUri: to})
}

func movedRows(e *changesv1.Effect) (all []string) {
	for _, d := range e.MovedDifferences {
		who, sign := d.PrincipalId, "-"
		if d.Everyone {
			who = "everyone"
		}
		if d.Gained {
			sign = "+"
		}
		all = append(all, fmt.Sprint(sign, who, " ", d.GetPreviousResourceUri(), " ", d.ResourceUri))
	}
	return all
}

// TestPreviewOfMove: a moved resource loses what it inherited, and inherits from its new parents.
func TestPreviewOfMove(t *testing.T) {
	api := newNode(t).ready().localClient()
	api.permission("read")
	api.grant("hanna", "/hr", []string{"read"}, nil)
	api.grant("paul", "/hr/plans", []string{"read"}, nil)
	api.apply(
		changeWith(&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{Everyone: true, ResourceUri: "/public", Permissions: []string{"read"}}),
		changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/hr/secret"}),
	)
	for _, c := range []struct {
		moves           []*changesv1.Change
		want            []string
		gaining, losing int64
	}{
		{[]*changesv1.Change{moving("/hr/pay", "/public/pay")}, []string{"+everyone /hr/pay /public/pay"}, 1, 0},
		{[]*changesv1.Change{moving("/public/pay", "/hr/pay")}, []string{"-everyone /public/pay /hr/pay"}, 0, 1},
		{[]*changesv1.Change{moving("/hr/pay", "/hr/wages")}, nil, 0, 0},
		{[]*changesv1.Change{moving("/hr/secret", "/public/secret")}, nil, 0, 0}, // it stays closed
		{[]*changesv1.Change{moving("/hr/pay", "/hr/secret/pay")}, []string{"-hanna /hr/pay /hr/secret/pay"}, 0, 1},
		{[]*changesv1.Change{moving("/hr/plans", "/old")}, []string{"-hanna /hr/plans /old"}, 0, 1}, // paul's grant has another path
		{[]*changesv1.Change{moving("/hr/pay", "/public/pay"), moving("/public/pay", "/hr/wages")}, nil, 0, 0},
		{[]*changesv1.Change{moving("/hr/pay", "/hr/wages"), moving("/hr/wages/7", "/old")}, []string{"-hanna /hr/pay/7 /old"}, 0, 1},
	} {
		e := api.preview(c.moves...)
		if !slices.Equal(movedRows(e), c.want) || e.Gaining != c.gaining || e.Losing != c.losing || e.More {
			t.Errorf("%v: %v", c.moves, e)
		}
		if want := slices.Contains(c.want, "+everyone /hr/pay /public/pay"); e.EveryoneGains != want {
			t.Errorf("%v: everyone gains: %t", c.moves, e.EveryoneGains)
		}
	}

	// Grants that move with later calls are not lost.
	var many []*changesv1.Change
	for i := range 600 {
		many = append(many, changeWith(grantRequest(project, fmt.Sprint("u", i), "/hr/plans/x", []string{"read"})))
	}
	api.apply(many...)
	if e := api.preview(moving("/hr/plans", "/old")); !e.More || !slices.Equal(movedRows(e), []string{"-hanna /hr/plans /old"}) {
		t.Errorf("a move in parts: %v, more %t", movedRows(e), e.More)
	}
}

// A moved resource's paths count only if something else is there.
func TestPreviewOfMovedPaths(t *testing.T) {
	api := newNode(t).ready().localClient()
	api.permission("read")
	api.grant("hanna", "/hr", []string{"read"}, nil)
	api.grant("paul", "/hr/secret", []string{"read"}, nil)
	api.grant("uma", "/used/a", []string{"read"}, nil)
	api.apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/hr/secret"}))
	reuse := changeWith(grantRequest(project, "rita", "/hr/secret", []string{"read"}))
	for name, c := range map[string]struct {
		changes           []*changesv1.Change
		counted, pathOnly string
		gaining, losing   int64
	}{
		"a closed folder": {
			[]*changesv1.Change{moving("/hr/secret/", "/old")}, "", "+hanna /hr/secret,+paul /old,-paul /hr/secret", 0, 0,
		},
		"onto another resource": {
			[]*changesv1.Change{moving("/hr/secret", "/used")}, "+paul /used", "+hanna /hr/secret,-paul /hr/secret", 2, 0,
		},
		"the old path is used again": {
			[]*changesv1.Change{moving("/hr/secret", "/old"), reuse}, "+hanna /hr/secret,+rita /hr/secret,-paul /hr/secret", "+paul /old", 2, 1,
		},
		"overlapping moves": {
			[]*changesv1.Change{moving("/hr/secret", "/old"), moving("/used", "/old/b")},
			"+hanna /hr/secret,+paul /old,+uma /old/b/a,-paul /hr/secret,-uma /used/a", "", 3, 2,
		},
	} {
		e := api.preview(c.changes...)
		rows := map[bool][]string{}
		for _, d := range e.Differences {
			sign := map[bool]string{true: "+", false: "-"}[d.Gained]
			rows[d.GetPathOnly()] = append(rows[d.GetPathOnly()], sign+d.PrincipalId+" "+d.ResourceUri)
		}
		joined := func(isPathOnly bool) string { return strings.Join(slices.Sorted(slices.Values(rows[isPathOnly])), ",") }
		if joined(false) != c.counted || joined(true) != c.pathOnly || e.Gaining != c.gaining || e.Losing != c.losing {
			t.Errorf("%s: %d gain and %d lose, with %q and the paths %q", name, e.Gaining, e.Losing, joined(false), joined(true))
		}
	}
}

// TestRandomPreviews_Long: a preview names all checks that come out differently afterwards, and only changes that a check can show. A moved
// resource is compared with what it was under its old path.
func TestRandomPreviews_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var all []string // with a segment that no grant names
	for _, uri := range randomResources {
		for _, below := range []string{"", "/a", "/b", "/x", "/x/a", "/x/b", "/x/x", "/x/a/a", "/x/a/b", "/x/b/a", "/x/b/b", "/x/x/a", "/x/x/b"} {
			all = append(all, "/"+strings.Trim(uri+below, "/"))
		}
	}
	type check struct{ who, values, uri string }
	rows := 0
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 41))
		api := newNode(t).ready().localClient()
		api.permission("read")
		api.role("reader", "read")
		api.apply(innerRole()...)
		for _, group := range randomPeople[4:] {
			api.apply(changeWith(&accessv1.CreateGroupRequest{Name: group}))
		}
		m := &accessModel{grants: map[[3]string]bool{}, closed: map[string]bool{}, groups: map[[2]string]bool{}, stopped: map[string]bool{}}
		for step := range 24 {
			from, to := "/", "/"
			var change *changesv1.Change
			if step < 16 || step%2 == 0 {
				change = m.change(r)
			} else {
				for reaches(from, to) || reaches(to, from) {
					from, to = randomResources[1+r.IntN(6)], randomResources[1+r.IntN(6)]
				}
				change = moving(from, to)
			}
			before, e := api.view().Project, api.preview(change)
			api.apply(change)
			after, told := api.view().Project, e.Differences
			if from != to {
				told = e.MovedDifferences
				rows += len(told)
			}
			differs := func(c check) (differs, has bool) {
				who := subjectNamed(c.who, c.values)
				was, _ := before.CheckUsing(who, []string{from + strings.TrimPrefix(c.uri, to)}, []string{"read"}, nil)
				is, _ := after.CheckUsing(who, []string{c.uri}, []string{"read"}, nil)
				return was.Passed != is.Passed, is.Passed
			}
			requests := []string{",eu", "1,eu", "5.00,eu", "7,eu", ",anna", "1,anna", "5.00,anna", "7,anna"}
			for _, d := range told {
				if strings.Contains(fmt.Sprint(d.Conditions, d.OtherConditions), "principal") {
					continue // a preview does not work out whether this principal can meet them
				}
				if !slices.ContainsFunc(requests, func(values string) bool {
					differs, has := differs(check{convert.PrincipalOf(d), values, strings.ReplaceAll(d.ResourceUri, "*", "x")})
					return differs && has == d.Gained
				}) {
					t.Fatalf("seed %d: no check shows %v after %v", seed, d, change)
				}
			}
			for _, uri := range all {
				for _, who := range []string{"anna", "ben", "agent:x", "stranger"} {
					c := check{who, requests[r.IntN(len(requests))], uri}
					if !reaches(to, uri) {
						continue
					}
					if differs, has := differs(c); differs && !slices.ContainsFunc(told, func(d *changesv1.Difference) bool {
						return (d.Everyone || d.PrincipalId == who) && d.Gained == has && reaches(d.ResourceUri, uri)
					}) {
						t.Fatalf("seed %d: %+v is %t after %v, and the preview is %v", seed, c, has, change, e)
					}
				}
			}
		}
	}
	if rows < 30 {
		t.Errorf("the moves have only %d differences", rows)
	}
}

func subjectNamed(principal, values string) fsm.Subject {
	amount, region, _ := strings.Cut(values, ",")
	return fsm.Subject{Principal: principal, Values: map[string]string{"amount": amount, "region": region}}
}

// TestPreviewOfExpiries: a preview says whose access would expire at another time, whatever the cause.
func TestPreviewOfExpiries(t *testing.T) {
	api := newNode(t).run().localClient()
	api.permission("read")
	in := func(year int, change *changesv1.Change) *changesv1.Change {
		change.Until = proto.String(fmt.Sprint(year, "-01-01T00:00:00Z"))
		return change
	}
	grant := func(who, uri string) *changesv1.Change {
		return changeWith(grantRequest(project, who, uri, []string{"read"}))
	}
	revoke := func(who, uri string) *changesv1.Change {
		return changeWith(&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: who, ResourceUri: uri, Permissions: []string{"read"}})
	}
	join := func(who string) *changesv1.Change {
		return changeWith(&accessv1.AddGroupMembersRequest{Name: "group:staff", Members: []string{who}})
	}
	api.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:staff"}), grant("group:staff", "/s"), join("dora"), in(2090, join("emil")),
		grant("anna", "/a"), grant("anna", "/a/b"), in(2090, grant("ben", "/a")), in(2090, grant("carl", "/a")), grant("carl", "/a/b"))
	year := func(t *timestamppb.Timestamp) string {
		if t == nil {
			return "never"
		}
		return fmt.Sprint(t.AsTime().Year())
	}
	for _, c := range []struct {
		change         *changesv1.Change
		want           []string
		earlier, later int64
	}{
		{in(2080, revoke("anna", "/a")), []string{"anna /a never 2080"}, 1, 0},
		{in(2080, revoke("anna", "/a/b")), nil, 0, 0},
		{grant("ben", "/a"), []string{"ben /a 2090 never"}, 0, 1},
		{in(2095, grant("ben", "/a/b")), []string{"ben /a/b 2090 2095"}, 0, 1},
		{revoke("carl", "/a/b"), []string{"carl /a/b never 2090"}, 1, 0},
		{join("emil"), []string{"emil /s 2090 never"}, 0, 1},
		{in(2095, revoke("group:staff", "/s")), []string{"dora /s never 2095", "group:staff /s never 2095"}, 1, 0},
		{in(2080, changeWith(&accessv1.RemoveGroupMembersRequest{Name: "group:staff", Members: []string{"emil"}})), []string{"emil /s 2090 2080"}, 1, 0},
	} {
		e := api.preview(c.change)
		var got []string
		for _, d := range e.ExpiryDifferences {
			got = append(got, strings.Join([]string{d.PrincipalId, d.ResourceUri, year(d.PreviousUntil), year(d.Until)}, " "))
		}
		if !slices.Equal(got, c.want) || e.ExpiringEarlier != c.earlier || e.ExpiringLater != c.later || e.Gaining+e.Losing > 0 || len(e.Differences) > 0 {
			t.Errorf("%v: %v", c.change, e)
		}
	}

	// A gain has its expiry: the earlier of the grant's and the membership's. One that outlasts a gain above it is listed, too.
	var got []string
	for _, d := range api.preview(in(2085, grant("fay", "/f")), grant("fay", "/f/1"), in(2080, grant("fay", "/f/2")), in(2070, join("gil"))).Differences {
		got = append(got, strings.Join([]string{d.PrincipalId, d.ResourceUri, year(d.GainedUntil)}, " "))
	}
	if want := []string{"fay /f 2085", "fay /f/1 never", "gil /s 2070"}; !slices.Equal(got, want) {
		t.Errorf("the gains are %q, want %q", got, want)
	}
}

// TestOutOfTime: a call that gets no turn for its work says that it timed out. A preview returns what it has found until then.
func TestOutOfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := newNode(t).ready().localClient()
		api.permission("read")
		var grants []*changesv1.Change
		for i := range 60 {
			grants = append(grants, changeWith(grantRequest(project, fmt.Sprint("u", i), "/a", []string{"read"})))
		}
		api.apply(grants...)
		for turns := api.server.pipeline.Reader.Turns; turns.Free() > 0; {
			if err := turns.Take(t.Context(), seed.NewID(), false); err != nil {
				t.Fatal(err)
			}
		}
		apply := func(dryRun bool, changes ...*changesv1.Change) (*changesv1.ApplyResponse, error) {
			ctx, cancel := context.WithTimeout(api.ctx, time.Second)
			defer cancel()
			return changesv1.NewChangesServiceClient(api.conn).Apply(ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: changes, DryRun: dryRun})
		}
		answer, err := apply(true, changeWith(&changesv1.RemoveResourceRequest{ResourceUri: "/a"}))
		if e := answer.GetEffect(); err != nil || !e.More || !e.TimedOut || e.Losing == 0 || e.Losing >= 60 || e.Gaining > 0 {
			t.Errorf("the preview that is cut short: %v, %v", e, err)
		}

		_, err = apply(true, grants...)
		if wantReason(t, err, "TIMED_OUT"); strings.Contains(err.Error(), "leader") || strings.Contains(err.Error(), "write") {
			t.Errorf("the preview that cannot begin: %v", err)
		}
		_, err = apply(false, grants...)
		if wantReason(t, err, "NOT_APPLIED"); !problem.CallTimedOut.Caused(err) || strings.Contains(err.Error(), "leader") {
			t.Errorf("the write: %v", err)
		}

		// The preview is passed on, and there is no response in time.
		api.log.hook(func(l *memoryLog) {
			l.onLeader = func() (grpc.ClientConnInterface, bool, error) { return silentNode{}, false, nil }
		})
		_, err = apply(true, grants[0])
		wantReason(t, err, "TIMED_OUT")
	})
}

// A silentNode never responds.
type silentNode struct{ grpc.ClientConnInterface }

func (silentNode) Invoke(ctx context.Context, _ string, _, _ any, _ ...grpc.CallOption) error {
	<-ctx.Done()
	return status.FromContextError(ctx.Err()).Err()
}
