package project

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// MaxExpiry is the last moment of the year 9999, in Unix milliseconds.
const MaxExpiry = 253_402_300_799_999

// expiries say when the grants, memberships, links and keys of a project expire. They are stored separately, so a check never reads them.
type expiries struct {
	times base.OrderedMap[*int64] // by what expires
	queue base.OrderedSet         // of QueueKeys
	bytes int64
}

// An ExpiryName names what expires: a permission or role of a grant, a membership, a link, or a key.
type ExpiryName string

// The first byte of an ExpiryName.
const (
	GrantTag      = 'g'
	KeyTag        = 'k'
	LinkTag       = 'l'
	MembershipTag = 'm'
)

// GrantExpiry names the expiry of one permission or role of a grant.
func GrantExpiry(principal, pattern string, n number) ExpiryName {
	var item [4]byte
	binary.BigEndian.PutUint32(item[:], uint32(n))
	return ExpiryName(string(GrantTag) + principal + "\x00" + pattern + "\x00" + string(item[:]))
}

// GrantExpiryPrefix returns the common prefix of the expiry names of a grant's permissions and roles.
func GrantExpiryPrefix(principal, pattern string) string {
	return string(GrantTag) + principal + "\x00" + pattern + "\x00"
}

// MembershipExpiry names the expiry of a membership.
func MembershipExpiry(member, group string) ExpiryName {
	return ExpiryName(string(MembershipTag) + member + "\x00" + group)
}

// KeyExpiry names the expiry of an API key.
func KeyExpiry(k *Key) ExpiryName { return ExpiryName(string(KeyTag) + k.place()) }

// Grant returns what GrantExpiry was called with.
func (e ExpiryName) Grant() (principal, pattern string, n number) {
	names := e[1 : len(e)-5]
	principal, pattern, _ = strings.Cut(string(names), "\x00")
	return principal, pattern, number(binary.BigEndian.Uint32([]byte(e[len(e)-4:])))
}

// Membership returns what MembershipExpiry was called with.
func (e ExpiryName) Membership() (member, group string) {
	member, group, _ = strings.Cut(string(e[1:]), "\x00")
	return member, group
}

// KeyPlace returns the KeyPlace of the key that KeyExpiry was called with.
func (e ExpiryName) KeyPlace() string { return string(e[1:]) }

// Bytes returns the estimated memory of an expiry. Like expiriesBytes, it is part of level 11, so it never changes.
func (e ExpiryName) Bytes() int64 { return 160 + TextBytes(string(e)) }

// expiriesBytes is the fixed overhead of a project that has any expiries.
const expiriesBytes = 400

// size returns about how much memory the expiries take.
func (x *expiries) size() int64 {
	if x.First() == 0 {
		return 0
	}
	return expiriesBytes + x.bytes
}

// Growth returns by how much the size grows with new expiries that take so many bytes.
func (x *expiries) Growth(bytes int64) int64 {
	if bytes > 0 && x.First() == 0 {
		bytes += expiriesBytes
	}
	return bytes
}

// timeBytes is the length of the time that a key of a queue starts with.
const timeBytes = 8

// QueueKey returns the key of an expiry in a queue, which sorts by time.
func QueueKey(time int64, e ExpiryName) string {
	var start [timeBytes]byte
	binary.BigEndian.PutUint64(start[:], uint64(time))
	return string(start[:]) + string(e)
}

// timeOf returns the time in a key of a queue.
func timeOf(key string) int64 { return int64(binary.BigEndian.Uint64([]byte(key[:timeBytes]))) }

// FirstIn returns the earliest time in a queue, or 0 if it is empty.
func FirstIn[V any](queue base.OrderedMap[V]) int64 {
	if queue.Len() == 0 {
		return 0
	}
	return timeOf(queue.KeyAt(0))
}

// DueIn yields the values of a queue that are due by a time, the earliest first.
func DueIn[V any](queue base.OrderedMap[V], by int64) iter.Seq[V] {
	return func(yield func(V) bool) {
		queue.Ascend("", func(key string, v V) bool { return timeOf(key) <= by && yield(v) })
	}
}

// Of returns when something expires, or 0 if it does not expire.
func (x *expiries) Of(e ExpiryName) int64 {
	if x == nil {
		return 0
	}
	if time, ok := x.times.Get(string(e)); ok {
		return *time
	}
	return 0
}

// OfGrant yields the permissions and roles of a grant that expire, and when.
func (x *expiries) OfGrant(principal, pattern string) iter.Seq2[number, int64] {
	return func(yield func(number, int64) bool) {
		if x == nil || x.times.Len() == 0 {
			return
		}
		first := GrantExpiryPrefix(principal, pattern)
		x.times.Ascend(first, func(e string, time *int64) bool {
			if !strings.HasPrefix(e, first) {
				return false
			}
			_, _, n := ExpiryName(e).Grant()
			return yield(n, *time)
		})
	}
}

// First returns when the next of them expires, or 0 if there are none.
func (x *expiries) First() int64 {
	if x == nil || x.queue.IsEmpty() {
		return 0
	}
	return timeOf(x.queue.First())
}

// Due yields what expires by a time, the earliest first.
func (x *expiries) Due(by int64) iter.Seq[ExpiryName] {
	return func(yield func(ExpiryName) bool) {
		if x != nil {
			x.queue.Ascend("", func(place string) bool { return timeOf(place) <= by && yield(ExpiryName(place[timeBytes:])) })
		}
	}
}

func newExpiries() *expiries {
	return &expiries{times: base.OrderedMap[*int64]{}.Copy()}
}

// set replaces an expiry, or removes it if the time is 0. The expiries must be a private copy.
func (x *expiries) set(e ExpiryName, time int64) {
	if old, ok := x.times.Delete(string(e)); ok {
		x.queue.Set(QueueKey(*old, e), false)
		x.bytes -= e.Bytes()
	}
	if time != 0 {
		place := QueueKey(time, e)
		e = ExpiryName(place[timeBytes:]) // both trees share the text
		x.times.Set(string(e), new(time))
		x.queue.Set(place, true)
		x.bytes += e.Bytes()
	}
}

// editExpiries returns the draft's own copy of the expiries.
func (d *Draft) editExpiries() *expiries {
	if !d.ownsExpiries {
		own := newExpiries()
		if d.expiries != nil {
			own = &expiries{d.expiries.times.Copy(), d.expiries.queue.Copy(), d.expiries.bytes}
		}
		d.expiries, d.ownsExpiries = own, true
	}
	return d.expiries
}

// SetExpiry replaces an expiry, or removes it if the time is 0.
func (d *Draft) SetExpiry(e ExpiryName, time int64) {
	if d.expiries.Of(e) != time {
		d.editExpiries().set(e, time)
	}
}

// ForgetExpiries removes the expiries of the permissions and roles that are not left in a grant, so that a later grant of them does not
// inherit the old expiry.
func (d *Draft) ForgetExpiries(principal, pattern string, left []number) {
	var gone []number
	for n := range d.expiries.OfGrant(principal, pattern) {
		if _, ok := slices.BinarySearch(left, n); !ok {
			gone = append(gone, n)
		}
	}
	for _, n := range gone {
		d.editExpiries().set(GrantExpiry(principal, pattern, n), 0)
	}
}

// ValidateStoredExpiry fails if a snapshot cannot have this expiry.
func ValidateStoredExpiry(level uint32, time int64) error {
	switch {
	case time < 0 || time > MaxExpiry:
		return fmt.Errorf("invalid expiry time %d", time)
	case time != 0 && level < base.LevelOfExpiry:
		return fmt.Errorf("level %d does not support expiry", level)
	}
	return nil
}

// An expiryLoader collects the expiries of a project from a snapshot. Sorting them and appending them to the trees takes a fraction of the
// time that inserting each would.
type expiryLoader struct {
	places []string // the keys of the queue
}

// add adds an expiry, unless the time is 0. No name may be added twice.
func (l *expiryLoader) add(e ExpiryName, time int64) {
	if time != 0 {
		l.places = append(l.places, QueueKey(time, e))
	}
}

// addGrant is add for a GrantExpiry. It allocates only the text that is kept.
func (l *expiryLoader) addGrant(principal, pattern string, n number, time int64) {
	var start [timeBytes + 1]byte
	var end [1 + 4]byte
	binary.BigEndian.PutUint64(start[:], uint64(time))
	binary.BigEndian.PutUint32(end[1:], uint32(n))
	start[timeBytes] = GrantTag
	l.places = append(l.places, string(start[:])+principal+"\x00"+pattern+string(end[:]))
}

// expiries returns what was added, or nil.
func (l *expiryLoader) expiries() *expiries {
	if len(l.places) == 0 {
		return nil
	}
	// A snapshot has the expiries of each kind in order of name, so the input is nearly sorted.
	slices.SortStableFunc(l.places, func(a, b string) int { return strings.Compare(a[timeBytes:], b[timeBytes:]) })
	type due struct {
		time int64
		rank int // by name
	}
	x, queue := newExpiries(), make([]due, len(l.places))
	for i, place := range l.places {
		queue[i] = due{timeOf(place), i}
		x.times.Load(place[timeBytes:], new(queue[i].time))
		x.bytes += ExpiryName(place[timeBytes:]).Bytes()
	}
	slices.SortFunc(queue, func(a, b due) int { return cmp.Or(cmp.Compare(a.time, b.time), a.rank-b.rank) })
	for _, d := range queue {
		x.queue.Load(l.places[d.rank])
	}
	return x
}
