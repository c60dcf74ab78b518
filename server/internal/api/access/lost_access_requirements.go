package access

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// addRequirementEvent adds the event that made the permission require what the subject lacks, if that took its access. If the subject lost
// a required permission instead, that requirement's own denial has the event, so call this after those have their history.
func addRequirementEvent(w *rpc.Work, v convert.View, e *explanation) {
	denial := e.response.Denial
	if denial.GetReason() != accessv1.DenialReason_REQUIREMENT_NOT_MET {
		return
	}
	wanted, _ := v.Project.Permission(e.giving[0].Id)
	lost := map[link]uint64{} // the revision at which the subject lost each unmet term, or 0
	for i, clause := range v.Project.Clauses(wanted) {
		term, result := clause[0], e.response.Requirements[i]
		if !result.Met && (len(clause) > 1 || term.Conditions() != nil) {
			return // the history does not tell which values earlier requests had, or which alternative they met
		}
		isHidden := !result.Met && result.ResourceUri != "" && result.Denial == nil
		if isHidden || !w.Call.MaySee("permission.get", "permission", term.RequiredBy.Name) {
			return // the event may be one that the caller cannot see
		} else if !result.Met {
			lost[link{term.Permission.ID.String(), term.On}] = result.Denial.GetRevoked().GetRevision()
		}
	}
	// A term denies from when it is both required and lost. The first that did took the access.
	added, first := findAddedTerms(w, v, wanted, lost), ^uint64(0)
	for term, revision := range lost {
		first = min(first, max(revision, added[term].GetRevision()))
	}
	var blamed *historyv1.Event
	for _, term := range v.Project.Terms(wanted) {
		if event := added[link{term.Permission.ID.String(), term.On}]; event != nil && event.Revision == first {
			blamed = cmp.Or(blamed, event)
		}
	}
	if blamed != nil && wasGranted(w, v, e, first) {
		denial.Revoked = blamed
	}
}

// pastRequirements has the direct requirements of permissions, by ID, at some point of the history. Those that it lacks are as today.
type pastRequirements struct {
	project *fsm.Project
	direct  map[string][]link
}

// terms returns all that a permission requires, with the pattern on which it is checked.
func (r pastRequirements) terms(w *rpc.Work, permission string) []link {
	all := []link{{to: permission}}
	for i := 0; i < len(all) && w.Spend(len(all)); i++ {
		direct, known := r.direct[all[i].to]
		if p, exists := r.project.Permission(all[i].to); !known && exists {
			direct = convert.All(r.project.Requirements(p), func(r fsm.RequiredPermission) link { return link{r.ID.String(), r.On} })
		}
		for _, required := range direct {
			if term := (link{required.to, cmp.Or(required.on, all[i].on)}); !slices.Contains(all, term) {
				all = append(all, term)
			}
		}
	}
	return all[1:]
}

// findAddedTerms returns the event since which a permission has each of some terms, as far as the history tells.
func findAddedTerms(w *rpc.Work, v convert.View, wanted *fsm.Permission, terms map[link]uint64) map[link]*historyv1.Event {
	added, past := map[link]*historyv1.Event{}, pastRequirements{v.Project, map[string][]link{}}
	history := grantsInHistory(w, v, nil)
	history.query = fsm.NewHistoryQuery(v.Organisation).Unscoped(fsm.TypePermission)
	for event, first := range history.changes() {
		if first != event.Changes[0] {
			continue
		}
		before := past.terms(w, wanted.ID.String())
		gainedBy := map[link]*historyv1.Change{}
		for _, c := range slices.Backward(event.Changes) {
			if c.Action == historyv1.Action_RESTORED || c.Action == historyv1.Action_CREATED && c.Id == wanted.ID.String() {
				return added
			} else if c.Type != historyv1.RecordType_PERMISSION {
				continue
			}
			earlier := c.Before
			if c.Action == historyv1.Action_DELETED {
				earlier = c.Record
			}
			past.direct[c.Id] = convert.All(earlier.GetRequirements(), func(r *historyv1.RequiredPermission) link { return link{r.Id, r.On} })
			after := before
			before = past.terms(w, wanted.ID.String())
			for _, term := range after {
				if !slices.Contains(before, term) {
					gainedBy[term] = c
				}
			}
		}
		for term, c := range gainedBy {
			if _, isWanted := terms[term]; isWanted && added[term] == nil && !slices.Contains(before, term) && w.Err() == nil {
				added[term] = withOnly(event, c)
			}
		}
		if len(added) == len(terms) {
			break
		}
	}
	return added
}

// wasGranted reports whether a grant gave the subject the permission just before a revision. In doubt, it says no.
func wasGranted(w *rpc.Work, v convert.View, e *explanation, revision uint64) bool {
	ancestry, limits := findPastAncestry(w, v, e.who, e.uri)
	history := grantsInHistory(w, v, []string{e.who.Principal})
	history.filter.Resource, history.filter.Following = e.uri, true
	history.filter.Ancestors = map[fsm.ID][]string{v.Project.ID: ancestry[1:]}
	history.query = lostAccessQuery(w, v, e.who, ancestry, limits)
	l, count := newLostAccess(v, w, e.who, ancestry, limits, e.giving[0].Id), 0
	for event, change := range history.changes() {
		if count++; event.Revision < revision || count > maxLinkChanges {
			break
		}
		if c, ok := l.linkChangeOf(change, e.giving[0].Name); ok {
			l.apply(c.from, c.removed, c.added)
		}
	}
	return count <= maxLinkChanges && !history.isCut && l.isAllowed()
}
