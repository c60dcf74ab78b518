package databases

import (
	"cmp"
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// An operator is what somebody who follows a runbook knows.
type operator struct {
	// words replace those in the pages' commands.
	words map[string]string
	// sourcesEnd is the time from which a command has said that removals are unknown.
	sourcesEnd time.Time
	// leavesOut has the actions that the operator forgets.
	leavesOut []action
	// expectsFailures is set once an essential one was due. The operator carries on regardless.
	expectsFailures bool
}

// patienceAfterOmission is how long the operator waits for what may never happen.
const patienceAfterOmission = 3 * time.Second

var (
	printedUndo       = regexp.MustCompile(`to release it: remit undo (\d+)`)
	printedSourcesEnd = regexp.MustCompile(`the sources end at (\S+),`)
	printedOwnerKey   = regexp.MustCompile(`Its secret is shown only once: (\S+)`)
	printedClusterKey = regexp.MustCompile(`(?m)^remit_\S+$`)
)

// follow takes the steps of a runbook, looks for leaks after each action, and returns the output of the commands.
func (d *drill) follow(steps []runbookStep) (output string) {
	for _, a := range slices.Concat(steps...) {
		if slices.Contains(d.operator.leavesOut, a) {
			d.operator.expectsFailures = d.operator.expectsFailures || a.isEssential()
			continue
		}
		switch {
		case a == stopSurvivor:
			must(d.t, d.node.Stop())
		case a == repeatByHand:
			d.repeatByHand()
		case a == restoreRows:
			d.insertTenantRows()
		case a.runs("serve"):
			d.serve()
		case a.runs("join"):
			d.join(a, d.members().Without(d.node)...)
		default:
			out, _ := d.enter(a)
			d.t.Logf("$ %s\n%.3000s", a, out)
			d.read(a, out)
			output += out
		}
		d.findLeaks("after " + string(a))
	}
	return output
}

// enter runs a command of a page with the drill's values, and confirms it.
func (d *drill) enter(a action) (output string, succeeded bool) {
	words := strings.Fields(string(a))[1:]
	for i, word := range words {
		words[i] = cmp.Or(d.operator.words[word], word)
	}
	line := strings.Join(words, " ")
	if a.asksForConfirmation() {
		line += " --yes"
	}
	if !d.operator.expectsFailures {
		return d.prints("", line), true
	}
	// Only waiting is cut short. Any other command might still give access back, so it runs to its end.
	patience := patienceAfterOmission.String()
	line = strings.Replace(line, "--wait 10m", "--wait "+patience, 1)
	ctx, cancel := context.WithTimeout(d.t.Context(), harness.Timeout)
	defer cancel()
	out, err := d.command(ctx, line, "REMIT_TIMEOUT="+patience).CombinedOutput()
	return string(out), err == nil
}

// read takes from a command's output what the operator would.
func (d *drill) read(a action, out string) {
	if match := printedUndo.FindStringSubmatch(out); match != nil {
		d.operator.words["48300"] = match[1]
	}
	if match := printedSourcesEnd.FindStringSubmatch(out); match != nil {
		must(d.t, d.operator.sourcesEnd.UnmarshalText([]byte(match[1])))
	}
	if match := printedOwnerKey.FindStringSubmatch(out); match != nil {
		d.foreign.ownerKey = match[1]
	}
	if a.runs("recover snapshot") {
		key := printedClusterKey.FindString(out)
		if key == "" {
			d.t.Fatalf("%s has printed no key", a)
		}
		d.env = append(d.env, "REMIT_KEY="+key)
		d.node.Key = key
	}
}

// isAfterSources reports whether the runbook leaves a removal to the operator.
func (d *drill) isAfterSources(r *drillRemoval) bool {
	end := d.operator.sourcesEnd
	return r.mayBeLost && !end.IsZero() && r.acknowledged.After(end)
}

func (d *drill) repeatByHand() {
	for _, r := range d.removals {
		if d.isAfterSources(r) {
			d.prints("", r.command, r.project.env()...)
		}
	}
}

// serve starts the first node, unless it is running.
func (d *drill) serve() {
	if !d.node.Running() {
		must(d.t, d.node.Start(d.t.Context()))
	}
	d.awaitReady(d.node)
}

func (d *drill) awaitReady(n *harness.Node) {
	if !d.operator.expectsFailures {
		must(d.t, n.AwaitReady(d.t.Context()))
		return
	}
	ctx, cancel := context.WithTimeout(d.t.Context(), patienceAfterOmission)
	defer cancel()
	if n.AwaitReady(ctx) != nil {
		d.t.Logf("%s is not ready", n.Name)
	}
}

// join starts nodes with empty data directories, and adds them with a command.
func (d *drill) join(command action, nodes ...*harness.Node) {
	for _, n := range nodes {
		n.Kill()
		must(d.t, os.RemoveAll(n.Data))
		must(d.t, n.Start(d.t.Context()))
		hasJoined := true // a disposable replica joins by itself
		if n != d.disposable {
			d.operator.words["node2:7601"] = n.GRPC
			_, hasJoined = d.enter(command)
		}
		if hasJoined {
			d.awaitReady(n)
		}
	}
}
