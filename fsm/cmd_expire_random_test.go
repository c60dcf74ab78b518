package fsm

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// An expiryHistory plays random commands with expiries on the state and on the model. Its clock jumps.
type expiryHistory struct {
	*machine
	*clusterHistory
	model  *clusterModel
	backup []byte
	saved  *clusterModel // at the time of the backup
	total  *expiryCounts
}

// expiryCounts sum up many histories.
type expiryCounts struct {
	clusterCounts
	listed, ended, restored int
}

func newExpiryCounts() *expiryCounts {
	return &expiryCounts{clusterCounts: clusterCounts{codes: map[Code]int{}}}
}

func (c *expiryCounts) commands() (n int) {
	for _, count := range c.codes {
		n += count
	}
	return n
}

// clock draws a time that has come: often a moment later than something expires, or earlier.
func (h *expiryHistory) clock() int64 {
	if first := h.store.State().FirstEnd(); first != 0 && h.r.IntN(3) > 0 {
		return first + pick(h.r, []int64{-50, -1, 0, 0, 1, 100, 200})
	}
	return int64(h.r.IntN(3000)) - 100
}

// draw draws operations on grants and groups that need no admin permissions more often than usual.
func (h *expiryHistory) draw() clusterOperation {
	if len(h.queue) > 0 || h.r.IntN(2) == 0 {
		return h.clusterHistory.next(h.model)
	}
	o := pick(h.r, sorted(h.model.organisations))
	p := h.clusterHistory.project(o)
	scope := Scope{Organisation: o.id, Project: p.id}
	h.projectHistory.scope = scope
	if h.r.IntN(3) == 0 {
		return inProject(sentBy(Envelope{}), h.nextOfGroups(), scope)
	}
	return inProject(sentBy(Envelope{}), h.projectHistory.next(p.rights), scope)
}

// next draws an operation. Those that can have an expiry have one in half of the cases.
func (h *expiryHistory) next() clusterOperation {
	if len(h.queue) == 0 && h.r.IntN(6) == 0 {
		o := pick(h.r, sorted(h.model.organisations))
		c := &EndAccess{Scope{Organisation: o.id, Project: pick(h.r, sorted(o.projects)).id}, h.clock()}
		if scopes := slices.Collect(h.store.State().EndingBy(project.MaxExpiry)); len(scopes) > 0 && h.r.IntN(4) > 0 {
			c.Scope = pick(h.r, scopes)
		}
		return sentByCluster(c, func(model *clusterModel) Code {
			if model.level < base.LevelOfExpiry {
				return CodeFailedPrecondition
			}
			return model.expire(c.Scope, c.Time)
		})
	}
	op := h.draw()
	e := &op.Envelope
	switch op.Body.(type) {
	case *PutGrant, *Revoke, *AddMembers, *RemoveMembers, *CreateKey, *InvalidateKey:
		if e.Until == 0 && h.r.IntN(2) == 0 {
			e.Until = 900 + int64(h.r.IntN(20))*100
		}
	}
	return clusterOperation{op.Command, func(model *clusterModel) Code {
		model.now, model.until = e.Time, e.Until
		defer func() { model.until = 0 }()
		if e.Key == (ID{}) {
			if code := model.validateExpiry(); code != 0 {
				return code
			}
		}
		return op.apply(model)
	}}
}

// restore brings back an earlier state, without what has expired by now.
func (h *expiryHistory) restore() error {
	now, id := h.clock(), h.id()
	before := h.model.clone()
	maps.DeleteFunc(before.keys, func(id ID, _ *keyModel) bool { // the model does not know when those of deleted projects are swept
		_, isKnown := h.store.State().keys.ids.Get(base.MapKey(id))
		return !isKnown
	})
	h.must(&BeginRestore{id, uint64(len(h.backup))})
	for i := 0; i < len(h.backup); i += MaxChunkBytes {
		h.must(&RestoreChunk{id, uint64(i), h.backup[i:min(i+MaxChunkBytes, len(h.backup))]})
	}
	if r := h.apply(&CommitRestore{id, sha256.Sum256(h.backup), h.id(), now, false})[0]; r.Err != nil {
		return fmt.Errorf("a restore comes to %v", r.Err)
	}
	level := h.model.level
	*h.model = *h.saved.clone()
	h.model.level = level
	for _, o := range h.model.organisations {
		for _, p := range o.projects {
			h.model.expire(Scope{Organisation: o.id, Project: p.id}, now)
		}
	}
	if level >= base.LevelOfRepairs {
		h.model.keepKeyRestrictions(before)
	}
	h.total.restored++
	return nil
}

// prepare queues permissions, roles and groups. Otherwise nearly all commands are rejected.
func (h *expiryHistory) prepare() {
	scope := h.machine.scope
	h.projectHistory.scope = scope
	add := func(s projectOperation) { h.queue = append(h.queue, inProject(sentBy(Envelope{}), s, scope)) }
	for _, name := range modelPermissions[:3] {
		s := createPermission(&h.projectHistory, name)
		add(s)
		role := &PutRole{scope, h.id(), "only " + name, "", []ID{s.body.(*PutPermission).ID}, nil, nil}
		add(projectOperation{role, func(m *rightsModel) Code { return m.putRole(role) }})
	}
	for _, name := range modelGroups {
		add(projectOperation{&PutGroup{scope, name, ""}, func(m *rightsModel) Code { m.groups[name] = map[string]bool{}; return 0 }})
	}
}

// run returns the first difference.
func (h *expiryHistory) run(v testedState) error {
	h.prepare()
	for op := 0; op < 30; {
		var steps []clusterOperation
		for len(steps) == 0 || len(h.queue) > 0 || h.r.IntN(3) == 0 {
			h.current = len(steps) == 0
			steps = append(steps, h.next())
		}
		op += len(steps)
		var commands []*Command
		for _, s := range steps {
			commands = append(commands, s.Command)
		}
		for i, r := range v.play(h.machine, commands...) {
			got := Code(0)
			if r.Err != nil {
				got = r.Err.Code
			}
			h.total.codes[got]++
			if kindOf(commands[i].Body) == KindEndAccess {
				h.total.ended += len(r.Changes)
			}
			if want := steps[i].apply(h.model); got != want {
				return fmt.Errorf("%T%+v by %+v: code %d (%v), want %d", commands[i].Body, commands[i].Body, commands[i].Envelope, got, r.Err, want)
			}
		}
		switch h.r.IntN(20) {
		case 0:
			h.machine.restart()
		case 1:
			h.backup, h.saved = snapshotOf(h.t, h.store.State().Backup()), h.model.clone()
		case 2, 3:
			if h.backup != nil && h.model.level >= base.LevelOfClusters {
				if err := h.restore(); err != nil {
					return err
				}
			}
		}
		if err := h.compare(v); err != nil {
			return fmt.Errorf("after %d operations: %w", op, err)
		}
	}
	return sameAfterSnapshot(h.store.State())
}

func (h *expiryHistory) compare(v testedState) error {
	s := h.store.State()
	got, want := stateExpiries(s, h.model), h.model.expiring()
	if !slices.Equal(got, want) {
		return fmt.Errorf("it ends\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	h.total.listed += len(want)
	for _, o := range h.model.organisations {
		if got, want := ownerCount(base.Must(s.Organisation(o.id))), len(h.model.lastingOwners(o)); got != want || want == 0 {
			return fmt.Errorf("%d owners last, want %d", got, want)
		}
	}
	if listed := projectsWithExpiries(s); strings.Contains(listed, "although") {
		return fmt.Errorf("there are ends in %s", listed)
	}
	return compareWithModel(s, h.model, h.clusterHistory, v, &h.total.clusterCounts)
}

func runExpiryHistory(t testing.TB, seed uint64, v testedState, total *expiryCounts) error {
	m, model, h := startClusterHistory(t, seed)
	h.bulk = false
	return (&expiryHistory{machine: m, clusterHistory: h, model: model, total: total}).run(v)
}

// TestHistoriesOfExpiries_Long plays more histories if REMIT_NIGHTLY is set.
func TestHistoriesOfExpiries_Long(t *testing.T) {
	testsize.Slow(t)
	histories := testsize.Of[uint64](400, 5000)
	const parts = 4
	for part := range uint64(parts) {
		t.Run(fmt.Sprint(part), func(t *testing.T) {
			t.Parallel()
			total := newExpiryCounts()
			for seed := part * histories / parts; seed < (part+1)*histories/parts; seed++ {
				if err := runExpiryHistory(t, seed, correctState(), total); err != nil {
					t.Fatalf("history %d: %v", seed, err)
				}
			}
			t.Logf("%d histories, %d ends compared, %d changes as something ended, %d restores, %d rights held and %d lacked, commands by code: %v",
				histories/parts, total.listed, total.ended, total.restored, total.held, total.lacked, total.codes)
			if total.ended < 30 || total.restored < 20 || total.codes[0]*100 < 60*total.commands() {
				t.Error("too little ends or succeeds for the histories to say much")
			}
		})
	}
}

// TestHistoriesOfExpiriesFindFaults proves that the histories can fail: they must notice each of these faults.
func TestHistoriesOfExpiriesFindFaults(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(c *Command){
		"nothing ends": func(c *Command) {
			if body, ok := c.Body.(*EndAccess); ok {
				body.Time = 0
			}
		},
		"it ends a moment too early": func(c *Command) {
			if body, ok := c.Body.(*EndAccess); ok {
				body.Time++
			}
		},
		"a revoke is not put off": func(c *Command) {
			if _, ok := c.Body.(*Revoke); ok {
				c.Envelope.Until = 0
			}
		},
		"a key lasts for good": func(c *Command) {
			if _, ok := c.Body.(*CreateKey); ok {
				c.Envelope.Until = 0
			}
		},
		"a member stays until another time": func(c *Command) {
			if _, ok := c.Body.(*AddMembers); ok && c.Envelope.Until != 0 {
				c.Envelope.Until++
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := correctState()
			v.play = func(m *machine, commands ...*Command) []Result {
				var damaged []*Command
				for _, c := range commands {
					next := *c
					if body, ok := c.Body.(*EndAccess); ok {
						next.Body = new(*body)
					}
					damage(&next)
					damaged = append(damaged, &next)
				}
				return m.play(damaged...)
			}
			for seed := range uint64(500) {
				if err := runExpiryHistory(t, seed, v, newExpiryCounts()); err != nil {
					t.Logf("history %d noticed", seed)
					return
				}
			}
			t.Error("500 histories did not notice")
		})
	}
}
