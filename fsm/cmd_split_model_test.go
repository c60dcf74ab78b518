package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A splitHistory applies the same random writes to two clusters, and splits the permission "old" in only one of them.
type splitHistory struct {
	*fsmtest.Machine
	control *fsmtest.Machine
	r       *rand.Rand
	seed    uint64
	now     int64
	replica *fsm.Replica
	since   fsm.Since
	user    string // the name of the provisioned user
}

var (
	splitNames       = []string{"old", "other", "required"}
	splitPermissions = []fsm.ID{{0x51}, {0x52}, {0x53}}
	splitRoles       = []fsm.ID{{0x61}, {0x62}, {0x63}, {0x64}, {0x65}} // the last two are scoped
	splitUsers       = []string{"anna", "bob", "zoe", "corp/a", "corp/z"}
	splitURIs        = []string{"/a", "/a/a", "/a/z", "/z", "/z/a", "/z/z"}
)

func newSplitHistory(t *testing.T, seed uint64) *splitHistory {
	h := &splitHistory{Machine: fsmtest.NewMachine(t), control: fsmtest.NewMachine(t), r: rand.New(rand.NewPCG(seed, 29)), seed: seed, now: 1}
	for i, id := range splitPermissions {
		h.write(&fsm.PutPermission{Scope: h.Scope, ID: id, Name: splitNames[i]}, 0)
	}
	for i := range splitRoles {
		h.write(h.putRole(i), 0)
	}
	h.write(&fsm.PutGroup{Scope: h.Scope, Name: "group:g"}, 0)
	h.write(&fsm.AddMembers{Scope: h.Scope, Group: "group:g", Members: []string{"bob"}}, 0)
	h.write(h.provider(), 0)
	h.write(h.rename(), 0)
	for range 30 {
		h.randomWrite()
	}
	return h
}

func (h *splitHistory) fatalf(format string, values ...any) {
	h.T.Helper()
	h.T.Fatalf("REMIT_RULES_SEED=%d, revision %d: %s", h.seed, h.Revision(), fmt.Sprintf(format, values...))
}

// write applies a command to both clusters. A split must not make it fail.
func (h *splitHistory) write(body fsm.Body, until int64) {
	c := &fsm.Command{Envelope: fsm.Envelope{Time: h.now, Until: until}, Body: body}
	_, isRename := body.(*fsm.Push)
	if isRename {
		c.Envelope.Key = fsm.ID{3} // the provider's
	}
	if got, want := h.Play(c)[0].Err, h.control.Play(c)[0].Err; (got == nil) != (want == nil) || isRename && got != nil {
		h.fatalf("%T: got %v, want %v", body, got, want)
	}
}

func (h *splitHistory) some(all []fsm.ID) []fsm.ID {
	return slices.DeleteFunc(slices.Clone(all), func(fsm.ID) bool { return h.r.IntN(len(all)) > 1 })
}

func splitRoleName(i int) string { return fmt.Sprint("role", i, []string{"", "", "", "@/a", "@/z"}[i]) }

func (h *splitHistory) putRole(i int) fsm.Body {
	put := fsm.PutRole{Scope: h.Scope, ID: splitRoles[i], Name: splitRoleName(i), Permissions: h.some(splitPermissions)}
	if put.Includes = new(fsm.IncludedRoles); i > 0 && h.r.IntN(3) == 0 {
		put.Includes.Roles = splitRoles[:1]
	}
	if strings.Contains(put.Name, "@") {
		return (*fsm.PutScopedRole)(&put)
	}
	return &put
}

func (h *splitHistory) provider() fsm.Body {
	return &fsm.PutProvider{Organisation: h.Scope.Organisation, Settings: fsm.ProviderSettings{
		Name: "corp", Issuer: "https://corp.example.com", Audiences: []string{"remit"}, SubjectClaim: "sub", SCIMKey: fsm.ID{3},
	}}
}

// rename carries the grants of the provisioned user to the other end of the index.
func (h *splitHistory) rename() fsm.Body {
	isNew := h.user == ""
	h.user = map[string]string{"": "a", "a": "z", "z": "a"}[h.user]
	return &fsm.Push{Organisation: h.Scope.Organisation, ID: fsm.ID{0x71}, IsNew: isNew, Fields: &fsm.PushedFields{Name: h.user}}
}

func (h *splitHistory) randomWrite() {
	r, scope, role := h.r, h.Scope, h.r.IntN(len(splitRoles))
	user, uri, permission := fsmtest.Pick(r, splitUsers), fsmtest.Pick(r, splitURIs), fsmtest.Pick(r, splitPermissions[:2])
	if strings.HasPrefix(user, "corp/") {
		user = "corp/" + h.user
	}
	holder := fsmtest.Pick(r, []string{user, user, user, "group:g", fsm.Everyone})
	until := fsmtest.Pick(r, []int64{0, h.now + 1 + r.Int64N(30)})
	switch n := r.IntN(29); {
	case n < 5:
		h.write(&fsm.PutGrant{Scope: scope, Principal: holder, URI: uri, Permissions: h.some(splitPermissions)}, until)
	case n < 8:
		h.write(&fsm.PutGrant{Scope: scope, Principal: holder, URI: uri, Roles: splitRoles[role : role+1]}, until)
	case n < 11:
		h.write(&fsm.Revoke{Scope: scope, Principal: holder, URI: uri, Permissions: []fsm.ID{permission}}, until)
	case n < 13:
		h.write(h.putRole(role), 0)
	case n < 17:
		stopped := fsmtest.Pick(r, []string{user, user, fsm.Everyone})
		h.write(&fsm.StopOnResource{Scope: scope, Principal: stopped, URI: uri, Permissions: h.some(splitPermissions), Started: n > 14}, 0)
	default:
		required := []fsm.RequiredPermission{{ID: splitPermissions[2], On: fsmtest.Pick(r, []string{"", "/*"})}}
		h.now += r.Int64N(3)
		h.write(fsmtest.Pick(r, []func() fsm.Body{
			func() fsm.Body { return &fsm.MoveResource{Scope: scope, From: uri, To: fsmtest.Pick(r, splitURIs)} },
			func() fsm.Body { return &fsm.MoveResource{Scope: scope, From: "/z/z", To: "/a/a"} },
			h.rename,
			func() fsm.Body { return &fsm.RemoveResource{Scope: scope, URI: uri, RemoveStops: r.IntN(2) == 0} },
			func() fsm.Body { return &fsm.RemovePrincipal{Scope: scope, Principal: user} },
			func() fsm.Body { return &fsm.DeleteRole{Scope: scope, ID: splitRoles[role]} },
			func() fsm.Body {
				return &fsm.UndeleteRole{Scope: scope, ID: splitRoles[role], Name: splitRoleName(role)}
			},
			func() fsm.Body {
				return &fsm.SetConditions{Scope: scope, Role: splitRoles[role], Conditions: []string{"flag = on"}}
			},
			func() fsm.Body { return &fsm.UpdateRules{Scope: scope, Permission: splitPermissions[0], Add: required} },
			func() fsm.Body {
				return &fsm.UpdateRules{Scope: scope, Permission: splitPermissions[0], Remove: required, Reserved: new(r.IntN(2) == 0)}
			},
			func() fsm.Body {
				return &fsm.UpdatePermission{Scope: scope, ID: splitPermissions[0], Sensitive: new(r.IntN(2) == 0)}
			},
			func() fsm.Body { return &fsm.EndAccess{Scope: scope, Time: h.now} },
			func() fsm.Body { return &fsm.Sweep{Scope: scope, Limit: 1 + r.IntN(9)} },
			func() fsm.Body {
				return &fsm.ChangeGrants{
					Scope: scope, Rights: []fsm.SharedRights{{Permissions: splitPermissions[:1], Until: until * 2}, {Permissions: splitPermissions[:1], Revoked: true}},
					Grants: []fsm.GrantChange{{Principal: "anna", URI: uri, Rights: r.IntN(2)}, {Principal: "zoe", URI: uri, Rights: r.IntN(2)}},
				}
			},
		})(), 0)
	}
}

// stored lists where a permission is.
func stored(p *fsm.Project, name string) (all []string) {
	x, ok := p.Permission(name)
	if !ok {
		return nil
	}
	all = append(all, fmt.Sprint(x.Sensitive, x.Reserved, p.Requirements(x)))
	for _, id := range splitRoles { // also deleted ones
		own, _ := p.OwnOf(id)
		all = append(all, fmt.Sprint(slices.Contains(own, x.ID)))
	}
	for principal := range p.Principals("") {
		for g := range p.Grants(principal, "") {
			if has, until := p.GrantItem(principal, g.URI, x.ID); has {
				all = append(all, fmt.Sprint("grant ", principal, g.URI, until))
			}
		}
	}
	for s := range p.ResourceStops("/", fsm.ResourceStop{}) {
		if slices.Contains(s.Permissions, x) || len(s.Permissions) == 0 {
			all = append(all, fmt.Sprint("stop ", s.Principal, s.URI, s.All))
		}
	}
	return all
}

// follow brings the replica up to date.
func (h *splitHistory) follow() {
	d, err := h.State().DeltaSince(h.Scope.Organisation, h.Project(), h.since, nil)
	if err != nil {
		h.replica, d = nil, h.State().WholeDelta(h.Project())
	}
	h.replica = updated(&fsmtest.RulesHistory{Machine: h.Machine, Model: new(fsmtest.RulesModel)}, h.replica, d)
	h.since = fsm.Since{Epoch: h.State().Epoch, Revision: h.State().Revision}
}

// compare fails unless the existing permissions are as without a split, and the new one is like the old one if it exists.
func (h *splitHistory) compare(exists bool, checks int) (allowed int) {
	h.follow()
	p, control := h.Project(), h.control.Project()
	for _, name := range append(splitNames[:3:3], "new") {
		like := strings.Replace(name, "new", map[bool]string{true: "old", false: "none"}[exists], 1)
		if got, want := stored(p, name), stored(control, like); !slices.Equal(got, want) {
			h.fatalf("%s is in\n%q, want\n%q", name, got, want)
		}
		for range checks {
			who := fsm.Subject{Principal: fsmtest.Pick(h.r, splitUsers), Values: map[string]string{"flag": fsmtest.Pick(h.r, []string{"on", "off"})}}
			uris := []string{fsmtest.Pick(h.r, splitURIs)}
			want, _ := control.CheckUsing(who, uris, []string{like}, nil)
			for _, check := range []checkFunc{p.CheckWithin, h.replica.Check} {
				if got, err := check(nil, who, uris, []string{name}, nil); err != nil || got.Passed != want.Passed {
					h.fatalf("%+v, %s on %s: got %t and %v", who, name, uris, got.Passed, err)
				}
			}
			if want.Passed && name == "new" {
				allowed++
			}
		}
	}
	return allowed
}

// disturb makes some writes, and sometimes restarts the node from a snapshot.
func (h *splitHistory) disturb() {
	for range h.r.IntN(3) {
		h.randomWrite()
	}
	if h.r.IntN(8) == 0 {
		before := h.State().Digest()
		if h.Restart(); h.State().Digest() != before {
			h.fatalf("a snapshot changes the digest")
		}
	}
	h.compare(false, 1)
}

func TestSplitsAgreeWithAClusterWithoutThem(t *testing.T) {
	var histories, allowed, steps, stops int
	for seed := range fsmtest.RulesSeeds(testsize.Of(40, 10_000)) {
		h := newSplitHistory(t, seed)
		var last *fsm.Result
		for round := byte(0); last == nil || last.More; round++ {
			h.disturb()
			switch unfinished := h.Project().UnfinishedSplit(); {
			case unfinished == nil || h.r.IntN(40) > 0:
			case h.r.IntN(2) == 0:
				h.Must(&fsm.DeletePermission{Scope: h.Scope, ID: unfinished.ID})
				h.disturb()
			default: // which a stop can prevent
				old, _ := h.Project().Permission("old")
				rules := &fsm.PermissionRules{Requirements: h.Project().Requirements(old)}
				h.write(&fsm.DeletePermission{Scope: h.Scope, ID: old.ID}, 0)
				h.disturb()
				h.write(&fsm.UndeletePermission{Scope: h.Scope, ID: old.ID, Name: "old", Rules: rules}, 0)
			}
			last = h.Must(&fsm.SplitPermission{Scope: h.Scope, ID: fsm.ID{0x55, round}, Name: "new", Like: splitPermissions[0], Limit: 1 + h.r.IntN(150)})
			steps++
		}
		allowed, stops, histories = allowed+h.compare(true, 20), stops+int(last.Split.Stops), histories+1

		if h.r.IntN(2) == 0 { // so that some stops have only the new permission
			for s := range h.control.Project().ResourceStops("/", fsm.ResourceStop{}) {
				h.write(&fsm.StopOnResource{Scope: h.Scope, Principal: s.Principal, URI: s.URI, Permissions: splitPermissions[:1], Started: true}, 0)
			}
		}
		h.Must(&fsm.UnsplitPermission{Scope: h.Scope, ID: last.Permission.ID})
		for range 5 {
			h.disturb()
		}
		for h.State().IsSweeping(h.Scope) || h.State().IsKeeping(h.Scope) || h.control.State().IsSweeping(h.Scope) {
			h.write(&fsm.Sweep{Scope: h.Scope, Limit: 20, All: true}, 0)
		}
		if h.Restart(); h.Organisation().Usage() != h.control.Organisation().Usage() {
			h.fatalf("the undo leaves %+v, want %+v", h.Organisation().Usage(), h.control.Organisation().Usage())
		}
	}
	if histories > 10 && (allowed < 2*histories || steps < 5*histories || stops < histories) {
		t.Errorf("%d histories have only %d allowed checks, %d steps and %d stops", histories, allowed, steps, stops)
	}
}
