package main

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	project    = "default"
	permission = harness.Permission
)

// A tenant calls a node with the key of its organisation's owner.
type tenant struct {
	harness.Client
	node *node
	id   string // of the organisation
}

// connect returns a client for the default project with a connection of its own, which is opened by the first call.
func connect(addr, key string) (harness.Client, error) {
	conn, err := harness.Dial(addr, nil)
	return harness.NewClient(key, conn).In(project), err
}

// tenant creates an organisation with a permission, which usr_1 holds on /project/1.
func (n *node) tenant(ctx context.Context, name string) (*tenant, error) {
	root, err := connect(n.GRPC, n.Key)
	if err != nil {
		return nil, err
	}
	t := &tenant{node: n}
	if t.id, t.Client, err = root.CreateOrganisation(ctx, name); err != nil {
		root.Close()
		return nil, err
	}
	return t, errors.Join(t.CreatePermissions(ctx, permission), t.Grant(ctx, "usr_1", "/project/1"))
}

const (
	// rolePermissions is how many permissions a role may have.
	rolePermissions = 1000
	// grantedRoles is how many roles a hostile grant names.
	grantedRoles = 100
)

func roleNames(count int) []string {
	names := make([]string, count)
	for i := range names {
		names[i] = fmt.Sprintf("role_%d", i)
	}
	return names
}

// createRoles creates the largest roles there are, with roleNames.
func (t *tenant) createRoles(ctx context.Context, count int) error {
	if count == 0 {
		return nil
	}
	permissions := make([]string, rolePermissions)
	err := harness.Each(ctx, 64, rolePermissions, func(ctx context.Context, i int) error {
		permissions[i] = fmt.Sprintf("document.action_%d", i)
		return t.CreatePermissions(ctx, permissions[i])
	})
	for _, role := range roleNames(count) {
		if err == nil {
			_, err = t.CreateRole(ctx, role, permissions...)
		}
	}
	return err
}

// check asks what an honest tenant asks all the time.
func (t *tenant) check(ctx context.Context) error { return check(ctx, t.Client) }

func check(ctx context.Context, c harness.Client) error {
	return c.Check(ctx, c.CheckRequest("usr_1", "/project/1/documents/7"))
}

// freshCheck is check on a connection of its own.
func (t *tenant) freshCheck(ctx context.Context) error {
	c, err := connect(t.node.GRPC, t.Key)
	if err != nil {
		return err
	}
	defer c.Close()
	return check(ctx, c)
}

// encodedCheck is a check of what usr_1 holds, as it is sent.
func (t *tenant) encodedCheck() ([]byte, error) {
	return proto.Marshal(t.CheckRequest("usr_1", "/project/1"))
}
