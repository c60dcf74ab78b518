package access

import (
	"cmp"
	"context"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/listfilter"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// GetListFilter returns a filter for the rows of a table on which a principal has a permission.
func (s *Service) GetListFilter(ctx context.Context, req *accessv1.GetListFilterRequest) (*accessv1.GetListFilterResponse, error) {
	c, v, w := rpc.Reading(ctx)
	who, err := subjectOfRequest(v, c, req, req.Groups)
	if err != nil {
		return nil, err
	}
	if req.Permission == "" {
		return nil, problem.PermissionNotNamed.With()
	}
	wanted, err := v.FindPermission(req.Permission)
	if err != nil {
		return nil, err
	}
	table, err := listfilter.ParseTable(req)
	if err != nil {
		return nil, err
	}
	// With parents, a filter reveals closed and linked resources wherever the caller's templates point.
	for _, uri := range table.Subtrees() {
		if len(req.ParentTemplates) > 0 && !c.Redaction(v.Project).MayRead(uri) {
			return nil, fsm.Denied("principal.assignment.get", fsm.ManagementURI(v.Organisation, "project", v.Project.Name, "resource")+strings.TrimSuffix(uri, "/"))
		}
	}
	filter, err := table.Filter(v.Project, w.Budget, who, wanted)
	if err := cmp.Or(w.Err(), err); err != nil { // what the budget cut short may lack an exclusion
		return nil, err
	}
	return &accessv1.GetListFilterResponse{Filter: filter, Token: s.TokenOf(v.State)}, nil
}
