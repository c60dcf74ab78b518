package access

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/typecheck"
)

// rowTypes returns the types below a list's resource on whose rows a principal can have access without being listed: through a value,
// through a parent outside, or because one parent has the grant and another meets a requirement.
func rowTypes(p *fsm.Project, uri string, req *accessv1.ListHoldersRequest) (names []string) {
	wanted, _ := p.Permission(req.Permission)
	takesSeveral := req.ActorId != "" || p.IsRequiring(wanted)
	for _, t := range p.Schema().Types() {
		if depth, ok := typecheck.Reaches(t.Resource, uri); !req.IncludeBelow || !ok || depth == len(t.Resource) ||
			wanted != nil && len(t.Permissions) > 0 && !slices.Contains(t.Permissions, wanted.Name) {
			continue
		}
		depends := len(t.RowValues) > 0 && !req.IncludeConditional
		for _, e := range t.Edges {
			depends = depends || takesSeveral || typecheck.Leaves(e.Child, e.Parent, uri)
		}
		if depends {
			names = append(names, t.Name)
		}
	}
	return names
}
