package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/remit-io/remit/cluster/limit"
)

// newRaftLogger gives Raft a logger that writes to log: warnings and errors as
// they are, everything else at debug level or below.
func newRaftLogger(log *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Level: hclog.Off})
	l.RegisterSink(slogSink{log, &limit.Rate{}})
	return l
}

// slogSink takes hclog's records.
type slogSink struct {
	log   *slog.Logger
	quiet *limit.Rate // about what Raft says again and again
}

func (s slogSink) Accept(name string, level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	switch {
	case level >= hclog.Error && harmless(msg, args):
	case level >= hclog.Error && !slices.Contains(peerErrors, msg):
		to = slog.LevelError
	case level >= hclog.Warn && !expected(msg, args):
		to = slog.LevelWarn
	case level <= hclog.Debug:
		to = slog.LevelDebug - 4
	}
	ctx := context.Background()
	if !s.log.Enabled(ctx, to) {
		return
	}
	attrs := []any{"component", name}
	for i, arg := range args {
		if i%2 == 1 {
			arg = plain(arg)
		}
		attrs = append(attrs, arg)
	}
	if to < slog.LevelWarn {
		s.log.Log(ctx, to, msg, attrs...)
		return
	}
	s.quiet.Log(s.log, to, msg+" "+subject(args), msg, attrs...)
}

// subject is the node that a line of Raft is about; empty if it names none.
func subject(args []any) string {
	for i := 0; i+1 < len(args); i += 2 {
		switch args[i] {
		case "peer", "server-id", "from", "candidate", "target", "last-leader-id":
			return fmt.Sprint(plain(args[i+1]))
		}
	}
	return ""
}

// peerErrors are the errors of Raft that another node causes, for example by restarting.
var peerErrors = []string{"failed to heartbeat to", "failed to appendEntries to", "failed to pipeline appendEntries", "failed to make requestVote RPC"}

// harmless reports an error that nobody has to look at: it comes of the node's own end, or of a new
// leader, which each handover of leadership makes.
func harmless(msg string, args []any) bool {
	if msg == "peer has newer term, stopping replication" {
		return true
	}
	for _, arg := range args {
		if err, ok := arg.(error); ok && (errors.Is(err, net.ErrClosed) || errors.Is(err, context.Canceled)) {
			return true
		}
	}
	return false
}

// expected reports the warnings that nobody has to look at. Two belong to every start: a node that has
// no cluster yet, and the first election of one that never knew a leader. The third is of a follower that
// was away, and is back: it gets the snapshot again. The others are of a damaged snapshot that is not the newest:
// the node itself says so when it removes it.
func expected(msg string, args []any) bool {
	switch msg {
	case "no known peers, aborting election", "installSnapshot rejected to", "failed to read metadata", "snapshot version not supported":
		return true
	case "heartbeat timeout reached, starting election":
		for i := 0; i+1 < len(args); i += 2 {
			if args[i] == "last-leader-id" {
				return fmt.Sprint(args[i+1]) == ""
			}
		}
	}
	return false
}

// plain turns a value into one that every slog handler prints the same; Raft
// passes formats, servers and itself.
func plain(v any) any {
	switch v := v.(type) {
	case string, bool, int, int64, uint64, time.Duration, error:
		return v
	case hclog.Format:
		if len(v) > 0 {
			return fmt.Sprintf(fmt.Sprint(v[0]), v[1:]...)
		}
	}
	return fmt.Sprint(v)
}
