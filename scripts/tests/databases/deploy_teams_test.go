package databases

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// In TestDeployRandom, two more teams deploy whenever the one with the mapping does. The project enforces its types, so a team's checks
// fail if another's deployment loses one of them.

// platformTypes are those of the team with the mapping.
const platformTypes = `enforce_types: true
types:
  public: /public
  shared: /shared
  workspace: /ws/{id:int}
  root: /ws/{workspace_id:int}/root
  hub: {path: "/ws/{workspace_id:int}/hub", links: [root]}
  wall: {path: "/ws/{workspace_id:int}/wall", links: [root]}
  doc: {path: "/ws/{workspace_id:int}/doc/{id:int}", links: [root, doc]}
`

// A team has a policy without a mapping.
type team struct {
	name string
	// includes is a role of the previous team that has read in all its versions.
	includes string

	// These are of the version that it has deployed last.
	dir, policy string
	facts       facts
}

func newTeams() []*team {
	return []*team{{name: "billing", includes: "viewer"}, {name: "reports", includes: "billing-user"}}
}

// draw replaces its version. All of them let its user view and read its items.
func (m *team) draw(random *rand.Rand) {
	maybe := func() bool { return random.IntN(2) == 0 }
	n := m.name
	m.facts = facts{{"role", n + ".view", "", n + "-user"}: 0, {"grant", "user:" + n, "/" + n, n + "-user"}: 0}
	permissions := fmt.Sprintf("permissions:\n  %s.view: View\n", n)
	roles := fmt.Sprintf("roles:\n  %[1]s-user: {permissions: [%[1]s.view], includes: [%[2]s]}\n", n, m.includes)
	types := fmt.Sprintf("types:\n  %[1]s: /%[1]s\n  %[1]s_item: /%[1]s/item/{id:int}\n", n)
	grants := fmt.Sprintf("grants:\n  /%[1]s:\n    'user:%[1]s': %[1]s-user\n", n)
	if maybe() {
		permissions += fmt.Sprintf("  %s.manage: Manage\n", n)
		roles += fmt.Sprintf("  %[1]s-admin: [%[1]s.manage, comment]\n", n)
		grants += fmt.Sprintf("    'user:admin': %s-admin\n", n)
		m.facts[fact{"role", n + ".manage", "", n + "-admin"}] = 0
		m.facts[fact{"role", "comment", "", n + "-admin"}] = 0
		m.facts[fact{"grant", "user:admin", "/" + n, n + "-admin"}] = 0
	}
	if maybe() {
		types += fmt.Sprintf("  %[1]s_draft: /%[1]s/draft/{id:int}\n", n)
	}
	// The other team can declare the same grant and stop.
	if maybe() {
		grants += "  /shared: {'user:auditor': viewer}\n"
		m.facts[fact{"grant", "user:auditor", "/shared", "viewer"}] = 0
	}
	stops := "stops: []\n"
	if maybe() {
		stops = "stops: [{principal: 'user:leaver', on: /shared}]\n"
		m.facts[fact{"stop", "user:leaver", "/shared", ""}] = 0
	}
	m.policy = fmt.Sprintf("owns: [permissions, roles, /%s, /shared]\n", n) + permissions + roles + types + grants + stops
}

// drawTeams writes a new version for each team. Each depends on the platform's directory, and on the teams before it.
func (r *deployRun) drawTeams(platformDir string) {
	dependencies := platformDir
	for _, m := range r.teams {
		m.draw(r.random)
		m.dir = r.t.TempDir()
		project := fmt.Sprintf("deployment: %s\ndepends_on: [%s]\n", m.name, dependencies)
		must(r.t, os.WriteFile(filepath.Join(m.dir, "remit.yaml"), []byte(project), 0o600))
		must(r.t, os.WriteFile(filepath.Join(m.dir, "policy.yaml"), []byte(m.policy), 0o600))
		dependencies += ", " + m.dir
	}
}

// withoutDatabase is the environment of a team that has no mapping.
const withoutDatabase = "REMIT_DATABASE="

// deployTeamsInTurn is for their first versions, which need those of the teams before them.
func (s *deployRig) deployTeamsInTurn(teams []*team) {
	for _, m := range teams {
		s.prints("", "deploy --yes --dir "+m.dir, withoutDatabase)
	}
}

// startTeams deploys new versions. Each begins at a random moment, and some are killed first.
func (r *deployRun) startTeams(platformDir string, running *sync.WaitGroup) {
	r.drawTeams(platformDir)
	for _, m := range r.teams {
		line := "deploy --yes --dir " + m.dir
		delay := time.Duration(r.random.IntN(300)) * time.Millisecond
		isKilled := r.random.IntN(10) == 0
		running.Go(func() {
			if isKilled {
				ctx, cancel := context.WithTimeout(r.t.Context(), delay)
				_ = r.command(ctx, line, withoutDatabase).Run()
				cancel()
			} else {
				time.Sleep(delay)
			}
			ctx, cancel := context.WithTimeout(r.t.Context(), 2*harness.Timeout)
			defer cancel()
			if out, err := r.command(ctx, line, withoutDatabase).CombinedOutput(); err != nil {
				r.t.Errorf("the deployment of %s has failed: %v: %s", m.name, err, out)
			}
		})
	}
}

// checkTeams requires what all versions of all teams allow.
func (r *deployRun) checkTeams() {
	for _, m := range r.teams {
		for _, permission := range []string{m.name + ".view", "read"} {
			isAllowed, err := r.checker.Check(r.t.Context(), sdk.Principal("user:"+m.name), permission, "/"+m.name+"/item/1")
			if err != nil || !isAllowed {
				r.t.Errorf("a check of %s for the team %s comes to %t, %v", permission, m.name, isAllowed, err)
			}
		}
	}
}

// verifyTeams returns what they have declared.
func (r *deployRun) verifyTeams() facts {
	all := facts{}
	for _, m := range r.teams {
		r.prints("matches the files", "deploy --check --dir "+m.dir, withoutDatabase)
		maps.Copy(all, m.facts)
	}
	return all
}
