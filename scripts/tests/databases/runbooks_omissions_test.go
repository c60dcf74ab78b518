package databases

import (
	"fmt"
	"slices"
	"testing"
)

// An omission is a step of a runbook, or one of the actions of a step that has several.
type omission struct {
	name    string
	actions []action
}

func omissionsOf(steps []runbookStep) (all []omission) {
	for i, step := range steps {
		all = append(all, omission{fmt.Sprint("step", i+1), step})
		if len(step) == 1 {
			continue
		}
		for j, a := range step {
			all = append(all, omission{fmt.Sprintf("step%d%c", i+1, 'a'+j), []action{a}})
		}
	}
	return all
}

// TestRunbooksWithOmissions leaves out each step of each runbook. The cluster may then stay unavailable, but allows no revoked access.
func TestRunbooksWithOmissions(t *testing.T) {
	seed := drillSeed(t)
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	allDisks, survivor, earlierTime, tenant := readScenarios(t)
	for _, s := range []scenario{allDisks, survivor, earlierTime, tenant} {
		for _, o := range omissionsOf(s.steps) {
			t.Run(s.name+"/"+o.name, func(t *testing.T) {
				t.Parallel()
				t.Logf("without %q", o.actions)
				d := newSmallDrill(t, pg, s.minVoters, seed)
				s.incident(d)
				d.followWithout(s.steps, o.actions)
				d.verifyNoLeaks()
			})
		}
	}
}

func (d *drill) followWithout(steps []runbookStep, actions []action) {
	d.operator.leavesOut = actions
	// A running relay would repair the mapping, whether or not the operator waits for it.
	lacksRelay := slices.ContainsFunc(actions, action.awaitsRelay)
	if lacksRelay {
		must(d.t, d.mappingRelay.Stop())
	}
	d.follow(steps)
	if d.operator.expectsFailures {
		return
	}
	if lacksRelay {
		if !d.hasLostRows { // the restore of a tenant leaves the mapped records as they are
			d.verifyOnlyMappingFails()
		}
		d.startRelay()
		d.awaitRelay()
	}
	d.verifyServing(d.node)
}

// TestRunbooksWithWaivers is the control: with the flags that accept restored access, the drills must find it.
func TestRunbooksWithWaivers(t *testing.T) {
	seed := drillSeed(t)
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	allDisks, _, earlierTime, tenant := readScenarios(t)
	run := func(name string, s scenario, test func(*drill)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newSmallDrill(t, pg, s.minVoters, seed)
			s.incident(d)
			test(d)
		})
	}

	run("release without the repair", allDisks, func(d *drill) {
		d.operator.words["release"] = "release --accept-restored-access"
		d.follow(allDisks.steps[:2])
		d.follow([]runbookStep{{"remit release", "remit sync status --wait 10m"}})
		d.expectLeaks(d.projects()...)
		for _, key := range d.retiredKeys {
			if d.leaks.all()[key.wanted()] == "" {
				d.t.Errorf("the drill has not noticed that the invalidated key works in %s", key.project.name)
			}
		}
	})
	run("restore without a hold", earlierTime, func(d *drill) {
		d.operator.words["restore"] = "restore --hold=false"
		d.follow(earlierTime.steps[:1])
		d.expectLeaks(d.unmapped, d.foreign)
	})
	run("readmit", tenant, func(d *drill) {
		d.operator.words["restore"] = "restore --readmit"
		d.follow(tenant.steps)
		d.expectLeaks(d.mapped)
	})
}

// expectLeaks fails unless the drill has seen revoked access in each of the projects.
func (d *drill) expectLeaks(projects ...*drillProject) {
	seen := d.leaks.all()
	for _, p := range projects {
		hasLeaked := func(r *drillRemoval) bool { return r.project == p && seen[r.access] != "" }
		if !slices.ContainsFunc(d.removals, hasLeaked) {
			d.t.Errorf("the drill has found no revoked access in %s", p.name)
		}
	}
}
