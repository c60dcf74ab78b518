package main

import (
	"context"
	"database/sql"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/remit-io/remit/clients/remit"
)

type authorizerFields struct {
	Call, Database, Schema string
	AllowStale             bool `json:"allow_stale"`
}

func (c *fields) authorize(ctx context.Context, client *remit.Client) (bool, error) {
	db := remit.NoMapping()
	if c.Authorizer.Database != "" {
		pool, err := sql.Open("pgx", c.Authorizer.Database)
		if err != nil {
			return false, err
		}
		defer pool.Close()
		db = remit.SQL(pool)
	}
	config := remit.AuthorizerConfig{Wait: time.Nanosecond, Schema: c.Authorizer.Schema, AllowStale: c.Authorizer.AllowStale}
	a := remit.NewAuthorizer(client, db, c.subject(), config)
	switch c.Authorizer.Call {
	case "check":
		return a.Check(ctx, c.Permission, c.Resource)
	case "explain":
		why, err := a.Explain(ctx, c.Permission, c.Resource)
		return why.Allowed, err
	case "list_page":
		return c.hasRow(ctx, a)
	}
	token, err := a.Token(ctx)
	if err != nil {
		return false, err
	}
	mapping, err := a.FreshMapping(ctx)
	if err != nil {
		return false, err
	}
	holders, err := client.Who(ctx, c.Resource, c.Permission, remit.AtLeast(token), remit.FreshMapping(mapping))
	return len(holders.Items) > 0, err
}

type permission string

func (p permission) String() string { return string(p) }

func (c *fields) hasRow(ctx context.Context, a *remit.Authorizer) (bool, error) {
	rowType := remit.NewResourceType(remit.TypeDeclaration[string, permission]{
		Name:        "row",
		Table:       remit.Table{Resource: c.Resource + "/{id}"},
		Permissions: []permission{permission(c.Permission)},
		Columns:     func(id string) map[string]any { return map[string]any{"id": id} },
	})
	query := func(context.Context, remit.ListFilter, *string, int) ([]string, error) { return []string{"1"}, nil }
	rows, err := rowType.For(a).ListPage(ctx, permission(c.Permission), remit.Page[string]{Size: 1, Query: query})
	return len(rows) > 0, err
}
