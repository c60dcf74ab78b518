package remit

import (
	"context"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/index"
)

// ScopedName returns the full name of a scoped role or group, which grants, memberships and checks take:
// ScopedName("reviewer", "/ws/1") is reviewer@/ws/1.
//
// It rejects whatever could select another scope: a name with a slash, and a scope that is empty, has a
// wildcard or ends with a slash. If the scope contains user input, build it with [Resource].
func ScopedName(name, scope string) (string, error) {
	if err := validateScope(scope); err != nil {
		return "", err
	}
	if name == "" || strings.Contains(name, "/") {
		return "", &Error{Code: codes.InvalidArgument, Reason: "INVALID_NAME", Metadata: map[string]string{"name": name},
			Message: fmt.Sprintf("invalid name %q: the name of a scoped role or group cannot be empty or contain '/'", name)}
	}
	return index.ScopedName(name, scope), nil
}

func validateScope(scope string) *Error {
	if scope == "" || strings.HasSuffix(scope, "/") { // "/ws/" + "" would be the scope of all tenants
		return invalidScope(scope)
	}
	if _, err := index.ParseURI(scope); err != nil {
		return &Error{Code: codes.InvalidArgument, Reason: "INVALID_RESOURCE_URI", Message: err.Error(), Metadata: map[string]string{"resource": scope}}
	}
	return nil
}

func invalidScope(scope string) *Error {
	return &Error{Code: codes.InvalidArgument, Reason: "INVALID_SCOPE", Metadata: map[string]string{"scope": scope},
		Message: fmt.Sprintf("invalid scope %q: expected a resource without a trailing slash, such as /ws/1", scope)}
}

// A ScopedRole is a role that [Client.ScopedRoles] lists.
type ScopedRole struct {
	Name        string // the full name, such as reviewer@/ws/1
	LocalName   string // the name within the scope, such as reviewer
	Scope       string
	Description string
	Permissions []string // its own, without those of the roles that it includes
	Roles       []string // the roles that it includes
}

// A ScopedGroup is a group that [Client.ScopedGroups] lists.
type ScopedGroup struct {
	Name        string // the full name, such as group:eng@/ws/1
	LocalName   string // the name within the scope, such as group:eng
	Scope       string
	Description string
}

// ScopedRoles returns the roles whose scope is on or below a resource, sorted by scope and name.
func (c *Client) ScopedRoles(ctx context.Context, scope string, options ...QuestionOption) ([]ScopedRole, error) {
	if scope == "" {
		return nil, invalidScope(scope)
	}
	list, err := c.Roles(ctx, scope, options...)
	if err != nil {
		return nil, err
	}
	all := make([]ScopedRole, len(list.Items))
	for i, item := range list.Items {
		all[i] = ScopedRole{Name: item.Name, Description: item.Description, Permissions: item.Permissions, Roles: item.Roles}
		all[i].LocalName, all[i].Scope = index.SplitScopedName(item.Name)
	}
	return all, nil
}

// ScopedGroups returns the groups whose scope is on or below a resource, sorted by scope and name.
func (c *Client) ScopedGroups(ctx context.Context, scope string, options ...QuestionOption) ([]ScopedGroup, error) {
	if scope == "" {
		return nil, invalidScope(scope)
	}
	list, err := c.Groups(ctx, GroupFilter{Scope: scope}, options...)
	if err != nil {
		return nil, err
	}
	all := make([]ScopedGroup, len(list.Items))
	for i, item := range list.Items {
		all[i] = ScopedGroup{Name: item.Name, Description: item.Description}
		all[i].LocalName, all[i].Scope = index.SplitScopedName(item.Name)
	}
	return all, nil
}
