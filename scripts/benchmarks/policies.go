package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/policyshapes"
	"github.com/remit-io/remit/scripts/framework/script"
)

// measurePolicies reports how the commands for policy files grow with the file, and compares deploy --check with diff.
func measurePolicies(ctx context.Context, s settings) error {
	shapes, err := script.Choose("shape", s.shapes, policyshapes.All, func(shape policyshapes.Shape) string { return shape.Name })
	if err != nil {
		return err
	}
	var offline, growth, limited []*row
	for _, shape := range shapes {
		var sizes []*row
		for _, records := range []int{s.grants / 10, s.grants} {
			run := &policyRun{shape: shape, records: records, dir: filepath.Join(s.dir, fmt.Sprint(shape.Name, records))}
			if records == s.grants && !shape.OnlyTests {
				run.diff, run.check = &row{name: shape.Name + ", diff --prune"}, &row{name: shape.Name + ", deploy --check"}
				limited = append(limited, comparedWithFirst([]*row{run.diff, run.check})...)
			}
			measure := func(ctx context.Context) (metrics, error) { return run.measure(ctx, s) }
			sizes = append(sizes, &row{name: fmt.Sprintf("%s, %d", shape.Name, records), measure: measure})
		}
		if shape.OnlyTests {
			offline = append(offline, comparedWithFirst(sizes)...)
		} else {
			growth = append(growth, comparedWithFirst(sizes)...)
		}
	}
	for _, rows := range [][]*row{offline, growth} {
		if len(rows) == 0 {
			continue
		}
		fmt.Print("CPU time of the CLI and the node, without rate limits.\n\n")
		if err := compare(ctx, 0, max(s.rounds/3, 1), rows); err != nil {
			return err
		}
	}
	if len(limited) > 0 {
		fmt.Printf("%d deployed records, with the default rate limits.\n\n", s.grants)
		printTable(limited)
	}
	return nil
}

// A policyRun runs the commands with one file.
type policyRun struct {
	shape   policyshapes.Shape
	records int
	dir     string
	// diff and check are set if it also compares these two commands. They need a deployed file, so they are not measured on their own.
	diff, check *row

	cluster *cluster
}

// A policyStep is a command, and the name of its metric.
type policyStep struct {
	name string
	args []string
}

func (r *policyRun) measure(ctx context.Context, s settings) (_ metrics, err error) {
	full, empty := filepath.Join(r.dir, "full"), filepath.Join(r.dir, "empty")
	if err := errors.Join(writePolicy(full, r.shape.Text(r.records)), writePolicy(empty, policyshapes.Empty)); err != nil {
		return nil, err
	}
	if r.cluster, err = s.startCluster(ctx, layout{}); err != nil {
		return nil, err
	}
	defer r.cluster.stop()
	file := filepath.Join(full, policyName)
	test := policyStep{"test", []string{"test", "-f", file}}
	if r.shape.OnlyTests {
		return r.timeSteps(ctx, nil, test)
	}
	// It removes what startCluster has created.
	prune := []string{"apply", "--prune", "-f", filepath.Join(empty, policyName)}
	if _, _, err := r.cluster.timeCLI(ctx, prune...); err != nil {
		return nil, err
	}
	diff := policyStep{"diff", []string{"diff", "--prune", "-f", file}}
	check := policyStep{"deploy --check", []string{"deploy", "--check", "--dir", full}}
	measured, err := r.timeSteps(ctx, nil, test, policyStep{"apply", []string{"apply", "-f", file}}, diff, policyStep{"prune all", prune},
		policyStep{"deploy --dry-run", []string{"deploy", "--dry-run", "--dir", full}},
		policyStep{"first deploy", []string{"deploy", "--yes", "--dir", full}}, check)
	if err == nil && r.diff != nil {
		err = r.compareWithLimits(ctx, diff, check)
	}
	if err != nil {
		return nil, err
	}
	return r.timeSteps(ctx, measured, policyStep{"drop all", []string{"deploy", "--yes", "--dir", empty}})
}

// timeSteps adds the CPU time of each.
func (r *policyRun) timeSteps(ctx context.Context, measured metrics, steps ...policyStep) (metrics, error) {
	for _, step := range steps {
		_, cpu, err := r.run(ctx, r.cluster.leader.Key, step)
		if err != nil {
			return nil, err
		}
		measured = append(measured, metric{step.name + ", s", cpu.Seconds()})
	}
	return measured, nil
}

// compareWithLimits gives each command a new key, so that each starts with a minute's allowance.
func (r *policyRun) compareWithLimits(ctx context.Context, diff, check policyStep) error {
	steps := map[*row]policyStep{r.diff: diff, r.check: check}
	for one, step := range steps {
		one.measure = func(ctx context.Context) (metrics, error) {
			key, err := r.cluster.keyWithDefaultLimits(ctx)
			if err != nil {
				return nil, err
			}
			elapsed, cpu, err := r.run(ctx, key, step)
			return metrics{{"elapsed, s", elapsed.Seconds()}, {"CPU, s", cpu.Seconds()}}, err
		}
	}
	return alternate(ctx, 0, 2, []*row{r.diff, r.check})
}

func (r *policyRun) run(ctx context.Context, key string, step policyStep) (elapsed, cpu time.Duration, _ error) {
	n := r.cluster.leader
	cmd := harness.Command(ctx, []string{"REMIT_ADDR=" + n.GRPC, "REMIT_KEY=" + key, "REMIT_TIMEOUT=2m"}, n.Binary, step.args...)
	started, before := time.Now(), r.cluster.cpu()
	var stderr strings.Builder // and not the output, which can be a whole plan
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return 0, 0, fmt.Errorf("%s: %w: %s", step.name, err, stderr.String())
	}
	return time.Since(started), cpuOf(cmd) + r.cluster.cpu() - before, nil
}

func cpuOf(cmd *exec.Cmd) time.Duration {
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// keyWithDefaultLimits creates an editor's key with the limits that a new organisation has.
func (c *cluster) keyWithDefaultLimits(ctx context.Context) (secret string, _ error) {
	id, secret, err := c.leader.CreateKey(ctx, fmt.Sprint("limited-", newNumber()))
	if err != nil {
		return "", err
	}
	if _, err := c.leader.CLI(ctx, "admin", "grant", "key:"+id, "--role", "editor", "--on", "/"); err != nil {
		return "", err
	}
	_, err = c.leader.CLI(ctx, "limits", "--key-id", id, "--checks", "10000", "--bulk", "100", "--management", "1000")
	return secret, err
}

const policyName = "policy.yaml"

func writePolicy(dir, text string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, policyName), []byte(text), 0o600)
}
