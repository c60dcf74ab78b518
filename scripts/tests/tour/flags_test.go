package main

import (
	"errors"
	"strings"
	"testing"
)

func TestCompareFlags(t *testing.T) {
	have := map[string]string{"http-addr": "127.0.0.1:7600", "dev": "", "replica": ""}
	wrong, named := compareFlags("| `--http-addr` | `127.0.0.1:7601` | REST |\n| `--dev` | | one node |\n| `--nope` | | |\n", have)
	if got := errors.Join(wrong...); len(wrong) != 2 || !strings.Contains(got.Error(), `--http-addr the default "127.0.0.1:7601"; it is "127.0.0.1:7600"`) ||
		!strings.Contains(got.Error(), "names --nope") {
		t.Errorf("got %v", got)
	}
	if !named["dev"] || named["replica"] {
		t.Errorf("named: %v", named)
	}
}

func TestFlagPatterns(t *testing.T) {
	for line, want := range map[string]string{
		"| `--http-addr` | `127.0.0.1:7600` | REST |": "http-addr 127.0.0.1:7600",
		"| `--dev` | | a node |":                      "dev ",
	} {
		match := flagRow.FindStringSubmatch(line)
		if match == nil || match[1]+" "+strings.Trim(match[2], " `") != want {
			t.Errorf("%s: got %q", line, match)
		}
	}
	for line, want := range map[string]string{
		`      --dev                 one node (env REMIT_DEV)`:                                        "dev ",
		`      --http-addr address   address to (env REMIT_HTTP_ADDR) (default "127.0.0.1:7600")`:     "http-addr 127.0.0.1:7600",
		`      --snapshot-threshold number   number of (env REMIT_SNAPSHOT_THRESHOLD) (default 8192)`: "snapshot-threshold 8192",
		`  -h, --help                help for serve`:                                                  "help ",
	} {
		match := flagHelp.FindStringSubmatch(line)
		if match == nil || match[1]+" "+match[2] != want {
			t.Errorf("%s: got %q", line, match)
		}
	}
}
