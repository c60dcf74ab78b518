package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"math"
	"slices"

	"github.com/remit-io/remit/fsm/history"
)

// levelOfWideDigest is the level from which on the digest has rate limits, what roles include, and the other fields of digest.rest.
const levelOfWideDigest = 17

// Digest returns a SHA-256 of the state's content. Two nodes that give the same responses have the
// same digest, whatever batches and snapshots they went through.
//
// Deleted permissions and roles do not count, whether or not they were swept. Grants that a
// deletion left in the built-in project count until they are swept, since lists show them.
// Idempotency records count, and so does the size of an upload, but not its bytes, which have a
// SHA-256 of their own. The history counts, with its limits. TestDigestCoversSnapshots lists all that does not.
//
// It reads the whole state.
func (s *State) Digest() [32]byte {
	d := digest{sha256.New()}
	d.add("cluster", s.Cluster[:], s.Epoch[:], s.Secret[:], binary.BigEndian.AppendUint32(nil, s.Level))
	for _, id := range s.operators {
		d.add("operator", id[:])
	}
	for o := range s.organisations.from("") {
		d.organisation(o, s.Level)
	}
	d.requests("old", s.requests.old)
	d.requests("young", s.requests.young)
	if u := s.upload; u != nil {
		d.add("restore", u.id[:], number64(int64(u.size)), number64(int64(u.received)))
	}
	if s.Level >= levelOfHistory {
		d.add("history", number64(s.historyLimits.Bytes), number64(s.historyLimits.Age))
		for r := range s.history.Before(history.Position{}, math.MinInt64) {
			d.add("entry", r.Epoch[:], number64(int64(r.Revision)), r.Data)
		}
	}
	if s.Level >= levelOfWideDigest {
		d.rest(s)
	}
	return [32]byte(d.h.Sum(nil))
}

// rest adds what the digest of lower levels omits.
func (d digest) rest(s *State) {
	start := s.history.Start()
	d.add("history start", start.Epoch[:], number64(int64(start.Revision)))
	d.add("hold", number64(int64(s.retention.HeldFrom)), number64(s.retention.HeldUntil))
	for _, operation := range s.retention.Truncated {
		d.add("truncated", number64(int64(operation)))
	}
	d.rateLimits(s.rateLimits)
	for o := range s.organisations.from("") {
		d.rateLimits(o.rateLimits)
		for p := range o.Projects("") {
			for k := range p.Keys("") {
				d.rateLimits(k.RateLimits)
				d.add("until", number64(k.Until))
			}
			for r := range p.Roles("") {
				if included := p.IncludedRoles(r); len(included) > 0 && s.Level >= levelOfScopes {
					d.add("includes", append([][]byte{r.ID[:]}, ids(included)...)...)
				} else if len(included) > 0 {
					d.add("includes", slices.Concat([][]byte{r.ID[:]}, ids(included), ids(p.InheritedPermissions(r)))...)
				}
			}
		}
	}
}

func (d digest) rateLimits(l RateLimits) {
	d.add("rate limits", number64(int64(l.Checks)), number64(int64(l.Management)), number64(int64(l.Bulk)))
}

func number64(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }

type digest struct{ h hash.Hash }

func (d digest) project(p *Project, level uint32) {
	d.add("project", p.ID[:], []byte(p.Name), number64(p.Created))
	if p.UsesScopes() {
		d.add("scopes")
	}
	for k := range p.Keys("") {
		invalidated := int64(0)
		if k.Invalidated {
			invalidated = 1
		}
		d.add("key", k.ID[:], k.Hash[:], []byte(k.Name), number64(k.Created), number64(invalidated))
		if k.Actor != "" {
			d.add("actor", []byte(k.Actor))
		}
	}
	// Older nodes do not know all that is built in.
	isKnown := func(n number) bool { return !p.IsBuiltIn() || since(n) <= level }
	for x := range p.Permissions("") {
		if !isKnown(x.number) {
			continue
		}
		d.add("permission", x.ID[:], []byte(x.Name), p.digestedDescription(x.Name, x.Description))
		if x.Sensitive {
			d.add("sensitive")
		}
	}
	for r := range p.Roles("") {
		if !isKnown(r.number) {
			continue
		}
		parts := [][]byte{r.ID[:], []byte(r.Name), p.digestedDescription(r.Name, r.Description)}
		numbers := r.own // flattening each role of a long chain would take quadratic time
		if level < levelOfScopes {
			numbers = p.roleNumbers(r)
		}
		known := slices.DeleteFunc(p.permissions.existing(numbers), func(x *Permission) bool { return !isKnown(x.number) })
		d.add("role", append(parts, ids(known)...)...)
	}
	for principal := range p.Principals("") {
		for a := range p.Grants(principal, "") {
			parts := [][]byte{[]byte(a.Principal), []byte(a.URI)}
			d.add("assignment", append(append(parts, ids(a.Permissions)...), ids(a.Roles)...)...)
		}
	}
	if p.expiries != nil {
		p.expiries.times.tree.Scan(func(e string, time int64) bool {
			if _, exists := p.resolveExpiry(expiryName(e)); exists {
				d.add("end", []byte(e), number64(time))
			}
			return true
		})
	}
	for n := range p.conditional.all() {
		role := must(p.roles.byNumber(n))
		d.add("conditions", role.ID[:], []byte(role.content().Conditions))
	}
	for principal := range p.Stopped("") {
		d.add("stopped", []byte(principal))
	}
	for uri := range p.ClosedBelow("/", "") {
		d.add("closed", []byte(uri))
	}
	for link := range p.LinksFrom("/", Link{}) {
		d.add("link", []byte(link.Child), []byte(link.Parent))
	}
	for r := range p.NamedResources("/", "") {
		d.add("display name", []byte(r.URI), []byte(r.Name))
	}
	for _, cursor := range p.cursors {
		d.add("cursor", []byte(cursor.Name), []byte(cursor.Value))
	}
	for g := range p.Groups("") {
		d.add("group", []byte(g.Name), []byte(g.Description))
		for member := range p.Members(g.Name, "") {
			d.add("member", []byte(member))
		}
	}
}

func (d digest) requests(generation string, g generation) {
	if g.len() == 0 {
		return
	}
	d.add(generation)
	for _, q := range g.all() {
		parts := [][]byte{q[:32], q[32:48], q[48:56], q[56:]}
		if err, ok := g.errors.get(q.key()); ok {
			parts = append(parts, digestParts(err)...)
		}
		d.add("request", parts...)
	}
}

// ids returns the ids in ascending order, followed by their number.
func ids[T catalogueRecord](records []T) [][]byte {
	all := make([][]byte, 0, len(records)+1)
	for _, r := range records {
		id, _, _ := r.identity()
		all = append(all, id[:])
	}
	slices.SortFunc(all, slices.Compare)
	return append(all, binary.BigEndian.AppendUint64(nil, uint64(len(all))))
}

// add hashes a record. Lengths come first, so that different records cannot hash the same bytes.
func (d digest) add(kind string, parts ...[]byte) {
	d.part([]byte(kind))
	d.part(binary.BigEndian.AppendUint64(nil, uint64(len(parts))))
	for _, p := range parts {
		d.part(p)
	}
}

func (d digest) part(p []byte) {
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], uint64(len(p)))
	d.h.Write(n[:])
	d.h.Write(p)
}

// organisation adds an organisation with its providers and projects.
func (d digest) organisation(o *Organisation, level uint32) {
	d.add("organisation", o.ID[:], []byte(o.Name), number64(o.Created), number64(o.Updated))
	if q := o.quotas; q != (Quotas{}) {
		d.add("quotas", number64(q.Grants), number64(q.Bytes), number64(q.Keys), number64(q.Projects))
	}
	for _, p := range o.providers {
		d.provider(p)
	}
	for p := range o.Projects("") {
		d.project(p, level)
	}
}
