package route

import (
	"slices"
	"sync"

	"github.com/remit-io/remit/clients/remit"
)

// Current keeps the [Request] of the latest subject. Middleware can replace a request's user, as for impersonation, and
// the decisions about the earlier one then no longer apply. The zero value is ready for use.
type Current struct {
	mu      sync.Mutex
	subject remit.Subject
	request Request
}

// An Identity is how the application describes a caller.
type Identity struct {
	Subject func() (remit.Subject, error)
	// Describe returns the tenant and the values. It is called only for a new subject.
	Describe       func() (tenant string, values map[string]string, err error)
	AllowAnonymous bool
}

// Request returns the earlier Request if the subject is still the same, and otherwise a new one.
func (c *Current) Request(z remit.Authorization, identity Identity) Request {
	subject, subjectErr := identity.Subject()
	subject.Groups = slices.Clone(subject.Groups) // the application can change its slice

	c.mu.Lock()
	defer c.mu.Unlock()
	isKnown := c.request.Authorizer != nil && c.request.unidentified == nil
	if isKnown && subjectErr == nil && isSame(subject, c.subject) {
		return c.request
	}
	c.subject = subject
	c.request = newRequest(z, identity.AllowAnonymous, func() (remit.Caller, error) {
		if subjectErr != nil {
			return remit.Caller{}, subjectErr
		}
		tenant, values, err := identity.Describe()
		return remit.Caller{Subject: subject, Tenant: tenant, Values: values}, err
	})
	return c.request
}

func isSame(a, b remit.Subject) bool {
	return a.Principal == b.Principal && a.Everyone == b.Everyone && a.Actor == b.Actor && slices.Equal(a.Groups, b.Groups)
}
