package relay

import (
	"cmp"
	"context"
	"slices"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/ownership"
)

// publishOwnership stores which records the mapping owns, so that previews and the console can warn of a change that the relay reverts.
func (t *term) publishOwnership(ctx context.Context) (err error) {
	old, expressions := ownership.Read(func(name string) string {
		var cursor *changesv1.GetCursorResponse
		cursor, err = t.changes().GetCursor(ctx, &changesv1.GetCursorRequest{ProjectName: t.Project, Name: name, Token: t.state.token})
		return cursor.GetValue()
	})
	expressions[t.mapping.Name] = t.mapping.OwnedExpression()
	parts, tooLarge := ownership.Parts(expressions)
	if err = cmp.Or(err, tooLarge); err != nil || slices.Equal(old, parts) {
		return err
	}
	request, n := &changesv1.ApplyRequest{ProjectName: t.Project}, max(len(old), len(parts))
	old, parts = append(old, make([]string, n)...), append(parts, make([]string, n)...)
	for i := range n {
		request.Changes = append(request.Changes, setCursor(ownership.CursorName(i), old[i], parts[i]))
	}
	_, err = t.changes().Apply(ctx, request)
	return err
}
