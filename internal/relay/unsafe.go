package relay

import (
	"context"

	"github.com/remit-io/remit/internal/relay/store"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

// examineRules finds the installed rules that are unsafe, without reading their rows. After an error, the previous findings stay.
func (p *publisher) examineRules(ctx context.Context) {
	db := p.relay.config.Database
	m, err := db.Installed(ctx)
	if err != nil {
		return
	}
	s := store.Search{Depth: store.NoRows}
	if types := p.relay.types.Load(); types != nil {
		s.Types = types.Types()
		s.HasTypes = true
	}
	if findings, err := db.ExamineInstalled(ctx, m, s); err == nil {
		p.unsafe, _ = findings.Messages()
	}
}

// addUnsafe takes the room that other problems leave. An unsafe rule blocks nothing.
func (p *publisher) addUnsafe(report *mappingsv1.MappingReport) {
	room := min(len(p.unsafe), maxReportedProblems-len(report.Problems))
	for _, finding := range p.unsafe[:room] {
		report.Problems = append(report.Problems, shorten("unsafe: "+finding))
	}
}
