package project

import (
	"iter"
	"math"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A Key is an API key. A caller that presents its secret acts as the principal "key:{id}". A key works in its project or, if that is the
// built-in one, in all projects of the organisation. Only the SHA-256 of the secret is stored.
type Key struct {
	ID           ID
	Name         string
	Hash         [32]byte
	Organisation ID
	Project      string // its name
	ProjectID    ID     // distinguishes the project from a later one with the same name
	Created      int64  // Unix milliseconds
	Invalidated  bool
	Backup       bool // it can take snapshots and verify the cluster, and nothing else
	Unverified   bool // a restore has brought it back, and its organisation's lost removals have not been repeated
	Confinement  Confinement
	RateLimits   RateLimits
	Until        int64  // when it expires, in Unix milliseconds; 0 if it does not
	Actor        string // the principal that it is bound to: every request is also checked for this actor
}

// A Confinement says whether the rules for tenants apply to a key. The values are stored.
type Confinement uint8

// A key only ever changes from Confinable to Confined.
const (
	// Exempt keys were created below level 34, and keep the powers that they had.
	Exempt Confinement = iota
	// Confinable keys have never had an admin role on a subtree.
	Confinable
	// Confined keys have had one, or were created by such a key.
	Confined
)

// IsConfined reports whether the rules for tenants apply to the key, unless it has admin permissions on the whole project.
func (k *Key) IsConfined() bool { return k.Confinement == Confined }

func (k *Key) content() Content {
	return Content{Name: k.Name, RateLimits: k.RateLimits, Until: k.Until, Actor: k.Actor, Backup: k.Backup}
}

// ActsOn reports whether the key works in this project.
func ActsOn(k *Key, s base.Scope) bool {
	return k.Organisation == s.Organisation && (k.Project == base.BuiltInProject || k.ProjectID == s.Project)
}

// place returns the key's KeyPlace.
func (k *Key) place() string { return KeyPlace(k.Name, k.ID) }

// KeyPlace returns the sort key of Project.Keys: by name, then by ID.
func KeyPlace(name string, id ID) string { return name + "\x00" + base.MapKey(id) }

// HasProjectOf reports whether the key's project still exists.
func HasProjectOf(o *Organisation, k *Key) bool {
	p, ok := o.Project(k.Project)
	return ok && p.ID == k.ProjectID
}

// A keyList holds the keys of one project, sorted by KeyPlace, and counts them.
type keyList struct {
	base.OrderedMap[*Key]
	valid, bytes int64
	// Each tenant can have its own keys, so a call must not look at all of them.
	invalid base.OrderedMap[*Key] // by agePlace
	bound   base.OrderedMap[*Key] // those with an actor, by actorPlace
}

// agePlace sorts the oldest key first. Flipping the sign bit keeps that true for a time before 1970.
func (k *Key) agePlace() string { return QueueKey(k.Created^math.MinInt64, ExpiryName(k.place())) }

func (k *Key) actorPlace() string { return k.Actor + "\x00" + k.place() }

func (l keyList) copy() keyList {
	l.OrderedMap = l.OrderedMap.Copy()
	l.invalid = copyIfUsed(l.invalid)
	l.bound = copyIfUsed(l.bound)
	return l
}

// copyIfUsed spares most projects the memory of an empty map.
func copyIfUsed(keys base.OrderedMap[*Key]) base.OrderedMap[*Key] {
	if keys.Len() == 0 {
		return base.OrderedMap[*Key]{}
	}
	return keys.Copy()
}

// boundTo yields the keys that have an actor, starting after the given KeyPlace.
func (l *keyList) boundTo(actor, after string) iter.Seq[*Key] {
	return base.While(l.bound.After(actor+"\x00"+after), func(k *Key) bool { return k.Actor == actor })
}

// KeysBoundTo is Keys for those with one actor.
func (p *Project) KeysBoundTo(actor, after string) iter.Seq[*Key] {
	return p.keys.boundTo(actor, after)
}

// put adds a key, or replaces the one with the same KeyPlace.
func (l *keyList) put(k *Key) {
	l.remove(k)
	l.Set(k.place(), k)
	l.bytes += k.bytes()
	if k.Invalidated {
		addKey(&l.invalid, k.agePlace(), k)
	} else {
		l.valid++
	}
	if k.Actor != "" {
		addKey(&l.bound, k.actorPlace(), k)
	}
}

func addKey(keys *base.OrderedMap[*Key], place string, k *Key) {
	if keys.IsZero() {
		*keys = keys.Copy()
	}
	keys.Set(place, k)
}

func (l *keyList) remove(k *Key) {
	old, ok := l.Delete(k.place())
	if !ok {
		return
	}
	l.bytes -= old.bytes()
	if old.Invalidated {
		l.invalid.Delete(old.agePlace())
	} else {
		l.valid--
	}
	if old.Actor != "" {
		l.bound.Delete(old.actorPlace())
	}
}

// KeyToForget returns the oldest invalid key if the project is full, and nil if it has room for another key. From level 28 on, there is
// always room for a valid one, since each tenant may have its own.
func (p View) KeyToForget(level uint32) (oldest *Key, err *Error) {
	invalid := p.keys.Len() - int(p.keys.valid)
	switch {
	case p.keys.Len() < base.MaxProjectKeys || invalid == 0 && level >= base.LevelOfTenantLimits:
		return nil, nil
	case invalid == 0:
		return nil, base.TooManyKeys.With(p.Name, base.MaxProjectKeys)
	}
	oldest, _ = p.keys.invalid.Get(p.keys.invalid.KeyAt(0))
	return oldest, nil
}
