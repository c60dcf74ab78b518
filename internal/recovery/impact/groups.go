package impact

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
)

// maxWhole is the most records of one kind that a change can have and still be listed in full.
const maxWhole = 20

// A Group is the records that one change has taken away. A change is a call, an operation, or a series of similar calls. Where the history
// does not say, a group has records that resemble each other.
type Group struct {
	// About describes a group that has no revisions.
	About string `json:"about,omitempty"`
	// Revisions has the form of --except in remit recover revocations. A range includes no other change that takes access away.
	Revisions string    `json:"revisions,omitempty"`
	Epoch     string    `json:"epoch,omitempty"`
	Calls     int       `json:"calls,omitempty"`
	FirstTime time.Time `json:"first_time,omitzero"`
	LastTime  time.Time `json:"last_time,omitzero"`
	Origin
	// Totals counts the records by kind, and Records has the first of each.
	Totals  map[fsm.RestrictionKind]int `json:"totals"`
	Records []Record                    `json:"records"`

	limit int // of Records, for each kind
	// listsFirst says that the records are unrelated, so that a few examples do not stand for the others.
	listsFirst bool
	calls      []int // their numbers in the history, ascending
	shape      shape
}

// A shape is what all records of a group have in common. It is zero if they differ.
type shape struct {
	kind                         fsm.RestrictionKind
	organisation, project, gives string
}

func shapeOf(d difference) shape { return shape{d.Kind, d.OrganisationID, d.Project, d.gives} }

func newGroup(about string, limit int) *Group {
	return &Group{About: about, Records: []Record{}, limit: limit}
}

func (g *Group) size() (n int) {
	for _, total := range g.Totals {
		n += total
	}
	return n
}

func (g *Group) add(r Record) {
	g.countAtLeast(r.Kind, g.Totals[r.Kind]+1)
	if g.Totals[r.Kind] <= g.limit {
		g.Records = append(g.Records, r)
	}
}

func (g *Group) addDifference(d difference) {
	if len(g.Records) == 0 {
		g.shape = shapeOf(d)
	} else if g.shape != shapeOf(d) {
		g.shape = shape{}
	}
	g.add(d.Record)
}

// countAtLeast counts records without listing them.
func (g *Group) countAtLeast(kind fsm.RestrictionKind, n int) {
	if g.Totals == nil {
		g.Totals = map[fsm.RestrictionKind]int{}
	}
	if n > g.Totals[kind] {
		g.Totals[kind] = n
	}
}

// addReturning fills Returning, and adds the regained records to Lifted. It keeps only the records that are listed.
func (r *Report) addReturning(s States) {
	h := readHistory(s)
	restrictions := liftedRestrictions(s, r.Lifted)
	unlisted := newGroup("further restrictions, which are too many to list", 0)
	for kind, total := range r.Lifted.Totals {
		found := 0
		for i := range restrictions {
			if string(restrictions[i].Kind) == kind {
				found++
			}
		}
		unlisted.countAtLeast(fsm.RestrictionKind(kind), int(total)-found)
	}

	unexplained := newLookalikes()
	explain := func(d difference) {
		removal, request := h.blame(d)
		if removal != nil {
			removal.addDifference(d)
		}
		if request != nil {
			request.addDifference(d)
		}
		if removal == nil && request == nil {
			unexplained.count(d)
		}
	}
	for _, d := range restrictions {
		explain(d)
	}
	for d := range regained(s) {
		explain(d)
		r.Lifted.Totals[string(d.Kind)]++
		if r.Lifted.Totals[string(d.Kind)] <= maxListed {
			r.Lifted.Restrictions = append(r.Lifted.Restrictions, d.message())
		}
	}

	r.Returning = h.changes()
	if unexplained.total > 0 { // a second pass, since the counts decide the groups
		for _, differences := range []iter.Seq[difference]{slices.Values(restrictions), regained(s)} {
			for d := range differences {
				if removal, request := h.blame(d); removal == nil && request == nil {
					unexplained.add(d)
				}
			}
		}
	}
	r.Returning = append(r.Returning, unexplained.groups...)
	if unlisted.size() > 0 {
		r.Returning = append(r.Returning, unlisted)
	}
	slices.SortStableFunc(r.Returning, func(a, b *Group) int { return cmp.Compare(a.size(), b.size()) })
}

// maxLookalikes is the most groups that lookalikes makes for each kind of trait.
const maxLookalikes = 20

// lookalikes groups the records that the history does not explain. What a mistake has removed tends to share a principal, a resource or a
// role. So each frequent trait gets a group, which leaves the unusual records to be listed.
type lookalikes struct {
	seed    maphash.Seed
	counts  map[uint64]int // by the hash of a trait
	total   int
	byTrait map[trait]*Group
	groups  []*Group
}

// A trait is what records can share. The zero trait stands for all others.
type trait struct {
	shape
	name, detail string
}

func newLookalikes() *lookalikes {
	return &lookalikes{seed: maphash.MakeSeed(), counts: map[uint64]int{}, byTrait: map[trait]*Group{}}
}

// traitsOf returns the most specific one first.
func traitsOf(d difference) [3]trait {
	inProject := shape{kind: d.Kind, organisation: d.OrganisationID, project: d.Project}
	return [...]trait{{shape: inProject, name: d.Name}, {shape: shapeOf(d), detail: d.Detail}, {shape: shapeOf(d)}}
}

func (l *lookalikes) count(d difference) {
	l.total++
	traits := traitsOf(d)
	for _, t := range slices.Compact(traits[:]) {
		l.counts[maphash.Comparable(l.seed, t)]++
	}
}

// add must follow all calls of count.
func (l *lookalikes) add(d difference) {
	var frequent trait
	for _, t := range traitsOf(d) {
		if l.counts[maphash.Comparable(l.seed, t)] > max(maxListed, l.total/maxLookalikes) {
			frequent = t
			break
		}
	}
	group := l.byTrait[frequent]
	if group == nil {
		group = newGroup("changes that the history does not show"+frequent.phrase(), maxListed)
		group.listsFirst = frequent == trait{}
		l.byTrait[frequent] = group
		l.groups = append(l.groups, group)
	}
	group.add(d.Record)
}

func (t trait) phrase() string {
	if t.name != "" {
		return ", for " + cli.Name(t.name)
	}
	if shared := cmp.Or(t.detail, t.gives); shared != "" {
		return fmt.Sprintf(" (%s)", cli.Printable(shared))
	}
	return ""
}
