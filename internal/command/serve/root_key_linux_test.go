package serve_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/seed"
)

func TestRootKeyGoesToTerminal(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	user, terminal := clitest.OpenTerminal(t, "")
	shown := make(chan string, 1)
	go func() {
		defer cancel()
		lines := bufio.NewScanner(user)
		for lines.Scan() && !strings.Contains(strings.ToLower(lines.Text()), "root key") {
		}
		shown <- lines.Text()
	}()
	dataDir := t.TempDir()
	args := slices.Concat(serveOnAnyPorts, []string{"--bootstrap-expect", "1", "--data-dir", dataDir})
	if code := clitest.Run(ctx, t, args, strings.NewReader(""), terminal, io.Discard); code != cli.ExitOK {
		t.Fatalf("exit code %d", code)
	}
	if line := <-shown; !strings.HasPrefix(line, "Root key, shown this once: "+seed.KeyPrefix) {
		t.Errorf("the terminal shows %q", line)
	}
	if _, err := os.Stat(filepath.Join(dataDir, "root-key")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the key is in a file too: %v", err)
	}
}
