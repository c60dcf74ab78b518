package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const (
	// freshnessQuery is that of docs/reference/mapping.md.
	freshnessQuery = `SELECT token, coalesce(horizon::jsonb ->> 'mapping', '.')
		FROM remit_sync.freshness($1, $2) WHERE revoking IS FALSE AND token IS NOT NULL`
	listByHandQuery = "SELECT coalesce(json_agg(id ORDER BY id), '[]')::text FROM pages WHERE workspace_id = $1"
)

type scanner interface{ Scan(...any) error }

// byHand is the benchmark's baseline: one freshness query, and one call through a generated stub, without timeouts or retries.
type byHand struct {
	queryRow     func(ctx context.Context, query string, args ...any) scanner
	conn         *grpc.ClientConn
	key, project string
}

func newByHand(queryRow func(context.Context, string, ...any) scanner) (byHand, error) {
	conn, err := grpc.NewClient(os.Getenv("REMIT_ADDR"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	return byHand{queryRow: queryRow, conn: conn, key: "Bearer " + os.Getenv("REMIT_KEY"), project: os.Getenv("REMIT_PROJECT")}, err
}

// fresh returns the context and the token for a call.
func (h byHand) fresh(ctx context.Context, tenant, principal string) (_ context.Context, token string, _ error) {
	var mapping string
	err := h.queryRow(ctx, freshnessQuery, tenant, principal).Scan(&token, &mapping)
	return metadata.AppendToOutgoingContext(ctx, "authorization", h.key, "remit-fresh-mapping", mapping), token, err
}

func (h byHand) require(ctx context.Context, user string, p page) error {
	tenant, principal := fmt.Sprintf("/ws/%d", p.workspaceID), "user:"+user
	ctx, token, err := h.fresh(ctx, tenant, principal)
	if err != nil {
		return err
	}
	answer, err := permissionsv1.NewPermissionsServiceClient(h.conn).Check(ctx, &permissionsv1.CheckPermissionRequest{
		ProjectName: h.project, PrincipalId: principal, Token: token,
		Permissions: []string{"page.read"}, ResourceUris: []string{fmt.Sprintf("%s/page/%d", tenant, p.id)},
	})
	if err == nil && !answer.Passed {
		return errors.New("access denied")
	}
	return err
}

// list knows only the filter of a member of the workspace.
func (h byHand) list(ctx context.Context, user, workspace string) (ids string, _ error) {
	tenant, principal := "/ws/"+workspace, "user:"+user
	call, token, err := h.fresh(ctx, tenant, principal)
	if err != nil {
		return "", err
	}
	answer, err := accessv1.NewAccessServiceClient(h.conn).GetListFilter(call, &accessv1.GetListFilterRequest{
		ProjectName: h.project, PrincipalId: principal, Token: token,
		Permission: "page.read", ResourceTemplate: "/ws/{workspace_id:int}/page/{id:int}", Below: tenant,
	})
	if err != nil {
		return "", err
	}
	for _, node := range append(answer.Filter.Operands, answer.Filter) {
		if len(node.Values) == 1 && node.Columns[0].Name == "workspace_id" {
			err = h.queryRow(ctx, listByHandQuery, node.Values[0]).Scan(&ids)
			return ids, err
		}
	}
	return "", errors.New("unexpected filter")
}
