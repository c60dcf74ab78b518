package dbsync

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/outbox"
)

type relayFlags struct {
	pollInterval, retention time.Duration
	metricsAddr             string
}

func (f *relayFlags) run(cmd *cobra.Command, o *outbox.Outbox) error {
	switch {
	case f.pollInterval < time.Millisecond:
		return cli.Usagef("--poll-interval %s: must be at least 1ms", f.pollInterval)
	case f.retention < time.Minute:
		return cli.Usagef("--retention %s: must be at least 1m, because applications wait for their rows", f.retention)
	}
	ctx, m := cmd.Context(), newMetrics(o.Database)
	if f.metricsAddr != "" {
		stop, err := m.serve(f.metricsAddr)
		if err != nil {
			return cli.Usagef("--metrics-addr: %v", err)
		}
		defer stop()
	}
	logger := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
	if cmd.Flag("output").Value.String() == string(cli.AsJSON) {
		logger = slog.New(slog.NewJSONHandler(cmd.ErrOrStderr(), nil))
	}
	o.OnDelivered = func(rows int) { m.delivered.Add(float64(rows)) }
	o.OnRejected = func(r outbox.Rejected) {
		logger.Error("a row was rejected, and blocks its ordering key: run remit sync retry or remit sync skip",
			"row", r.ID, "ordering_key", r.OrderingKey, "reason", r.Reason, "error", r.Error)
	}
	o.OnWarning = func(w outbox.Warning) {
		m.warnings.Inc()
		logger.Warn("a row has a warning", "row", w.ID, "ordering_key", w.OrderingKey, "warning", w.Warning)
	}
	h := &health{logger: logger, metrics: m}
	for err := findProject(ctx, o); err != nil; err = findProject(ctx, o) {
		if outbox.IsMisconfigured(err) {
			return err
		}
		if h.report(err); cli.Sleep(ctx, time.Second) != nil {
			break
		}
	}
	h.logger = logger.With("project", o.Project)
	host, _ := os.Hostname()
	return (&outbox.Relay{
		Outbox: o, Name: fmt.Sprintf("%s/%d", strings.Trim(strconv.QuoteToASCII(host), `"`), os.Getpid()),
		PollInterval: f.pollInterval, Retention: f.retention, OnResult: h.report, OnLayout: h.inspect,
	}).Run(ctx)
}

// health logs when the relay starts or stops working, and repeats an error at intervals.
type health struct {
	logger  *slog.Logger
	metrics *metrics
	isUp    bool
	warned  time.Time
	notices []string
}

// inspect logs each risk of the tables once.
func (h *health) inspect(layout *outbox.Layout) {
	notices := noticesOf(layout)
	for _, notice := range notices {
		if !slices.Contains(h.notices, notice) {
			h.logger.Warn(notice)
		}
	}
	h.notices = notices
}

func noticesOf(layout *outbox.Layout) []string {
	return slices.DeleteFunc([]string{layout.Exposure(), layout.Risk()}, func(notice string) bool { return notice == "" })
}

func (h *health) report(err error) {
	const repeatAfter = 10 * time.Second
	switch {
	case err == nil && !h.isUp:
		h.metrics.up.Set(1)
		h.logger.Info("the relay is running")
	case err != nil && (h.isUp || time.Since(h.warned) >= repeatAfter):
		h.metrics.up.Set(0)
		h.logger.Warn("cannot deliver rows; retrying", "error", plain(err))
		h.warned = time.Now()
	}
	h.isUp = err == nil
}
