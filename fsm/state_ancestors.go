package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
)

// maxAncestors is part of level 31, so it never changes.
const maxAncestors = 16

// An Ancestor is a state that a restore or a recovery has continued from. The later writes of its epoch were lost.
type Ancestor struct {
	Cluster  ID     `msgpack:"cluster"`
	Epoch    Epoch  `msgpack:"epoch"`
	Revision uint64 `msgpack:"revision"`
	Time     int64  `msgpack:"time"` // its LastChanged
	// Unrepaired has the organisations in which the lost removals have not been repeated, in ascending order. From level 34 on.
	Unrepaired []ID `msgpack:"unrepaired,omitempty"`
}

// NeedsRepair reports whether an organisation is among the unrepaired ones.
func (a Ancestor) NeedsRepair(organisation ID) bool {
	_, found := slices.BinarySearchFunc(a.Unrepaired, organisation, base.CompareIDs)
	return found
}

// Ancestors returns the latest ones, newest first.
func (s *State) Ancestors() []Ancestor { return slices.Clone(s.ancestors) }

// LastChanged returns the time of the history's newest entry in Unix milliseconds, or 0.
func (s *State) LastChanged() int64 {
	for e := range s.HistoryBefore(Epoch{}, 0, 0) {
		return e.Header().Time
	}
	return 0
}

// lineage returns the ancestors of a state that continues from this one at a level.
func (s *State) lineage(level uint32) []Ancestor {
	switch {
	case level < base.LevelOfAncestors:
		return nil
	case len(s.ancestors) > 0 && s.ancestors[0].Cluster == s.Cluster && s.ancestors[0].Revision == s.Revision: // a repeated recovery
		return s.ancestors
	}
	own := Ancestor{Cluster: s.Cluster, Epoch: s.Epoch, Revision: s.Revision, Time: s.LastChanged()}
	return append([]Ancestor{own}, s.ancestors[:min(len(s.ancestors), maxAncestors-1)]...)
}
