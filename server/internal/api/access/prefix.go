package access

import (
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// withPrefix limits a list of holders to the request's prefix. It keeps the groups that could not be expanded, which the response names.
func withPrefix(from rpc.Source[*row], req *accessv1.ListHoldersRequest) rpc.Source[*row] {
	if req.PrincipalPrefix == "" {
		return from
	}
	keep := from.Keep
	from.Keep = func(r *row) bool {
		if !keep(r) {
			return false
		}
		return hasPrefix(r.message, req.PrincipalPrefix) || req.ExpandGroups && fsm.IsGroup(r.message.PrincipalId)
	}
	return from
}

// hasPrefix is true for a grant to everyone, which principals with any prefix have.
func hasPrefix(h *accessv1.Holder, prefix string) bool {
	return h.Everyone || strings.HasPrefix(h.PrincipalId, prefix)
}

// echoed returns the prefix for a response, where it shows that the node has applied it.
func echoed(prefix string) *string {
	if prefix == "" {
		return nil
	}
	return &prefix
}
