package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/fsm/internal/project"
)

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
	d := base.Digest{Hash: sha256.New()}
	d.Add("cluster", s.Cluster[:], s.Epoch[:], s.Secret[:], binary.BigEndian.AppendUint32(nil, s.Level))
	for _, id := range s.operators {
		d.Add("operator", id[:])
	}
	for o := range s.organisations.From("") {
		project.DigestOrganisation(d, o, s.Level)
	}
	digestRequests(d, "old", s.requests.old)
	digestRequests(d, "young", s.requests.young)
	if u := s.upload; u != nil {
		d.Add("restore", u.id[:], base.Number64(int64(u.size)), base.Number64(int64(u.received)))
	}
	if s.Level >= base.LevelOfHistory {
		d.Add("history", base.Number64(s.historyLimits.Bytes), base.Number64(s.historyLimits.Age))
		for r := range s.history.Before(history.Position{}, math.MinInt64) {
			d.Add("entry", r.Epoch[:], base.Number64(int64(r.Revision)), r.Data)
		}
	}
	if s.Level >= base.LevelOfWideDigest {
		digestRest(d, s)
	}
	return [32]byte(d.Hash.Sum(nil))
}

// digestRest adds what the digest of lower levels omits.
func digestRest(d base.Digest, s *State) {
	start := s.history.Start()
	d.Add("history start", start.Epoch[:], base.Number64(int64(start.Revision)))
	d.Add("hold", base.Number64(int64(s.retention.HeldFrom)), base.Number64(s.retention.HeldUntil))
	for _, operation := range s.retention.Truncated {
		d.Add("truncated", base.Number64(int64(operation)))
	}
	for _, a := range s.ancestors {
		d.Add("ancestor", a.Cluster[:], a.Epoch[:], base.Number64(int64(a.Revision)), base.Number64(a.Time))
		for _, id := range a.Unrepaired {
			d.Add("unrepaired", id[:])
		}
	}
	if s.IsHeld() {
		d.Add("held since", base.Number64(s.heldSince))
	}
	digestRateLimits(d, s.rateLimits)
	for o := range s.organisations.From("") {
		digestRateLimits(d, project.OwnRateLimits(o))
		for p := range o.Projects("") {
			for k := range p.Keys("") {
				digestRateLimits(d, k.RateLimits)
				d.Add("until", base.Number64(k.Until))
				if k.Unverified {
					d.Add("unverified")
				}
			}
			for r := range p.Roles("") {
				if included := p.IncludedRoles(r); len(included) > 0 && s.Level >= base.LevelOfScopes {
					d.Add("includes", append([][]byte{r.ID[:]}, project.SortedIDs(included)...)...)
				} else if len(included) > 0 {
					d.Add("includes", slices.Concat([][]byte{r.ID[:]}, project.SortedIDs(included), project.SortedIDs(p.InheritedPermissions(r)))...)
				}
			}
		}
	}
}

func digestRateLimits(d base.Digest, l RateLimits) {
	d.Add("rate limits", base.Number64(int64(l.Checks)), base.Number64(int64(l.Management)), base.Number64(int64(l.Bulk)))
}

func digestRequests(d base.Digest, generation string, g generation) {
	if g.len() == 0 {
		return
	}
	d.Add(generation)
	for _, q := range g.all() {
		parts := [][]byte{q[:32], q[32:48], q[48:56], q[56:]}
		if err, ok := g.errors.Get(q.key()); ok {
			parts = append(parts, base.DigestParts(err)...)
		}
		d.Add("request", parts...)
	}
}
