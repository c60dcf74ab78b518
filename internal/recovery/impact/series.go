package impact

import (
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/server/events"
)

const (
	// minSeries is how many similar changes it takes to be a script's, and maxPause is the longest time between two of them.
	minSeries = 10
	maxPause  = 10 * time.Second
	// maxChanges is how many changes somebody can be expected to read.
	maxChanges = 100
)

// An Origin says who has made a change, and why. A series has only what all its calls share.
type Origin struct {
	KeyID      string `json:"key_id,omitempty"`
	KeyName    string `json:"key_name,omitempty"`
	Person     string `json:"person,omitempty"`
	OnBehalfOf string `json:"on_behalf_of,omitempty"`
	Host       string `json:"host,omitempty"`
	Call       string `json:"call,omitempty"`
	Reason     string `json:"reason,omitempty"`
	Operation  string `json:"operation,omitempty"`
}

// A likeness is what the changes of a series share.
type likeness struct {
	epoch string
	Origin
	shape
}

// A seriesRule says which changes belong together.
type seriesRule struct {
	likenessOf func(*Group) likeness
	maxPause   time.Duration
}

// seriesRules are ever more lenient. The first keeps an offboarding apart from a script that runs meanwhile, even with the same key, unless
// it differs in nothing but its principal. The others apply only while there are too many changes.
var seriesRules = []seriesRule{
	{func(g *Group) likeness { return likeness{g.Epoch, g.withoutOperation(), g.shape} }, maxPause},
	{func(g *Group) likeness { return likeness{epoch: g.Epoch, Origin: g.withoutOperation()} }, maxPause},
	{func(g *Group) likeness { return likeness{epoch: g.Epoch, Origin: g.onlyCaller()} }, maxPause},
	{func(g *Group) likeness { return likeness{epoch: g.Epoch, Origin: g.onlyCaller()} }, math.MaxInt64},
}

// withoutOperation is for scripts, each of whose commands may name an operation of its own.
func (o Origin) withoutOperation() Origin {
	o.Operation = ""
	return o
}

func (o Origin) onlyCaller() Origin {
	return Origin{KeyID: o.KeyID, KeyName: o.KeyName, Person: o.Person, Call: o.Call}
}

// changes returns the groups that have records, with similar ones joined.
func (h *history) changes() (groups []*Group) {
	for n, c := range h.calls {
		if c.group != nil && c.group.calls[0] == n && c.group.size() > 0 {
			h.describe(c.group)
			groups = append(groups, c.group)
		}
	}
	for _, rule := range seriesRules {
		groups = rule.join(groups)
		if len(groups) <= maxChanges {
			break
		}
	}
	for _, g := range groups {
		slices.Sort(g.calls)
		g.Calls = len(g.calls)
		g.Revisions = h.revisions(g.calls)
	}
	return groups
}

func (h *history) describe(g *Group) {
	first := h.calls[g.calls[0]].entry.Header()
	last := h.calls[g.calls[len(g.calls)-1]].entry.Header()
	g.Epoch = first.Epoch.String()
	g.FirstTime = time.UnixMilli(first.Time).UTC()
	g.LastTime = time.UnixMilli(last.Time).UTC()
	e := events.Message(first)
	g.Origin = Origin{
		KeyID: e.KeyId, KeyName: e.KeyName, Person: e.Person, OnBehalfOf: e.OnBehalfOf, Host: e.Address, Call: e.Call, Reason: e.Reason,
		Operation: e.Operation,
	}
	if host, _, err := net.SplitHostPort(e.Address); err == nil {
		g.Host = host
	}
}

// join replaces each series by one group. The groups are in the order of their first calls, before and after.
func (rule seriesRule) join(groups []*Group) (joined []*Group) {
	type run struct {
		members []*Group
		end     time.Time
	}
	latest := map[likeness]*run{}
	runs := make([]*run, len(groups))
	for i, g := range groups {
		like := rule.likenessOf(g)
		r := latest[like]
		if r == nil || g.FirstTime.Sub(r.end) > rule.maxPause {
			r = &run{}
			latest[like] = r
		}
		r.members = append(r.members, g)
		if g.LastTime.After(r.end) {
			r.end = g.LastTime
		}
		runs[i] = r
	}
	for i, g := range groups {
		switch r := runs[i]; {
		case len(r.members) < minSeries:
			joined = append(joined, g)
		case r.members[0] == g:
			series := &Group{Epoch: g.Epoch, FirstTime: g.FirstTime, LastTime: r.end, Origin: rule.likenessOf(g).Origin, limit: maxWhole}
			for _, member := range r.members {
				series.absorb(member)
			}
			joined = append(joined, series)
		}
	}
	return joined
}

func (g *Group) absorb(other *Group) {
	g.calls = append(g.calls, other.calls...)
	before := maps.Clone(g.Totals)
	for _, r := range other.Records {
		g.add(r)
	}
	for kind, total := range other.Totals {
		g.countAtLeast(kind, before[kind]+total)
	}
}

// revisions returns a list such as 48213,48300-48420. Consecutive calls make a range.
func (h *history) revisions(calls []int) string {
	var ranges []string
	for start := 0; start < len(calls); {
		end := start
		for end+1 < len(calls) && calls[end+1] == calls[end]+1 {
			end++
		}
		_, from := h.calls[calls[start]].entry.Place()
		_, to := h.calls[calls[end]].entry.Place()
		if from == to {
			ranges = append(ranges, fmt.Sprint(from))
		} else {
			ranges = append(ranges, fmt.Sprintf("%d-%d", from, to))
		}
		start = end + 1
	}
	return strings.Join(ranges, ",")
}
