package auditlog

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
)

func openDecisions(t *testing.T, cfg DecisionConfig, target string) *DecisionLog {
	t.Helper()
	var err error
	if cfg.Target, err = ParseTarget(target); err != nil {
		t.Fatal(err)
	}
	var said clustertest.Log
	cfg.Logger = said.Logger()
	l := OpenDecisions(cfg)
	t.Cleanup(l.Close)
	return l
}

func decisionOf(principal string) *Decision {
	return &Decision{Time: "t", Decision: "allowed", Principal: principal}
}

func lineOfDecision(principal string) string { return string(encode(decisionOf(principal))) }

// TestDecisionsInFile: lines follow each other, also after a part of one, and after the file was moved away.
func TestDecisionsInFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "decisions.jsonl")
	if err := os.WriteFile(path, []byte(`{"time":"torn`), 0o600); err != nil {
		t.Fatal(err)
	}
	l := openDecisions(t, DecisionConfig{}, path)
	l.Write(decisionOf("anna"))
	l.Write(decisionOf("ben"))
	awaitFile(t, path, `{"time":"torn`+"\n"+lineOfDecision("anna")+lineOfDecision("ben"))
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(clustertest.Patience); ; time.Sleep(10 * time.Millisecond) {
		l.Write(decisionOf("carl"))
		if text, err := os.ReadFile(path); err == nil && strings.HasPrefix(string(text), lineOfDecision("carl")) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the log does not go on in a new file")
		}
	}
	l.Close()
	if l.bytes.Load() != 0 || l.Dropped() != 0 {
		t.Errorf("%d bytes are left, %d decisions were dropped", l.bytes.Load(), l.Dropped())
	}
}

// TestDecisionsAreDropped: nobody waits for a target that takes nothing. What it missed is counted, and then told.
func TestDecisionsAreDropped(t *testing.T) {
	path := filepath.Join(t.TempDir(), "socket")
	l := openDecisions(t, DecisionConfig{}, "unix:"+path) // nobody listens yet
	const all = 3 * maxQueuedDecisions
	for range all {
		l.Write(decisionOf("anna"))
	}
	large := l.Dropped()
	if large < maxQueuedDecisions {
		t.Errorf("only %d were dropped", large)
	}
	if l.Write(decisionOf(strings.Repeat("large", maxQueuedBytes/5))); l.Dropped() != large+1 {
		t.Error("a decision that is larger than the queue was taken")
	}
	listener, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	written, dropped := 0, 0
	for lines := json.NewDecoder(conn); written+dropped < all+1; {
		var line struct {
			Principal string
			Dropped   int
		}
		if err := lines.Decode(&line); err != nil {
			t.Fatal(err)
		}
		if dropped += line.Dropped; line.Dropped == 0 {
			written++
		}
	}
	if uint64(dropped) != l.Dropped() {
		t.Errorf("%d are told as dropped, and %d were", dropped, l.Dropped())
	}
}

func TestDecisionsThatAreWanted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "d")
	for _, c := range []struct {
		cfg             DecisionConfig
		allowed, denied string
	}{
		{DecisionConfig{}, "read write", "read write"},
		{DecisionConfig{DeniedOnly: true}, "", "read write"},
		{DecisionConfig{Permissions: []string{"read", "x"}}, "read", "read"},
	} {
		l := openDecisions(t, c.cfg, path)
		for _, permission := range []string{"read", "write"} {
			if l.Wants(true, []string{"a", permission}) != strings.Contains(c.allowed, permission) || l.Wants(false, []string{permission}) != strings.Contains(c.denied, permission) {
				t.Errorf("%+v is wrong about %s", c.cfg, permission)
			}
		}
	}
	sampled, taken := openDecisions(t, DecisionConfig{OneIn: 10}, path), 0
	for range 100_000 {
		if sampled.Wants(true, nil) {
			taken++
		}
	}
	if taken < 9_000 || taken > 11_000 {
		t.Errorf("one in 10 comes to %d of 100,000", taken)
	}
}

// TestLargeDecisions: a check of many resources and permissions is a short line.
func TestLargeDecisions(t *testing.T) {
	small := &Decision{Permissions: []string{"read"}, Resources: []string{"/a"}, Missing: []Missing{{"/a", []string{"read"}}}}
	if small.Fit(); small.Cut || len(small.Missing) != 1 || len(small.Missing[0].Permissions) != 1 {
		t.Errorf("a small decision is cut to %+v", small)
	}
	var d Decision
	for i := range 100 {
		d.Permissions = append(d.Permissions, strings.Repeat("\x01", 20)+strconv.Itoa(i))
	}
	for range 100 {
		d.Resources = append(d.Resources, "/a")
		d.Missing = append(d.Missing, Missing{"/a", d.Permissions})
	}
	d.Fit()
	if line := encode(&d); !d.Cut || len(line) > 7*maxTexts || len(d.Resources) != 100 || len(d.Missing) == 0 {
		t.Errorf("the line has %d bytes, with %d resources and %d missing", len(line), len(d.Resources), len(d.Missing))
	}
}

func TestManyParents(t *testing.T) {
	d := Decision{Resources: []string{"/a"}, Parents: make([]Link, 20_000)}
	d.Fit()
	if line := encode(&d); !d.Cut || len(line) > 2*maxTexts || len(d.Resources) != 1 || len(d.Parents) == 0 {
		t.Errorf("the line has %d bytes and %d parents", len(line), len(d.Parents))
	}
	if rest := d.between(3, d.items(), part{}).(Decision); len(rest.Parents) != len(d.Parents)-2 {
		t.Errorf("the last part has %d of %d parents", len(rest.Parents), len(d.Parents))
	}
}
