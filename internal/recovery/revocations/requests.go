package revocations

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

type scopedSubject struct {
	scope
	subject
}

// A request is a removal that no change shows. Those that are due at different times do not replace each other.
type request struct {
	scopedSubject
	until planner.Expiry
}

func (l *loss) addRequest(in scope, s subject, d decision) {
	key := request{scopedSubject{in, s}, d.until}
	if d.at.compare(l.requests[key].at) > 0 {
		l.requests[key] = d
	}
}

// noteMapped notes what a relay has given. An earlier request did not mean that, and the relay would only give it again.
func (l *loss) noteMapped(at place, in scope, c *historyv1.Change) {
	decide(c, func(s subject, until planner.Expiry) {
		if until == 0 || s.Kind.IsRestriction() {
			return
		}
		if key := (scopedSubject{in, s}); at.compare(l.mapped[key]) > 0 {
			l.mapped[key] = at
		}
	})
}

// applyRequests turns requests into decisions. Unlike a change, a request can only shorten what an earlier decision has left.
func (l *loss) applyRequests() {
	inOrder := func(a, b request) int { return l.requests[a].at.compare(l.requests[b].at) }
	for _, r := range slices.SortedFunc(maps.Keys(l.requests), inOrder) {
		d := l.requests[r]
		old, isDecided := l.in(r.scope)[r.subject]
		switch {
		case (r.aspect == unrecorded || r.aspect == allBetween) && len(l.except) == 0: // the changes have removed all that it did not find
		case l.mapped[r.scopedSubject].compare(d.at) > 0:
		case r.isExtent() && d.until != 0: // each covers other grants, so it must not replace another
			r.part = d.until.String()
			l.set(r.scope, r.subject, d)
		case r.isExtent(), !isDecided, d.until < old.until:
			l.set(r.scope, r.subject, d)
		}
	}
}
