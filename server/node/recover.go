package node

import (
	"log/slog"
	"time"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/seed"
)

// RecoverConfig says how to recover a cluster from one node.
type RecoverConfig struct {
	// DataDir must not be in use.
	DataDir string
	Logger  *slog.Logger
	// Halt ends the process if the state cannot be read. It must not return.
	Halt func(error)
	// NoHold lets the cluster serve checks before the lost revocations have been repeated.
	NoHold bool
}

// Recover makes the node of a data directory the only member of its cluster, and returns its state, which is in a new epoch.
func Recover(cfg RecoverConfig) (*fsm.State, error) {
	r := recovering{stateMachine: stateMachine{fsm.NewStore(cfg.Halt)}, epoch: seed.NewID(), time: time.Now(), hold: !cfg.NoHold}
	err := cluster.Recover(cluster.RecoverConfig{
		DataDir: cfg.DataDir, FSM: r, Logger: cfg.Logger, OnRecovered: func() { noteRecovery(cfg.DataDir, cfg.Logger) },
	})
	if err != nil {
		return nil, err
	}
	return r.recovered()
}
