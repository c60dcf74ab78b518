// Package caller uses the Go SDK as an application does.
package caller

import (
	"context"

	"github.com/remit-io/remit/clients/remit"
)

// MayRead calls each method that uses the local replica.
func MayRead(ctx context.Context, user string) (bool, error) {
	c, err := remit.New(remit.Config{LocalReplica: true})
	if err != nil {
		return false, err
	}
	defer c.Close()
	if err := c.WaitForReplica(ctx, c.ReplicaStatus().Token); err != nil {
		return false, err
	}
	return c.Check(ctx, remit.Principal(user), "doc.read", "/doc/1")
}
