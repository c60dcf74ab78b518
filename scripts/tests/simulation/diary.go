package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"
)

// A diary tells what happens in a schedule.
type diary struct {
	began time.Time
	out   io.Writer
	// end ends the schedule with what went wrong, if anything did. It does not return.
	end func(problem string)
}

func (d *diary) say(format string, args ...any) {
	fmt.Fprintf(d.out, "%10.6f  %s\n", time.Since(d.began).Seconds(), fmt.Sprintf(format, args...))
}

func (d *diary) fail(format string, args ...any) { d.end(fmt.Sprintf(format, args...)) }

// patience is how long a cluster without faults may take for anything.
const patience = time.Minute

// withPatience runs a step that has to succeed.
func (d *diary) withPatience(otherwise string, step func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := step(ctx); err != nil {
		d.fail("%s: %v", otherwise, err)
	}
}

// nodeLogger takes the log of a node until it is killed.
func (d *diary) nodeLogger(name string, killed context.Context) *slog.Logger {
	return slog.New(slog.NewTextHandler(nodeLog{d, name, killed}, &slog.HandlerOptions{
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey || a.Key == "node" || a.Key == "node_id" {
				return slog.Attr{}
			}
			return a
		},
	}))
}

type nodeLog struct {
	*diary
	name   string
	killed context.Context
}

func (l nodeLog) Write(b []byte) (int, error) {
	switch line := strings.TrimSpace(string(b)); {
	case l.killed.Err() != nil:
	case strings.Contains(line, "bug in remit"): // such as a call that panicked, which its client takes for any error
		l.fail("%s: %s", l.name, line)
	default:
		l.say("    %s: %s", l.name, line)
	}
	return len(b), nil
}
