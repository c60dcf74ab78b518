package organisation

import (
	"iter"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// A keyFilter selects the keys of a list. Each tenant can have its own keys, so all of its fields but the search use an index.
type keyFilter struct {
	work *rpc.Work
	view convert.View

	id          *fsm.ID
	name, actor string
	isFound     func(name string) bool
}

func keyFilterOf(w *rpc.Work, v convert.View, req *organisationv1.ListAPIKeysRequest) (*keyFilter, error) {
	f := &keyFilter{work: w, view: v, name: req.GetName(), actor: req.GetActorId(), isFound: w.Search(req.GetSearch())}
	if req.GetId() != "" {
		id, ok := fsm.ParseID(req.GetId())
		if !ok {
			return nil, problem.KeyIDWrong.With(req.GetId())
		}
		f.id = &id
	}
	return f, nil
}

func (f *keyFilter) matches(k *fsm.Key) bool {
	hasName := f.name == "" || k.Name == f.name || lookalike.Are(k.Name, f.name)
	hasActor := f.actor == "" || k.Actor == f.actor
	return hasName && hasActor && f.isFound(k.Name)
}

func placeOfKey(k *fsm.Key) string { return fsm.KeyPlace(k.Name, k.ID) }

// candidates yields the keys that may match, starting after a place.
func (f *keyFilter) candidates(after string) iter.Seq[*fsm.Key] {
	switch {
	case f.id != nil:
		return f.withID(after)
	case f.actor != "":
		return f.view.Project.KeysBoundTo(f.actor, after)
	case f.name != "":
		return rpc.FlatMap(f.namesAlike(), func(name string) iter.Seq[*fsm.Key] { return f.named(name, after) })
	}
	return f.view.Project.Keys(after)
}

func (f *keyFilter) withID(after string) iter.Seq[*fsm.Key] {
	return func(yield func(*fsm.Key) bool) {
		k, exists := f.view.State.KeyOf(f.work.Call.Caller.Organisation, fsm.KeyPrincipal(*f.id))
		if exists && k.ProjectID == f.view.Project.ID && placeOfKey(k) > after {
			yield(k)
		}
	}
}

func (f *keyFilter) namesAlike() iter.Seq[string] {
	names := lookalike.Sorted(func(after string) iter.Seq[string] {
		keys := f.view.Project.Keys(after + "\x01") // behind all keys of that name
		return rpc.Map(keys, func(k *fsm.Key) string { return k.Name })
	})
	return names.Alike(f.name, f.work.SpendOnAlike)
}

func (f *keyFilter) named(name, after string) iter.Seq[*fsm.Key] {
	return func(yield func(*fsm.Key) bool) {
		for k := range f.view.Project.Keys(max(after, name)) {
			if k.Name != name || !yield(k) {
				return
			}
		}
	}
}
