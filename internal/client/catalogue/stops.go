package catalogue

import (
	"errors"
	"fmt"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// CheckStop fails unless a principal, which can be everyone, can be stopped on a resource. It returns the canonical resource.
func CheckStop(principal, resource string) (string, error) {
	uri, err := index.ParseURI(resource)
	switch {
	case err != nil:
		return resource, err
	case uri == "/":
		return uri, errors.New("a stop cannot be placed on /: specify a resource below it, or stop the principal in the whole project")
	case principal == fsm.Everyone:
	case fsm.IsGroup(principal):
		return uri, fmt.Errorf("%.256q cannot be stopped: stop its members", principal)
	case fsm.IsKeyPrincipal(principal):
		return uri, fmt.Errorf("the API key %.256q cannot be stopped on one resource: stop it in the whole project", principal)
	default:
		if err := fsm.ValidatePrincipal(principal, fsm.MaxLevel); err != nil {
			return uri, errors.New(err.Message)
		}
	}
	return uri, nil
}

// ReservedInScope is the error for a scoped role that lists a reserved permission.
func ReservedInScope(role, permission string) error {
	return fmt.Errorf("%s is reserved, so the scoped role %s cannot list it: include a standard role that has it", cli.Name(permission), cli.Name(role))
}

// Stops reads the stops that a request selects, until take returns false. A stop can come twice.
func (c *Catalogue) Stops(request *accessv1.ListResourceStopsRequest, take func(*accessv1.ResourceStop) bool) error {
	request.ProjectName, request.Consistency, request.Token = c.project, c.Freshness(), c.token
	return api.EachPage(func(page *pageRequest) (*pageResponse, error) {
		request.Pagination = page
		found, err := c.access.ListResourceStops(c.ctx, request)
		for _, stop := range found.GetStops() {
			if !take(stop) {
				return nil, nil
			}
		}
		return found.GetPagination(), err
	})
}
