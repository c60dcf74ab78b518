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

func (p *Project) readOwnership(ctx context.Context, token string) (parts []string, expressions map[string]string, err error) {
	parts, expressions = ownership.Read(func(name string) (value string) {
		value, err = p.cursorValue(ctx, name, token)
		return value
	})
	return parts, expressions, err
}

// Mappings returns the names of those whose relays have published their ownership.
func (p *Project) Mappings(ctx context.Context) ([]string, error) {
	_, expressions, err := p.readOwnership(ctx, "")
	return slices.Sorted(maps.Keys(expressions)), err
}

// PublishOwnership stores which records a mapping owns, so that previews and the console can warn of a change that the relay reverts.
func (p *Project) PublishOwnership(ctx context.Context, m *mapping.Mapping, token string) error {
	old, expressions, err := p.readOwnership(ctx, token)
	if err != nil {
		return err
	}
	expressions[m.Name] = m.OwnedExpression()
	parts, err := ownership.Parts(expressions)
	if err != nil || slices.Equal(old, parts) {
		return err
	}
	request := &changesv1.ApplyRequest{ProjectName: p.Name}
	for i := range max(len(old), len(parts)) {
		request.Changes = append(request.Changes, delivery.SetCursor(ownership.CursorName(i), partAt(old, i), partAt(parts, i)))
	}
	_, err = p.Changes().Apply(ctx, request)
	return err
}

func partAt(parts []string, i int) string {
	if i < len(parts) {
		return parts[i]
	}
	return ""
}
