package dbsync

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/cli/profiling"
	"github.com/remit-io/remit/internal/relay"
)

type relayFlags struct {
	*endpoints
	pollInterval, repairInterval time.Duration
	maxDeletions                 uint
	metricsAddr, pprofAddr       string
}

func (f *relayFlags) run(cmd *cobra.Command, t *target) error {
	switch {
	case f.pollInterval < time.Millisecond:
		return cli.Usagef("--poll-interval %s: must be at least 1ms", f.pollInterval)
	case f.repairInterval < time.Second:
		return cli.Usagef("--repair-interval %s: must be at least 1s", f.repairInterval)
	}
	if err := profiling.Validate(f.pprofAddr, map[string]string{"metrics-addr": f.metricsAddr}); err != nil {
		return err
	}
	ctx, m := cmd.Context(), newMetrics(t.tables)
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
	stopProfiling, err := profiling.Serve(f.pprofAddr, logger)
	if err != nil {
		return err
	}
	defer stopProfiling()
	h := &health{logger: logger, metrics: m}
	for {
		err := f.rejectOutboxRelay(ctx, t.pool)
		if err == nil {
			err = findProject(ctx, t.project)
		}
		if err == nil {
			err = f.requireMapping(ctx, t.pool)
		}
		if err == nil {
			break
		}
		if errors.Is(err, errSelectsOutbox) || errors.Is(err, errNotInstalled) || relay.IsMisconfigured(err) {
			return err
		}
		h.report(err)
		if cli.Sleep(ctx, time.Second) != nil {
			return nil
		}
	}
	h.logger = logger.With("project", t.project.Name)
	for _, warning := range f.installedSchemaWarnings(ctx, t.pool) {
		h.logger.Warn(warning)
	}
	return f.follow(ctx, t, h)
}

func (f *relayFlags) follow(ctx context.Context, t *target, h *health) error {
	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() { watchOutboxes(ctx, t.pool, h.logger, h.metrics.outboxes) })

	host, _ := os.Hostname()
	host = strings.Trim(strconv.QuoteToASCII(host), `"`)
	return relay.New(relay.Config{
		Database:       t.tables,
		Project:        t.project,
		Name:           fmt.Sprintf("%s/%d/%s", host, os.Getpid(), rand.Text()[:4]), // containers can share a host name and a process ID
		PollInterval:   f.pollInterval,
		RepairInterval: f.repairInterval,
		MaxDeletions:   int64(min(f.maxDeletions, math.MaxInt32)),
		Logger:         h.logger,
		OnResult:       h.report,
		OnDelivered:    func(n int) { h.metrics.records.Add(float64(n)) },
		OnDrift:        func(n int) { h.metrics.drift.Add(float64(n)) },
	}).Run(ctx)
}

// health logs when the relay starts or stops working, and repeats an error at intervals.
type health struct {
	logger  *slog.Logger
	metrics *metrics
	mu      sync.Mutex
	isUp    bool
	warned  time.Time
}

func (h *health) report(err error) {
	const repeatAfter = 10 * time.Second
	h.mu.Lock()
	defer h.mu.Unlock()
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
