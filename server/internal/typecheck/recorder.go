package typecheck

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/server/internal/convert"
)

// MaxGroups limits the examples of one project, and maxProjects the projects that have any.
const MaxGroups, maxProjects = 100, 256

// A Recorder counts the type errors of this node's requests, by project.
type Recorder struct {
	Total, Rejected atomic.Int64 // of all projects

	mu       sync.Mutex
	projects map[fsm.ID]*counts
	since    time.Time // when the node began to count
	lost     time.Time // before which counts were dropped
	wiped    time.Time // before which all were
}

type counts struct {
	schema          string // that they are about
	total, rejected int64
	groups          map[string]*group // by cause
	last            time.Time
}

type group struct {
	example *accessv1.TypeError
	call    string
	count   int64
	last    time.Time
}

// NewRecorder returns an empty recorder.
func NewRecorder() *Recorder { return &Recorder{projects: map[fsm.ID]*counts{}, since: time.Now()} }

// Note counts a type error, which may be nil, and returns it if the project enforces its types.
func (r *Recorder) Note(p *fsm.Project, call string, e *fsm.TypeError) error {
	if e == nil {
		return nil
	}
	if r.Add(p, call, e, 1); !p.EnforcesTypes() {
		return nil
	}
	return p.Schema().Explain(e)
}

// Add counts a type error several times. It ignores a value that is too long for any check, which could have megabytes.
func (r *Recorder) Add(p *fsm.Project, call string, e *fsm.TypeError, n int64) {
	if len(e.Value) > fsm.MaxValueBytes {
		return
	}
	cause, now := p.Schema().Cause(e), time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.countsOf(p.ID, p.Schema().String())
	r.Total.Add(n)
	if c.total, c.last = c.total+n, now; p.EnforcesTypes() {
		r.Rejected.Add(n)
		c.rejected += n
	}
	if c.groups[cause] == nil && len(c.groups) < MaxGroups {
		c.groups[cause] = &group{example: convert.TypeErrorMessage(p.Schema(), e), call: call}
	}
	if g := c.groups[cause]; g != nil {
		g.count, g.last = g.count+n, now
	}
}

// countsOf returns the counts for a project's current types. For a new project, it may drop those whose last error is the oldest.
func (r *Recorder) countsOf(id fsm.ID, schema string) *counts {
	c := r.projects[id]
	if c != nil && c.schema == schema {
		return c
	}
	if c == nil && len(r.projects) >= maxProjects {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(r.projects)), func(a, b fsm.ID) int { return r.projects[a].last.Compare(r.projects[b].last) })
		r.lost = latest(r.lost, r.projects[oldest].last)
		delete(r.projects, oldest)
	}
	r.projects[id] = &counts{schema: schema, groups: map[string]*group{}}
	return r.projects[id]
}

// WipedAt returns when the node last found its saved counts unreadable, as after an interrupted handover, or the zero time.
func (r *Recorder) WipedAt() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wiped
}

// Report returns what was counted for a project's current types, in no order, unless all of it is from before a time.
func (r *Recorder) Report(p *fsm.Project, since time.Time) *usagev1.GetTypeErrorsResponse {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := &usagev1.GetTypeErrorsResponse{NodesStarted: timestamppb.New(latest(r.since, r.lost))}
	if c := r.projects[p.ID]; c != nil && c.schema == p.Schema().String() && !c.last.Before(since) {
		report.Count, report.Rejected = c.total, c.rejected
		for _, g := range c.groups {
			report.Groups = append(report.Groups, &usagev1.TypeErrorGroup{
				Example: proto.CloneOf(g.example), Call: g.call, Count: g.count, LastTime: timestamppb.New(g.last),
			})
		}
	}
	return report
}
