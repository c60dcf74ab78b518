package remote

import (
	"context"
	"maps"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/delivery"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/ownership"
)

// PublishOwnership stores which records a mapping owns, so that previews and the console can warn of a change that the relay reverts. It
// returns the names of the project's other mappings, even if it then cannot write.
func (p *Project) PublishOwnership(ctx context.Context, m *mapping.Mapping, token string) (others []string, err error) {
	old, expressions := ownership.Read(func(name string) (value string) {
		value, err = p.cursorValue(ctx, name, token)
		return value
	})
	if err != nil {
		return nil, err
	}
	delete(expressions, m.Name)
	others = slices.Sorted(maps.Keys(expressions))
	expressions[m.Name] = m.OwnedExpression()
	parts, err := ownership.Parts(expressions)
	if err != nil || slices.Equal(old, parts) {
		return others, err
	}
	request := &changesv1.ApplyRequest{ProjectName: p.Name}
	for i := range max(len(old), len(parts)) {
		request.Changes = append(request.Changes, delivery.SetCursor(ownership.CursorName(i), partAt(old, i), partAt(parts, i)))
	}
	_, err = p.Changes().Apply(ctx, request)
	return others, err
}

func partAt(parts []string, i int) string {
	if i < len(parts) {
		return parts[i]
	}
	return ""
}
