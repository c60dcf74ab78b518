package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// An sdk has a program that times its clients in interleaved rounds.
type sdk struct {
	language, dir, interpreter, program string
	clients                             []string // the baseline first
	warmUp                              int      // rounds: V8 optimizes a function after thousands of calls
}

var sdks = []sdk{
	{"Python", "clients/remit-python", ".venv/bin/python", "tests/measure.py", []string{"http.client", "Remit", "AsyncRemit", "httpx"}, 2},
	{"TypeScript", "clients/remit-typescript", "node", "build/test/measure.js", []string{"node:http", "Remit", "fetch"}, 80},
}

// measureSDKs compares sequential checks from the SDKs that use REST with bare keep-alive requests in the same process.
func measureSDKs(ctx context.Context, s settings) error {
	n := newSingle(s.remit, filepath.Join(s.dir, "node"), "REMIT_NO_RATE_LIMITS=true")
	defer n.Kill()
	if _, err := n.restart(ctx, withoutSnapshots...); err != nil {
		return err
	}
	if _, err := loadRoles(ctx, n.Client, grantsPerPrincipal); err != nil {
		return err
	}
	rounds, calls := 10*s.rounds, 100
	if s.smoke {
		calls = 1
	}
	micros := func(of []float64) string { return us(time.Duration(median(of) * float64(time.Second))) }
	var rows [][]string
	for _, one := range sdks {
		progress("checking from %s", one.language)
		wall, cpu, err := one.measure(ctx, n, rounds, calls)
		if err != nil {
			return fmt.Errorf("%s: %w", one.dir, err)
		}
		for _, client := range one.clients {
			wanted := ""
			if strings.HasSuffix(client, "Remit") {
				wanted = "1.2 at most"
			}
			relative := ratio(wall[client], wall[one.clients[0]])
			rows = append(rows, []string{one.language + ", `" + client + "`", micros(wall[client]), micros(cpu[client]), relative, wanted})
		}
	}
	fmt.Printf("Sequential checks: medians of %d interleaved rounds of %d calls.\n\n", rounds, calls)
	table([]string{"client", "latency", "client CPU", "latency ÷ the bare request's", "wanted"}, rows)
	return nil
}

// measure builds the SDK, and returns the seconds per call by client and round.
func (k sdk) measure(ctx context.Context, n *node, rounds, calls int) (wall, cpu map[string][]float64, err error) {
	if out, err := exec.CommandContext(ctx, "make", "-C", k.dir, "install").CombinedOutput(); err != nil {
		return nil, nil, fmt.Errorf("make install: %w\n%s", err, out)
	}
	g := grantOf(0)
	cmd := exec.CommandContext(ctx, k.interpreter, k.program, strconv.Itoa(k.warmUp+rounds), strconv.Itoa(calls), g.principal, permission, g.uri)
	cmd.Dir, cmd.Stderr = k.dir, os.Stderr
	cmd.Env = append(os.Environ(), "REMIT_URL=http://"+n.HTTP, "REMIT_KEY="+n.Key, "REMIT_PROJECT="+project)
	out, err := cmd.Output()
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", k.program, err)
	}
	wall, cpu = map[string][]float64{}, map[string][]float64{}
	for line := range bytes.Lines(out) {
		var round struct {
			Name      string
			Wall, CPU float64
		}
		if err := json.Unmarshal(line, &round); err != nil {
			return nil, nil, fmt.Errorf("%s printed %q: %w", k.program, line, err)
		}
		wall[round.Name], cpu[round.Name] = append(wall[round.Name], round.Wall), append(cpu[round.Name], round.CPU)
	}
	for _, client := range k.clients {
		if len(wall[client]) != k.warmUp+rounds {
			return nil, nil, fmt.Errorf("%s printed %d rounds of %s, expected %d", k.program, len(wall[client]), client, k.warmUp+rounds)
		}
		wall[client], cpu[client] = wall[client][k.warmUp:], cpu[client][k.warmUp:]
	}
	return wall, cpu, nil
}
