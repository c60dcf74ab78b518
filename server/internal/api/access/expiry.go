package access

import (
	"cmp"
	"context"
	"iter"
	"math"
	"time"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// ListEndings returns a page of what expires, the next first.
func (s *Service) ListEndings(ctx context.Context, req *accessv1.ListEndingsRequest) (*accessv1.ListEndingsResponse, error) {
	_, v, w := rpc.Reading(ctx)
	by := int64(math.MaxInt64 - 1)
	if req.Within != "" {
		var err error
		if by, err = convert.ParseExpiry(&req.Within, time.Now()); err != nil {
			return nil, err
		}
	}
	taken, next, err := rpc.Page(w, rpc.ListingOf(v, "endings", ""), req.Pagination, rpc.Source[fsm.Ending]{
		After: func(place string) iter.Seq[fsm.Ending] { return v.Project.Endings(place, by) },
		Place: func(e fsm.Ending) string { return e.Place },
		Weigh: func(e fsm.Ending) int {
			return convert.FieldBytes + len(e.Principal) + len(e.URI) + convert.WeighLink(e.Link)
		},
	})
	resp := &accessv1.ListEndingsResponse{Pagination: next, Token: s.TokenOf(v.State)}
	for _, e := range taken {
		m := &accessv1.Ending{Until: convert.Until(e.Time), ResourceUri: e.URI, Group: e.Group}
		m.PrincipalId, m.Everyone = convert.Named(e.Principal)
		switch {
		case e.Link.Child != "":
			m = &accessv1.Ending{Until: m.Until, Link: v.LinkMessage(e.Link)}
		case e.Permission != nil:
			m.Permission = &historyv1.NamedRecord{Id: e.Permission.ID.String(), Name: e.Permission.Name}
		case e.Role != nil:
			m.Role = convert.RoleRecord(e.Role)
		case e.Key != nil:
			m.KeyName = e.Key.Name
		}
		resp.Endings = append(resp.Endings, m)
	}
	return resp, cmp.Or(err, w.Err())
}

// expiryOf returns when the first of what a grant has expires, or the membership, if it is one.
func expiryOf(v convert.View, g *accessv1.GrantName, on string) int64 {
	if g.GetGroup() != "" {
		return v.Project.MembershipEnd(g.GetPrincipalId(), on)
	}
	return v.Project.GrantEnd(v.Project.Grant(g.GetPrincipalId(), on))
}
