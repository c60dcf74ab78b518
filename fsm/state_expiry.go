package fsm

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// levelOfExpiry is the level from which on grants, memberships and keys can expire.
const levelOfExpiry = 11

// maxExpiry is the last moment of the year 9999, in Unix milliseconds.
const maxExpiry = 253_402_300_799_999

// expiries say when grants, memberships and keys of a project expire. They lie beside these, so that a check never sees them.
type expiries struct {
	times orderedMap[int64]      // by what expires
	queue orderedMap[expiryName] // by time, and then by what expires
	bytes int64
}

// An expiryName names what expires: a permission or role of a grant, a membership, or a key.
type expiryName string

// The first byte of an expiryName.
const (
	grantTag      = 'g'
	keyTag        = 'k'
	membershipTag = 'm'
)

func grantExpiry(principal, pattern string, n number) expiryName {
	var item [4]byte
	binary.BigEndian.PutUint32(item[:], uint32(n))
	return expiryName(string(grantTag) + principal + "\x00" + pattern + "\x00" + string(item[:]))
}

// grantExpiryPrefix begins the expiry names of all permissions and roles of a grant.
func grantExpiryPrefix(principal, pattern string) string {
	return string(grantTag) + principal + "\x00" + pattern + "\x00"
}

func membershipExpiry(member, group string) expiryName {
	return expiryName(string(membershipTag) + member + "\x00" + group)
}

func keyExpiry(k *Key) expiryName { return expiryName(string(keyTag) + k.place()) }

// grant returns what grantExpiry was called with.
func (e expiryName) grant() (principal, pattern string, n number) {
	names := e[1 : len(e)-5]
	principal, pattern, _ = strings.Cut(string(names), "\x00")
	return principal, pattern, number(binary.BigEndian.Uint32([]byte(e[len(e)-4:])))
}

// membership returns what membershipExpiry was called with.
func (e expiryName) membership() (member, group string) {
	member, group, _ = strings.Cut(string(e[1:]), "\x00")
	return member, group
}

// keyPlace returns the place in Project.keys of the key that keyExpiry was called with.
func (e expiryName) keyPlace() string { return string(e[1:]) }

// bytes is about how much memory an expiry takes. It is a part of level 11, so it never changes, like expiriesBytes.
func (e expiryName) bytes() int64 { return 160 + textBytes(string(e)) }

// expiriesBytes is what a project with any expiries takes for them beside their own bytes.
const expiriesBytes = 400

// size returns about how much memory the expiries take.
func (x *expiries) size() int64 {
	if x.first() == 0 {
		return 0
	}
	return expiriesBytes + x.bytes
}

// growth returns by how much the size grows with new expiries that take so many bytes.
func (x *expiries) growth(bytes int64) int64 {
	if bytes > 0 && x.first() == 0 {
		bytes += expiriesBytes
	}
	return bytes
}

// timeBytes is the length of the time that a key of a queue starts with.
const timeBytes = 8

// queueKey returns the key of an expiry in a queue, which sorts by time.
func queueKey(time int64, e expiryName) string {
	var start [timeBytes]byte
	binary.BigEndian.PutUint64(start[:], uint64(time))
	return string(start[:]) + string(e)
}

// timeOf returns the time in a key of a queue.
func timeOf(key string) int64 { return int64(binary.BigEndian.Uint64([]byte(key[:timeBytes]))) }

// firstIn returns the earliest time in a queue, or 0 if it is empty.
func firstIn[V any](queue orderedMap[V]) int64 {
	if queue.len() == 0 {
		return 0
	}
	key, _, _ := queue.tree.Min()
	return timeOf(key)
}

// dueIn yields what a queue has up to a time, the earliest first.
func dueIn[V any](queue orderedMap[V], by int64) iter.Seq[V] {
	return func(yield func(V) bool) {
		if queue.len() > 0 {
			queue.tree.Scan(func(key string, v V) bool { return timeOf(key) <= by && yield(v) })
		}
	}
}

// of returns when something expires, or 0 if it does not expire.
func (x *expiries) of(e expiryName) int64 {
	if x == nil {
		return 0
	}
	time, _ := x.times.get(string(e))
	return time
}

// ofGrant yields the permissions and roles of a grant that expire, and when.
func (x *expiries) ofGrant(principal, pattern string) iter.Seq2[number, int64] {
	return func(yield func(number, int64) bool) {
		if x == nil || x.times.tree.Len() == 0 {
			return
		}
		first := grantExpiryPrefix(principal, pattern)
		x.times.tree.Ascend(first, func(e string, time int64) bool {
			if !strings.HasPrefix(e, first) {
				return false
			}
			_, _, n := expiryName(e).grant()
			return yield(n, time)
		})
	}
}

// first returns when the next of them expires, or 0 if there are none.
func (x *expiries) first() int64 {
	if x == nil {
		return 0
	}
	return firstIn(x.queue)
}

// due yields what expires by a time, the earliest first.
func (x *expiries) due(by int64) iter.Seq[expiryName] {
	if x == nil {
		x = &expiries{}
	}
	return dueIn(x.queue, by)
}

func newExpiries() *expiries {
	return &expiries{times: orderedMap[int64]{}.copy(), queue: orderedMap[expiryName]{}.copy()}
}

// set replaces the expiry of something. With 0, it does not expire any more. The expiries must be a copy.
func (x *expiries) set(e expiryName, time int64) {
	if old, ok := x.times.tree.Delete(string(e)); ok {
		x.queue.tree.Delete(queueKey(old, e))
		x.bytes -= e.bytes()
	}
	if time != 0 {
		place := queueKey(time, e)
		e = expiryName(place[timeBytes:]) // both trees share the text
		x.times.tree.Set(string(e), time)
		x.queue.tree.Set(place, e)
		x.bytes += e.bytes()
	}
}

// editExpiries returns the expiries of the draft, to be changed.
func (d *projectDraft) editExpiries() *expiries {
	if !d.ownsExpiries {
		own := newExpiries()
		if d.expiries != nil {
			own = &expiries{d.expiries.times.copy(), d.expiries.queue.copy(), d.expiries.bytes}
		}
		d.expiries, d.ownsExpiries = own, true
	}
	return d.expiries
}

// setExpiry replaces the expiry of something.
func (d *projectDraft) setExpiry(e expiryName, time int64) {
	if d.expiries.of(e) != time {
		d.editExpiries().set(e, time)
	}
}

// forgetExpiries removes the expiries of the permissions and roles that are not left in a grant. So if they are granted again, they do
// not expire when they would have expired before.
func (d *projectDraft) forgetExpiries(principal, pattern string, left []number) {
	var gone []number
	for n := range d.expiries.ofGrant(principal, pattern) {
		if _, ok := slices.BinarySearch(left, n); !ok {
			gone = append(gone, n)
		}
	}
	for _, n := range gone {
		d.editExpiries().set(grantExpiry(principal, pattern, n), 0)
	}
}

// validateStoredExpiry fails if a snapshot cannot have this expiry.
func validateStoredExpiry(level uint32, time int64) error {
	switch {
	case time < 0 || time > maxExpiry:
		return fmt.Errorf("invalid expiry time %d", time)
	case time != 0 && level < levelOfExpiry:
		return fmt.Errorf("level %d does not support expiry", level)
	}
	return nil
}
