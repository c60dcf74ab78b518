package undo

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/problem"
)

type operation struct {
	key  fsm.ID
	name string
}

// selectEntries finds the selected entries, and adds them to a query. It returns conflicts for those that the history has lost.
func (p *Plan) selectEntries(q *fsm.HistoryQuery) (conflicts []*changesv1.Conflict) {
	incomplete := func(revision uint64, format string, values ...any) {
		conflicts = append(conflicts, &changesv1.Conflict{Revision: revision, Reason: historyIncomplete, Message: fmt.Sprintf(format, values...)})
	}
	operations := map[operation]bool{}
	p.selected, p.oldest = map[uint64]bool{}, p.State.Revision+1
	for _, revision := range p.Revisions {
		if e := p.headerAt(revision); e != nil && e.Operation != "" {
			operations[operation{e.Key, e.Operation}] = true
			q.Operation(e.Operation)
		}
		q.Revision(revision)
	}
	if p.Key != "" {
		q.Caller(p.Key)
	}
	for stored := range p.State.SearchBefore(q, fsm.Epoch{}, 0, p.Since, p.Budget) {
		if !p.Budget.Spend(headerSteps) || stored.Organisation() != p.Viewer.Organisation.ID {
			continue
		}
		e := stored.Header()
		_, named := slices.BinarySearch(p.Revisions, e.Revision)
		byKey := p.Key != "" && e.Time >= p.Since && (p.Key == cmp.Or(e.Person, e.KeyName) || p.Key == e.Key.String())
		related := byKey || operations[operation{e.Key, e.Operation}]
		if e.Epoch == p.State.Epoch && (named || related) {
			p.selected[e.Revision], p.oldest = true, e.Revision
		} else if related && stored.Mentions(string(p.Project.ID[:])) {
			incomplete(e.Revision, "changes that the key made before the last restore or recovery cannot be undone: "+
				"review them in the history, and revoke what remains")
			break
		}
	}
	for o := range operations {
		if p.State.IsTruncated(o.key, o.name) && conflicts == nil {
			incomplete(p.oldest, "this operation's changes before revision %d are no longer in the history, so they cannot be undone: "+
				"revoke them manually, or restore a backup", p.oldest)
		}
	}
	if _, start := p.State.HistoryStart(); p.Key != "" && start > 0 {
		if first, ok := p.State.OldestEntry(); ok && first.Time > p.Since && !p.isKeyNewer(first.Time) {
			incomplete(start, "the history starts at %s, so the key's earlier changes are unknown and cannot be undone",
				time.UnixMilli(first.Time).UTC().Format(time.RFC3339))
		}
	}
	return conflicts
}

// headerAt returns the header of the organisation's entry at a revision, or nil.
func (p *Plan) headerAt(revision uint64) *fsm.Entry {
	q := fsm.NewHistoryQuery(p.Viewer.Organisation.ID).Revision(revision)
	for stored := range p.State.SearchBefore(q, p.State.Epoch, min(revision, p.State.Revision)+1, 0, p.Budget) {
		if epoch, found := stored.Place(); epoch == p.State.Epoch && found == revision && stored.Organisation() == p.Viewer.Organisation.ID {
			return header(stored)
		}
		break
	}
	return nil
}

// isKeyNewer reports whether all selected keys that can act on the project were created at a time or later.
func (p *Plan) isKeyNewer(than int64) bool {
	builtIn, _ := p.Viewer.Organisation.Project(fsm.BuiltInProject)
	var keys []*fsm.Key
	for _, project := range []*fsm.Project{builtIn, p.Project} {
		for k := range project.Keys(p.Key) { // those with this name come first
			if k.Name != p.Key {
				break
			}
			keys = append(keys, k)
		}
	}
	if id, isID := fsm.ParseID(p.Key); isID && id.String() == p.Key {
		k, exists := p.State.KeyOf(p.Viewer.Organisation, fsm.KeyPrincipal(id))
		if exists && (k.ProjectID == builtIn.ID || k.ProjectID == p.Project.ID) {
			keys = append(keys, k)
		}
	}
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(k *fsm.Key) bool { return k.Created < than })
}

// requireEvents fails if the caller has named a revision that it cannot see. That of a no-op is no event, but a conflict can name it.
func (p *Plan) requireEvents() error {
	for _, revision := range p.Revisions {
		if e := p.entries[revision]; e == nil || !p.selected[revision] || !p.mayName(e) {
			return problem.EventNotFound.With(revision)
		}
	}
	return nil
}

func (p *Plan) mayName(e *entry) bool {
	return e.isEvent || e.isOtherPart && p.hasEventOf(e) || e.isEmpty && p.maySee(p.subjectOf(e).path())
}

// hasEventOf reports whether an entry's operation has an event in the project. Any of its revisions then stands for it in each project.
func (p *Plan) hasEventOf(part *entry) bool {
	for _, e := range p.entries {
		if e.isEvent && e.Key == part.Key && e.Operation == part.Operation {
			return true
		}
	}
	return false
}

// subjectOf returns what an entry has decided about beside its changes: one record or resource, or else the whole project.
func (p *Plan) subjectOf(e *entry) *trail {
	noOps := slices.Collect(e.NoOps())
	if p.Project.HasMappings() && (e.Call == fsm.KindRemoveResource || e.Call == fsm.KindMoveResource) {
		noOps = nil // they note the claims of restrictions on its own paths
	}
	known := slices.IndexFunc(noOps, func(hash uint64) bool { return p.trailsOf(hash) != nil })
	if known > 0 && e.Call != fsm.KindUnlinkResource { // all of whose no-ops are about one pair of resources
		known = -1
	}
	switch isOneCommand := e.Call != fsm.KindTransaction && e.Call != fsm.KindChangeGrants; {
	case len(noOps) > 0 && (len(noOps) == 1 || isOneCommand) && len(e.Causes)+len(e.Undoes) == 0 && known >= 0:
		return p.trailsOf(noOps[known])[0]
	case len(noOps) > 0 || len(e.Causes) != 1:
		return &trail{Record: fsm.Record{Type: fsm.TypeProject}}
	case e.Causes[0].Kind == fsm.ResourceRemoved:
		return &trail{Record: fsm.Record{On: e.Causes[0].From}}
	}
	return &trail{Record: fsm.Record{On: e.Causes[0].To}}
}
