package main

import (
	"context"
	"fmt"
	"time"
)

// permio is the directory of the programs that use the SDK of perms.io.
const permio = "permio"

// callWithPermio runs the README of the perms.io SDK against one node with TLS.
func callWithPermio(ctx context.Context, p *program, dir string) error {
	started := time.Now()
	n, stop, err := startTLS(ctx, dir)
	if err != nil {
		return err
	}
	defer stop()
	env := append(n.with(rootKey), pathWithRemit(),
		"PERMIO_BASE_URL=https://"+n.grpc, "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH="+n.settings.CA, "no_grpc_proxy=127.0.0.1")
	for _, heading := range []string{"First check", "Every method"} {
		s := p.section(heading)
		if s.output == "" {
			return fmt.Errorf("%s/README.md has no commands with their output under %q", p.folder, heading)
		}
		if err := p.check(ctx, s, env, nil); err != nil {
			return err
		}
	}
	fmt.Printf("clients: %s passes with every public method, in %.0f s\n%s", p.name, time.Since(started).Seconds(), p.section("Every method").output)
	return nil
}
