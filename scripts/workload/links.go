package workload

import (
	"context"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/scripts/judge"
)

// Links are changed only by their own calls, which a cluster with a node of an earlier release rejects for reasons that the checkers know.

func (w *writer) linkOrUnlink() judge.Change {
	f := judge.Fact(judge.Rows + w.random.IntN(judge.Facts-judge.Rows))
	if w.oneIn(3) { // less often than for grants, so that many moves find their old parent
		return judge.Change{Verb: judge.Take, Fact: f}
	}
	return judge.Change{Verb: judge.Give, Fact: f, Until: judge.ForEver}
}

// move guesses the folder's parent, so some moves have to be refused.
func (w *writer) move() []judge.Change {
	parents := w.random.Perm(judge.Folder)
	from, to := judge.FolderIn(parents[0]), judge.FolderIn(parents[1])
	return []judge.Change{{Verb: judge.RequireHeld, Fact: from}, {Verb: judge.Take, Fact: from}, {Verb: judge.Give, Fact: to, Until: judge.ForEver}}
}

// relink sends a link, an unlink or a move.
func relink(ctx context.Context, client changesv1.ChangesServiceClient, call *judge.Call) (string, error) {
	changes := call.Parts[0]
	last := changes[len(changes)-1]
	child, parent := last.Fact.Names()
	if last.Verb == judge.Take {
		return tokenOf(client.UnlinkResource(ctx, &changesv1.UnlinkResourceRequest{ProjectName: Project, ResourceUri: child, ParentUri: parent, Reason: call.Label}))
	}
	request := &changesv1.LinkResourceRequest{ProjectName: Project, ResourceUri: child, ParentUri: parent, Reason: call.Label}
	if call.Kind == judge.Move {
		_, previous := changes[0].Fact.Names()
		request.PreviousParentUri = &previous
	}
	return tokenOf(client.LinkResource(ctx, request))
}
