package access

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/listfilter"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/searchfilter"
)

// Recording uses adds about half to the time that a filter takes per grant. So one with more than manyUses records them once a minute.
const manyUses = 100

// GetListFilter returns a filter for the rows of a table on which a principal has a permission.
func (s *Service) GetListFilter(ctx context.Context, req *accessv1.GetListFilterRequest) (*accessv1.GetListFilterResponse, error) {
	c, v, w := rpc.Reading(ctx)
	who, err := subjectOfRequest(v, c, req, req.Groups)
	if err := cmp.Or(err, requirePermission(req.Permission)); err != nil {
		return nil, err
	}
	wanted, err := v.FindPermission(req.Permission)
	if err != nil {
		return nil, err
	}
	if err := convert.RequireNoLimits(req.ParentTemplates); err != nil {
		return nil, err
	}
	table, err := listfilter.ParseTable(req)
	if err != nil {
		return nil, err
	}
	var searchIndex *searchfilter.Index
	if req.SearchIndex != nil {
		searchIndex, err = searchfilter.ParseIndex(req.SearchIndex, table.Columns())
		if err != nil {
			return nil, err
		}
	}
	if err := s.TypeErrors.Note(v.Project, c.Name(), table.CheckTypes(v.Project.Schema(), who.Values)); err != nil {
		return nil, err
	}
	// With parents, a filter reveals closed and linked resources wherever the caller's templates point.
	for _, uri := range table.Subtrees() {
		if len(req.ParentTemplates) > 0 && !c.Redaction(v.Project).MayRead(uri) {
			return nil, fsm.Denied("principal.assignment.get", fsm.ManagementURI(v.Organisation, "project", v.Project.Name, "resource")+strings.TrimSuffix(uri, "/"))
		}
	}
	var used func(holder, uri string)
	request, now, uses := describeFilter(req, who.Actor), time.Now(), 0
	if !s.peers.Usage.WasListed(v.Project.ID, request, now) {
		record := s.recordUse(v)
		used = func(holder, uri string) {
			uses++
			record(holder, uri)
		}
	}
	response := &accessv1.GetListFilterResponse{Token: s.TokenOf(v.State), HasMapping: hasMapping(v.Project)}
	response.Filter, err = table.Filter(v.Project, w.Budget, who, wanted, used)
	if response.TooLarge = errors.Is(err, listfilter.ErrTooLarge); err != nil && !response.TooLarge {
		return nil, err
	}
	if uses > manyUses {
		s.peers.Usage.Listed(v.Project.ID, request, now)
	}
	if req.MaxValues > 0 || len(req.FixedColumns) > 0 {
		response.Candidates = table.Candidates()
	}
	if searchIndex != nil {
		if err := renderForSearch(response, searchIndex, req.MaxValues > 0); err != nil {
			return nil, err
		}
	}
	return response, nil
}

// renderForSearch replaces a response's trees with JSON. A filter that is too large selects nothing, because a client that overlooks
// too_large would pass a missing one on, and the store would search without a filter.
func renderForSearch(response *accessv1.GetListFilterResponse, index *searchfilter.Index, acceptsCandidates bool) error {
	filter, candidates := response.Filter, response.Candidates
	response.Filter, response.Candidates = nil, nil
	if !response.TooLarge {
		rendered, err := index.Render(filter)
		response.TooLarge = acceptsCandidates && reason.Of(err) == "FILTER_TOO_LARGE"
		if !response.TooLarge {
			response.SearchFilter = &rendered
			return err
		}
	}
	nothing, err := index.Nothing()
	if err != nil {
		return err
	}
	rendered, err := index.Render(candidates)
	response.SearchFilter, response.SearchCandidates = &nothing, &rendered
	return err
}

// describeFilter is the same for requests that differ only in the state that they read. The actor can come from the key.
func describeFilter(req *accessv1.GetListFilterRequest, actor string) string {
	req = proto.CloneOf(req)
	req.Token, req.Consistency = "", 0
	encoded, _ := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(actor+"\x00"), req) // it was decoded, so it is valid
	return string(encoded)
}
