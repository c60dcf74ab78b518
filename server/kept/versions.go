// Package kept keeps projects as they were, so that all pages of a list can come from one revision.
//
// A project never changes once it is published, so to keep one takes a pointer. But the more is written afterwards, the
// less do it and the newest state have in common, until it takes its whole size. So there are few places, every
// organisation has its own, and what nobody uses goes.
package kept

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
	"weak"

	"github.com/remit-io/remit/fsm"
)

const (
	// places is how many places for versions a node has, and placesOfOne how many for one organisation.
	places, placesOfOne = 64, 4
	// unusedFor is how long a version stays after its last use, and endedFor how long after the end of its only list:
	// so long, the last page can be asked for again.
	unusedFor, endedFor = time.Minute, 5 * time.Second
	// oldest is how long a version stays in all.
	oldest = 10 * time.Minute
	// inUseFor is how long after its last use a version does not have to make room for others if there is another way.
	inUseFor = 15 * time.Second
	// replacedBytes is about what one write replaces of a project. Only the version has the old bytes then.
	replacedBytes = 32 << 10
	// nearbyBytes is how much the later versions in one place may add to its first one, and nearbyFor how much later they may be.
	nearbyBytes, nearbyFor = 4 << 20, 5 * time.Second
	// smallEntry is up to which size an entry of the history is decoded to count its changes.
	smallEntry = 16 << 10
)

// A Version is a project at one revision.
type Version struct {
	*fsm.Project
	Organisation fsm.ID
	Epoch        fsm.Epoch
	Revision     uint64
	// Rights is the built-in project at that revision, which says who may see what. Only Instead compares it.
	Rights weak.Pointer[fsm.Project]
	// Newest is a time at which this was the newest in the whole cluster.
	Newest time.Duration
}

// Versions are those that a node keeps. The zero value is ready. Times are those of any clock that never goes back.
type Versions struct {
	mu  sync.Mutex
	all []*place
}

// A place has one version, and maybe later ones that share nearly all memory with it. They are evicted together.
type place struct {
	Version
	id          uint64 // differs from all others, also from those before the node started again
	used        time.Duration
	isShared    bool // by more than one list
	nearby      []nearby
	nearbyBytes int64
}

type nearby struct {
	Version
	id uint64
}

// Keep keeps a version for one more list, and returns its id. Lists of the same project share one.
func (v *Versions) Keep(version Version, now time.Duration) (id uint64) {
	return v.KeepOf(nil, version, now)
}

// KeepOf is Keep for a version of the given state. Rather than evict a version that is in use, it joins the place of one from which
// the state's history shows it to differ little. Otherwise lists that begin between small writes would evict each other.
func (v *Versions) KeepOf(state *fsm.State, version Version, now time.Duration) (id uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expire(now)
	if p, id := v.with(version.Project); p != nil {
		if p.used, p.isShared = now, true; id == p.id && version.Revision > p.Revision {
			p.Version = version
		}
		return id
	}
	id, victim := rand.Uint64(), v.victim(version.Organisation)
	if state != nil && victim != nil && now-victim.used <= inUseFor {
		for _, p := range v.all {
			if bytes, ok := p.roomFor(state, version); ok {
				p.nearby, p.nearbyBytes = append(p.nearby, nearby{version, id}), p.nearbyBytes+bytes
				p.used, p.isShared = now, true
				return id
			}
		}
	}
	v.all = slices.DeleteFunc(v.all, func(p *place) bool { return p == victim })
	v.all = append(v.all, &place{Version: version, id: id, used: now})
	return id
}

// roomFor returns about how much memory a version of the state would add to the place, and whether it may.
func (p *place) roomFor(state *fsm.State, version Version) (bytes int64, ok bool) {
	if p.Organisation != version.Organisation || p.ID != version.ID || p.Epoch != version.Epoch ||
		p.Revision > version.Revision || version.Newest-p.Newest > nearbyFor {
		return 0, false
	}
	since, room := p.Revision, nearbyBytes-p.nearbyBytes
	for _, n := range p.nearby {
		if n.Revision <= version.Revision {
			since = max(since, n.Revision)
		}
	}
	bytes = max(version.Bytes(), replacedBytes)
	if replaced, ok := replacedSince(state, version.Organisation, since, room); ok {
		bytes = min(bytes, replaced)
	}
	return bytes, bytes <= room
}

// replacedSince estimates what the writes after a revision replaced. It is not ok if that is unknown, or more than most.
func replacedSince(state *fsm.State, organisation fsm.ID, revision uint64, most int64) (bytes int64, ok bool) {
	bytes = int64(max(state.Revision-revision, 1)) * replacedBytes
	entries, complete := state.HistoryAfter(state.Epoch, revision)
	if !complete || !state.HasHistory() {
		return 0, false
	}
	for e := range entries {
		if bytes > most || e.Organisation() == organisation && e.Bytes() > smallEntry {
			return 0, false
		}
		if e.Organisation() == organisation {
			bytes += int64(max(len(e.Read().Changes)-1, 0)) * replacedBytes
		}
	}
	return bytes, bytes <= most
}

// Get returns a version for the next page of a list, if it is still there.
func (v *Versions) Get(id uint64, now time.Duration) (Version, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expire(now)
	for _, p := range v.all {
		if p.id == id {
			p.used = now
			return p.Version, true
		}
		for _, n := range p.nearby {
			if n.id == id {
				p.used = now
				return n.Version, true
			}
		}
	}
	return Version{}, false
}

// End says that a list has reached its end.
func (v *Versions) End(id uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, p := range v.all {
		if p.id == id && !p.isShared {
			p.used -= unusedFor - endedFor
		}
	}
}

// Instead returns what a new list can read instead of a version, if that would push out one that is in use. It is the
// newest that is kept of the project, has at least a revision, and is not older than an age. All keys had the same
// rights then, so the caller sees nothing that it may not see.
//
// Deprecated: such a list can show access that checks already deny. Use KeepOf.
func (v *Versions) Instead(of Version, revision uint64, age, now time.Duration) (newest Version, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expire(now)
	if p, _ := v.with(of.Project); p != nil {
		return Version{}, false
	}
	if victim := v.victim(of.Organisation); victim == nil || now-victim.used > inUseFor {
		return Version{}, false
	}
	for _, p := range v.all {
		isSame := p.Organisation == of.Organisation && p.ID == of.ID && p.Epoch == of.Epoch && p.Rights == of.Rights
		if isSame && p.Revision >= max(revision, newest.Revision) && now-p.Newest <= age {
			newest, ok = p.Version, true
		}
	}
	return newest, ok
}

// Clean drops versions that nobody uses any more, and those of projects that are gone or were replaced by a backup. If
// the others take more memory than there is room for, those that were not used for longest go too.
func (v *Versions) Clean(state *fsm.State, room int64, now time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expire(now)
	slices.SortFunc(v.all, func(a, b *place) int { return cmp.Compare(b.used, a.used) })
	room = max(room, 0)
	v.all = slices.DeleteFunc(v.all, func(p *place) bool {
		bytes, exists := p.ownBytes(state)
		if !exists || bytes > room {
			return true
		}
		room -= bytes
		return false
	})
}

func (v *Versions) expire(now time.Duration) {
	v.all = slices.DeleteFunc(v.all, func(p *place) bool { return now-p.used > unusedFor || now-p.Newest > oldest })
}

func (v *Versions) with(project *fsm.Project) (_ *place, id uint64) {
	for _, p := range v.all {
		if p.Project == project {
			return p, p.id
		}
		for _, n := range p.nearby {
			if n.Project == project {
				return p, n.id
			}
		}
	}
	return nil, 0
}

// victim returns the version that has to go if an organisation keeps one more, or nil if there is a place. It is one of
// its own if it has any, and else one of the organisation that has most.
func (v *Versions) victim(organisation fsm.ID) (victim *place) {
	counts := map[fsm.ID]int{}
	for _, p := range v.all {
		counts[p.Organisation]++
	}
	own := counts[organisation]
	if own < placesOfOne && len(v.all) < places {
		return nil
	}
	for _, p := range v.all {
		if own > 0 && p.Organisation != organisation {
			continue
		}
		if victim == nil || cmp.Or(cmp.Compare(counts[p.Organisation], counts[victim.Organisation]), cmp.Compare(victim.used, p.used)) > 0 {
			victim = p
		}
	}
	return victim
}

// ownBytes returns about how much memory only the place takes, and whether its project still exists.
func (p *place) ownBytes(state *fsm.State) (bytes int64, exists bool) {
	if p.Revision > state.Revision {
		return 0, true // it was kept since
	}
	o, ok := state.Organisation(p.Organisation)
	if !ok || state.Epoch != p.Epoch {
		return 0, false
	}
	now, ok := o.Project(p.Name)
	if !ok || now.ID != p.ID {
		return 0, false
	}
	if now == p.Project {
		return 0, true
	}
	return min(p.Bytes(), int64(state.Revision-p.Revision)*replacedBytes) + p.nearbyBytes, true
}
