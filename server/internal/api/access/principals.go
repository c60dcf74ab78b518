package access

import (
	"context"
	"slices"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// MaxDescribedPrincipals keeps a response below 4 MiB, even if each has a name of the greatest length.
const MaxDescribedPrincipals = 500

// DescribePrincipals returns the display names of principals.
func (s *Service) DescribePrincipals(ctx context.Context, req *accessv1.DescribePrincipalsRequest) (*accessv1.DescribePrincipalsResponse, error) {
	_, v := rpc.InProject(ctx)
	if n := len(req.PrincipalIds); n == 0 || n > MaxDescribedPrincipals {
		return nil, problem.PrincipalCountWrong.With(n, MaxDescribedPrincipals)
	}
	for _, principal := range req.PrincipalIds {
		if err := fsm.ValidatePrincipal(principal, fsm.MaxLevel); err != nil {
			return nil, err
		}
	}
	return &accessv1.DescribePrincipalsResponse{Principals: namedAmong(v.Project, req.PrincipalIds), Token: s.TokenOf(v.State)}, nil
}

func namedAmong(p *fsm.Project, principals []string) (named []*accessv1.NamedPrincipal) {
	for _, principal := range principals {
		if name := p.PrincipalName(principal); name != "" {
			named = append(named, &accessv1.NamedPrincipal{PrincipalId: principal, DisplayName: name})
		}
	}
	return named
}

// hintSteps is how far a hint looks for display names. Every denied check of an unknown user in the CLI pays for that.
const hintSteps = 1 << 14

// findNamedPrincipals returns the principals whose display name matches, and then those of some others that have one.
func (f *finder) findNamedPrincipals(p *fsm.Project, others []string, steps int) (found []*accessv1.NamedPrincipal) {
	before := f.Used()
	for named := range p.NamedPrincipals("") {
		isFound := f.match(named.Name) && !slices.Contains(others, named.Principal)
		if !f.mayGoOn(before, steps) || isFound && len(found) == MaxFound {
			f.more = true
			break
		}
		if isFound {
			found = append(found, convert.NamedPrincipal(named))
		}
	}
	return append(found, namedAmong(p, others)...)
}
