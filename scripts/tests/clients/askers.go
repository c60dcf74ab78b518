package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// hanging is the heading under which a README shows the program that asks again and again.
const hanging = "Failover"

// patience is how long a program may take for some answers on a busy machine. One without deadlines would
// wait for ever.
const patience = time.Minute

// An asker is a running program that asks again and again, and prints a line for each answer.
type asker struct {
	name string
	*harness.Process
}

// ask starts the program. It ends with the context.
func (p *program) ask(ctx context.Context, env []string) (*asker, error) {
	s := p.section(hanging)
	if s.commands == "" {
		return nil, fmt.Errorf("%s/README.md has no commands under %q", p.folder, hanging)
	}
	process, err := harness.Start(p.command(ctx, s, env))
	return &asker{p.name, process}, err
}

// until waits for answers. It gets how many said allowed, and the newest one that did not.
func (a *asker) until(ctx context.Context, what string, enough func(allowed int, failure string) (bool, error)) error {
	return harness.Until(ctx, patience, 20*time.Millisecond, a.name+" has not got "+what, func() (bool, error) {
		if !a.Running() {
			return false, fmt.Errorf("%s exited: %s", a.name, a.Stderr.String())
		}
		allowed, failure := 0, ""
		for line := range strings.Lines(a.Stdout.String()) {
			if strings.HasSuffix(line, " allowed\n") {
				allowed++
			} else if text, whole := strings.CutSuffix(line, "\n"); whole {
				failure = text
			}
		}
		return enough(allowed, failure)
	})
}

type askers []*asker

func (as askers) wait() {
	for _, a := range as {
		<-a.Exited
	}
}

// each does something for all askers at the same time.
func (as askers) each(ctx context.Context, run func(ctx context.Context, a *asker) error) error {
	return harness.Each(ctx, len(as), len(as), func(ctx context.Context, i int) error { return run(ctx, as[i]) })
}

// areAllowed waits for so many more answers, which all have to say allowed.
func (as askers) areAllowed(ctx context.Context, count int) error {
	return as.each(ctx, func(ctx context.Context, a *asker) error {
		last := -1
		return a.until(ctx, fmt.Sprint(count, " more answers"), func(allowed int, failure string) (bool, error) {
			if failure != "" {
				return false, fmt.Errorf("%s lost a call: %s", a.name, failure)
			}
			if last < 0 {
				last = allowed + count
			}
			return allowed >= last, nil
		})
	})
}

// timedOut is what errors say of a node that does not answer. grpc-js also sends keepalive pings on a busy connection, so one of those can
// time out before the call does, which it reports as a dropped connection.
var timedOut = regexp.MustCompile(`(?i)deadline|timed out|UNAVAILABLE: Connection dropped`)

// fail waits until a call of each has failed. Its error has to say why.
func (as askers) fail(ctx context.Context) error {
	return as.each(ctx, func(ctx context.Context, a *asker) error {
		return a.until(ctx, "an error", func(_ int, failure string) (bool, error) {
			if failure != "" && !timedOut.MatchString(failure) {
				return false, fmt.Errorf("%s did not report a timeout: %s", a.name, failure)
			}
			return failure != "", nil
		})
	})
}

// recover waits until calls work again.
func (as askers) recover(ctx context.Context) error {
	return as.each(ctx, func(ctx context.Context, a *asker) error {
		last := -1
		return a.until(ctx, "an answer", func(allowed int, _ string) (bool, error) {
			if last < 0 {
				last = allowed
			}
			return allowed > last, nil
		})
	})
}
