package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

var teamKey = ID{47}

// newTeamFixture returns a machine at a level with a key that may give the role viewer, and no other, in /team and to any principal.
func newTeamFixture(t *testing.T, level uint32) *machine {
	m := newMachineAt(t, level)
	m.must(&PutPermission{m.scope, readID, "doc.read", "", nil})
	m.must(&PutPermission{m.scope, writeID, "doc.write", "", nil})
	m.must(&PutRole{m.scope, editorID, "editor", "", []ID{readID, writeID}, nil, nil})
	m.must(&PutRole{m.scope, viewerID, "viewer", "", []ID{readID}, nil, nil})
	m.must(newKey(builtInScope, editorKey, roleEditor))
	m.must(newKey(builtInScope, emptyKey, ID{}))
	m.must(newKey(m.scope, teamKey, ID{}))
	m.allowTeam("role.get", own("role", viewerID.String()))
	m.allowTeam("principal.assignment.create", own("principal"))
	m.allowTeam("principal.assignment.create", own("project", "production", "resource", "team"))
	m.allowTeam("principal.assignment.delete", own("project", "production", "resource", "team"))
	return m
}

func (m *machine) allowTeam(permission, uri string) {
	m.must(&PutGrant{builtInScope, KeyPrincipal(teamKey), uri, []ID{permissionID(permission)}, nil})
}

func (m *machine) giveRole(principal, uri string, role ID) {
	m.must(&PutGrant{m.scope, principal, uri, nil, []ID{role}})
}

// A lifting lifts a restriction that holds back a role.
type lifting struct {
	name    string
	prepare func(m *machine, role ID) Body
}

func starting(name string, give func(m *machine, role ID)) lifting {
	return lifting{"start, " + name, func(m *machine, role ID) Body {
		give(m, role)
		m.must(&Stop{m.scope, "corp/x", false})
		return &Stop{m.scope, "corp/x", true}
	}}
}

func opening(pattern string) lifting {
	return lifting{"open, with a grant on " + pattern, func(m *machine, role ID) Body {
		m.giveRole("intern", pattern, role)
		m.must(&CloseResource{m.scope, "/team/hr", false})
		return &CloseResource{m.scope, "/team/hr", true}
	}}
}

func moving(from string) lifting {
	return lifting{"move " + from, func(m *machine, role ID) Body {
		m.giveRole("intern", "/team", role)
		m.must(&CloseResource{m.scope, "/team/a/hr", false})
		return &MoveResource{m.scope, from, "/team/b"}
	}}
}

var liftings = []lifting{
	starting("own grant", func(m *machine, role ID) { m.giveRole("corp/x", "/payments", role) }),
	starting("everyone", func(m *machine, role ID) { m.giveRole(Everyone, "/payments", role) }),
	starting("nested group", func(m *machine, role ID) {
		m.group("group:inner", "corp/x")
		m.group("group:outer", "group:inner")
		m.giveRole("group:outer", "/payments", role)
	}),
	starting("provisioned group", func(m *machine, role ID) {
		m.must(m.provider("corp", withSCIM))
		m.mustBy(by(emptyKey, m.push(1, "x")))
		m.mustBy(by(emptyKey, m.push(100, "staff", ID{1})))
		m.giveRole("group:corp/staff", "/payments", role)
	}),
	starting("group of a token", func(m *machine, role ID) {
		m.must(m.provider("corp"))
		m.giveRole("group:corp/staff", "/payments", role)
	}),
	opening("/"), opening("/team"), opening("/*"), opening("/team/*"), opening("/*/hr/salaries"),
	moving("/team/a"), moving("/team/a/hr"), moving("/team/a/hr/salaries"),
}

func TestLiftingNeedsWhatItGivesBack(t *testing.T) {
	for _, l := range slices.Concat(liftings, liftingsOfStops) {
		t.Run(l.name, func(t *testing.T) {
			m := newTeamFixture(t, MaxLevel)
			m.mustBy(by(teamKey, l.prepare(m, viewerID)))

			m = newTeamFixture(t, MaxLevel)
			body := l.prepare(m, editorID)
			m.refuses(by(teamKey, body), missing("role.get", own("role")))
			m.refuses(by(teamKey, &Transaction{[]*Command{{Body: body}}}), missing("role.get", own("role")))
			m.mustBy(by(editorKey, body))
		})
	}
}

// Below level 17, a dry run denies what the log still applies as it always did.
func TestLiftingBeforeAndAfterTheUpgrade(t *testing.T) {
	for _, l := range liftings {
		m := newTeamFixture(t, base.LevelOfLifting-1)
		command := by(teamKey, l.prepare(m, editorID))
		before := m.store.State()
		if _, err := before.Try(command); !missing("role.get", own("role")).Is(err) {
			t.Errorf("%s: the trial comes to %v", l.name, err)
		}
		m.mustBy(command)

		m.store = newStore(t)
		m.store.publish(before)
		m.must(&RaiseLevel{base.LevelOfLifting})
		m.restart()
		m.refuses(command, missing("role.get", own("role")))
	}
}

func TestLiftingIgnoresWhatItDoesNotGiveBack(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	for _, uri := range []string{"/team", "/team/a/hr"} {
		m.must(&CloseResource{m.scope, uri, false})
	}
	for _, pattern := range []string{"/", "/*/a", "/team/b", "/team/*/other", "/team/a/hr", "/team/a/hr/salaries"} {
		m.giveRole("intern", pattern, editorID)
	}
	m.mustBy(by(teamKey, &MoveResource{m.scope, "/team/c", "/team/b/c"})) // within the closed resource
	m.mustBy(by(teamKey, &CloseResource{m.scope, "/team/a/hr", true}))
	m.must(&Stop{m.scope, "agent", false})
	m.mustBy(by(teamKey, &Stop{m.scope, "agent", true}))
}

// Whoever cannot grant everything is denied more than one command looks at.
func TestLiftingIsBounded_Long(t *testing.T) {
	testsize.Slow(t)
	m := newTeamFixture(t, MaxLevel)
	var grants []Body
	for i := range base.MaxInspected/2 + 1 {
		grants = append(grants, &PutGrant{m.scope, fmt.Sprint("u", i), "/team", nil, []ID{viewerID}}, &PutGrant{m.scope, "agent", fmt.Sprint("/r/", i), nil, []ID{viewerID}})
	}
	m.apply(append(grants, &CloseResource{m.scope, "/team/hr", false}, &Stop{m.scope, "agent", false})...)
	for _, body := range []Body{&CloseResource{m.scope, "/team/hr", true}, &Stop{m.scope, "agent", true}} {
		m.refuses(by(teamKey, body), missing("permission.get", own("permission")))
		m.mustBy(by(editorKey, body))
	}
}

func TestStartNeedsTheAdminPermissionsOfKeys(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	bound, deployer := newKey(m.scope, ID{70}, ID{}), newKey(builtInScope, ID{71}, ID{})
	bound.Actor = "agent"
	for _, key := range []*CreateKey{bound, deployer} {
		m.must(key)
		m.must(&PutGrant{builtInScope, KeyPrincipal(key.ID), own("role", "secret"), []ID{permissionID("role.delete")}, nil})
	}
	m.must(&Stop{m.scope, "agent", false})
	m.refuses(by(teamKey, &Stop{m.scope, "agent", true}), missing("role.delete", own()))
	m.mustBy(by(editorKey, &Stop{m.scope, "agent", true}))

	start := &Stop{builtInScope, KeyPrincipal(deployer.ID), true}
	m.must(&Stop{builtInScope, start.Principal, false})
	m.refuses(by(emptyKey, start), missing("role.delete", own()))
	m.must(&PutGrant{builtInScope, KeyPrincipal(emptyKey), own("role", "secret"), []ID{permissionID("role.delete")}, nil})
	m.mustBy(by(emptyKey, start))
}

func TestRoleUpdateNeedsWhatItAdds(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	m.mustBy(by(teamKey, &UpdateRole{m.scope, editorID, "", "kept", []ID{readID, writeID}, nil, nil}))
	m.mustBy(by(teamKey, &UpdateRole{m.scope, editorID, "", "", []ID{readID}, nil, nil}))
	add := &UpdateRole{m.scope, editorID, "", "", []ID{readID, writeID}, nil, nil}
	m.refuses(by(teamKey, add), missing("permission.get", own("permission", "doc.write")))
	m.allowTeam("permission.get", own("permission", "doc.write"))
	m.mustBy(by(teamKey, add))
}

func TestLooserConditionsNeedTheRolesPermissions(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	set := func(text string) *SetConditions {
		return &SetConditions{m.scope, editorID, strings.FieldsFunc(text, func(r rune) bool { return r == ';' })}
	}
	const old = "amount <= 500;region in eu, us"
	for text, isLooser := range map[string]bool{
		old: false, "amount <= 100;region = eu": false, "amount in 1, 500;region in us, eu;day >= 1": false,
		"": true, "amount <= 500": true, "amount <= 501;region = eu": true, "amount >= 100;region = eu": true,
		"amount in 1, 501;region = eu": true, "amount <= 500;region in eu, asia": true, "total <= 500;region = eu": true,
	} {
		if m.must(set(old)); isLooser {
			m.refuses(by(teamKey, set(text)), missing("permission.get", own("permission")))
		} else {
			m.mustBy(by(teamKey, set(text)))
		}
	}
	m.must(set(old))
	m.allowTeam("permission.get", own("permission", "doc.read"))
	m.allowTeam("permission.get", own("permission", "doc.write"))
	m.mustBy(by(teamKey, set("")))
}

func TestErrorsHideWhatTheCallerMayNotRead(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(m *machine) Body
		reads   [][2]string // with which the error may name it
	}{
		"group delete": {func(m *machine) Body {
			m.giveRole("group:g", "/secret", viewerID)
			return &DeleteGroup{m.scope, "group:g", false}
		}, [][2]string{{"principal.assignment.list", own("principal", "group:g")}}},
		"undo of group create": {func(m *machine) Body {
			m.must(&PutGroup{m.scope, "group:g", ""})
			m.group("group:secret", "group:g")
			return &DeleteGroup{m.scope, "group:g", true}
		}, [][2]string{{"principal.list", own()}}},
		"principal remove": {func(m *machine) Body {
			m.group("group:secret", "anna")
			return &RemovePrincipal{m.scope, "anna"}
		}, [][2]string{{"principal.list", own()}}},
		"conditions": {func(m *machine) Body {
			*m = *newTeamFixture(t, base.LevelOfComparisons-1)
			m.must(&PutRole{m.scope, newID, "secret", "", nil, &IncludedRoles{Roles: []ID{viewerID}}, nil})
			return &SetConditions{m.scope, viewerID, []string{"a = 1"}}
		}, [][2]string{{"role.get", own("role", newID.String())}}},
		"move too deep": {func(m *machine) Body {
			m.giveRole("anna", "/team/a/secret", viewerID)
			return &MoveResource{m.scope, "/team/a", "/team" + strings.Repeat("/b", index.MaxURISegments-1)}
		}, [][2]string{{"principal.list", own()}, {"principal.assignment.get", own("project", "production")}}},
	} {
		m := newTeamFixture(t, MaxLevel)
		command := by(teamKey, c.prepare(m))
		if err := m.play(command)[0].Err; err == nil || strings.Contains(fmt.Sprint(err, err.Metadata()), "secret") {
			t.Errorf("%s: %v", name, err)
		}
		for _, read := range c.reads {
			m.allowTeam(read[0], read[1])
		}
		if err := m.play(command)[0].Err; err == nil || !strings.Contains(err.Error(), "secret") {
			t.Errorf("%s, by a caller who may read it: %v", name, err)
		}
	}
}

// To give a role a permission that it had on the conditions of an included role lifts a restriction.
func TestBypassingIncludedConditions(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	editor := &IncludedRoles{Roles: []ID{editorID}}
	m.must(&PutPermission{m.scope, writeID, "doc.write", "", new(true)})
	m.must(&SetConditions{m.scope, editorID, []string{"author is principal"}})
	m.must(&PutRole{m.scope, newID, "chief", "", nil, editor, nil})
	conditional := &UpdateRole{m.scope, newID, "", "described", nil, editor, nil}
	if m.mustBy(by(teamKey, conditional)).Changes[0].Escalation {
		t.Error("a new description is an escalation")
	}
	for _, includes := range []*IncludedRoles{editor, {}} {
		before, bypass := m.store.State(), &UpdateRole{m.scope, newID, "", "", []ID{writeID}, includes, nil}
		m.refuses(by(teamKey, bypass), missing("permission.get", own("permission", "doc.write")))
		if !m.must(bypass).Changes[0].Escalation {
			t.Errorf("with %v, it is no escalation", includes)
		}
		if lifted := m.store.State().LiftedSince(before).Restrictions; len(lifted) != 1 || lifted[0].Name != "chief" {
			t.Errorf("with %v, a restore lifts %v", includes, lifted)
		}
		if m.must(conditional); len(m.store.State().LiftedSince(before).Restrictions) > 0 {
			t.Error("a restore of the same roles lifts something")
		}
	}
}

// TestInheritanceAgreesWithEvaluator compares the walk by which apply finds what an opened resource inherits with a scan of all grants.
func TestInheritanceAgreesWithEvaluator(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 5))
		path := func(segments ...string) (uri string) {
			for range 1 + r.IntN(4) {
				uri += "/" + pick(r, segments)
			}
			return uri
		}
		p := projectOf(t, func(scope Scope, apply func(...Body)) {
			for i := range 25 { // each grant has a permission of its own, to tell it by
				id, pattern := ID{1, byte(i)}, "/"
				if i > 0 {
					pattern = path("a", "b", "*")
				}
				apply(&PutPermission{scope, id, fmt.Sprint("p", i), "", nil}, &PutGrant{scope, fmt.Sprint("u", i), pattern, []ID{id}, nil})
			}
			for range 5 {
				apply(&CloseResource{Scope: scope, URI: path("a", "b")})
			}
		})
		for uri := range p.ClosedBelow("/", "") {
			var want []number
			for g := range project.ViewOf(p).GrantIndex().Grants(index.Grant{}) {
				if project.ViewOf(p).ClosedSet().Stops(g.Pattern, uri) {
					want = append(want, packed.Set(g.Value).Numbers()...)
				}
			}
			slices.Sort(want)
			found := inheritance{project: &project.Draft{View: project.ViewOf(p), Builder: project.ViewOf(p).GrantIndex().Build()}}
			found.add(uri, p.ClosedAbove(eval.Parent(uri)))
			if got := found.result().Numbers; !slices.Equal(got, want) {
				t.Errorf("seed %d: %s inherits %v, by the evaluator %v", seed, uri, got, want)
			}
		}
	}
}
