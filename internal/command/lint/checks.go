package lint

import (
	"context"

	"github.com/remit-io/remit/internal/client/api"
)

// A check finds one kind of stored data in a project. It sets the subject, problem and fix of its findings.
type check struct {
	name    string
	summary string // one line of the help
	// find must name the project in its requests, because that of the connection can be empty.
	find func(ctx context.Context, c *api.Connection, project string) ([]finding, error)
}

// checks run in this order. Each has a file of its own, and a row in docs/operations/upgrade.md.
var checks = []check{
	{"conditions", "conditions that compare with literal text, but look like a pattern or an expression", findConditions},
	{"tenant-keys", "tenants' keys of an earlier release, which are not confined", findUnconfinedKeys},
	{"providers", "identity providers that admit every account of a public issuer, such as Google", findProviders},
	{"types", "resource types that are not enforced", findUnenforcedTypes},
	{"links", "links whose limits a plain link or a resource type bypasses", findBypassedLinks},
}
