package main

import (
	"context"
	"fmt"

	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

// populate gives the tenant very many principals that have a permission or role each, in a snapshot that the node restores.
func (t *tenant) populate(ctx context.Context, principals int, name string) error {
	path := t.node.Data + ".snapshot"
	if _, err := t.node.CLI(ctx, "snapshot", "save", path); err != nil {
		return err
	}
	err := fixture.Populate(path, t.id, project, name, func(yield func(string, string) bool) {
		for i := range principals {
			if !yield(fmt.Sprintf("usr_%07d", i), "/project/1") {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	_, err = t.node.CLI(ctx, "snapshot", "restore", path, "--yes", "--hold=false")
	return err
}
