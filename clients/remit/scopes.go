package remit

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// ScopedName returns the full name of a scoped role or group, which grants, memberships and checks take:
// ScopedName("reviewer", "/ws/1") is reviewer@/ws/1.
//
// It rejects whatever could select another scope: a name with a slash, and a scope that is empty, has a
// wildcard or ends with a slash. If the scope contains user input, build it with [Resource].
func ScopedName(name, scope string) (string, error) {
	if scope == "" || strings.HasSuffix(scope, "/") { // "/ws/" + "" would be the scope of all tenants
		return "", invalidScope(scope)
	}
	if _, err := index.ParseURI(scope); err != nil {
		return "", &Error{Code: codes.InvalidArgument, Reason: "INVALID_RESOURCE_URI", Message: err.Error(), Metadata: map[string]string{"resource": scope}}
	}
	if name == "" || strings.Contains(name, "/") {
		return "", &Error{Code: codes.InvalidArgument, Reason: "INVALID_NAME", Metadata: map[string]string{"name": name},
			Message: fmt.Sprintf("invalid name %q: the name of a scoped role or group cannot be empty or contain '/'", name)}
	}
	return index.ScopedName(name, scope), nil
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
	r := c.reading(questionOptionsOf(options))
	return listScoped(scope, func(page *paginationv1.PaginationRequest) (roles []ScopedRole, next string, err *Error) {
		request, answer := &accessv1.ListScopedRolesRequest{ProjectName: c.project, Scope: scope, Pagination: page}, new(accessv1.ListScopedRolesResponse)
		err = r.ask(ctx, accessv1.AccessService_ListScopedRoles_FullMethodName, request, &request.Consistency, &request.Token, answer)
		for _, m := range answer.Roles {
			role := ScopedRole{Name: m.Name, Description: m.Description, Roles: m.IncludedRoles.GetRoles()}
			role.LocalName, role.Scope = index.SplitScopedName(m.Name)
			for _, permission := range m.Permissions {
				if !slices.Contains(m.IncludedRoles.GetPermissions(), permission.Name) {
					role.Permissions = append(role.Permissions, permission.Name)
				}
			}
			roles = append(roles, role)
		}
		return roles, answer.Pagination.GetNextCursor(), err
	})
}

// ScopedGroups returns the groups whose scope is on or below a resource, sorted by scope and name.
func (c *Client) ScopedGroups(ctx context.Context, scope string, options ...QuestionOption) ([]ScopedGroup, error) {
	r := c.reading(questionOptionsOf(options))
	return listScoped(scope, func(page *paginationv1.PaginationRequest) (groups []ScopedGroup, next string, err *Error) {
		request, answer := &accessv1.ListScopedGroupsRequest{ProjectName: c.project, Scope: scope, Pagination: page}, new(accessv1.ListScopedGroupsResponse)
		err = r.ask(ctx, accessv1.AccessService_ListScopedGroups_FullMethodName, request, &request.Consistency, &request.Token, answer)
		for _, m := range answer.Groups {
			group := ScopedGroup{Name: m.Name, Description: m.Description}
			group.LocalName, group.Scope = index.SplitScopedName(m.Name)
			groups = append(groups, group)
		}
		return groups, answer.Pagination.GetNextCursor(), err
	})
}

// listScoped reads all pages of a scope's list.
func listScoped[T any](scope string, read func(*paginationv1.PaginationRequest) (items []T, next string, err *Error)) ([]T, error) {
	if scope == "" {
		return nil, invalidScope(scope)
	}
	all := []T{}
	for cursor := ""; ; {
		items, next, err := read(&paginationv1.PaginationRequest{Limit: new(int32(100)), Cursor: &cursor})
		if err != nil {
			return nil, explainUnknownMethod(err, scopesUnsupported)
		}
		if all, cursor = append(all, items...), next; cursor == "" {
			return all, nil
		}
	}
}
