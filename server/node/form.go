package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/cluster/limit"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/internal/wait"
	"github.com/remit-io/remit/server/seed"
)

const (
	pollInterval = 10 * time.Millisecond
	// retryInterval is the wait after a first command that failed.
	retryInterval = 200 * time.Millisecond
	// initialiseTimeout is how long a node that has to end still tries to write the first command
	// of its cluster.
	initialiseTimeout = 5 * time.Second
	// repeatSteps is how often the log repeats a step of a node that joins by itself.
	repeatSteps = 10 * time.Minute
)

// A bootstrap is the part of this process in the start of a cluster.
type bootstrap struct {
	command  []byte // the first command of the cluster, once this process has made it
	drawn    string // the random root key in it
	rootKey  string // the same, once it is valid
	waitsFor string // why the first command is not written yet
}

// RootKey is the random root key of a cluster that this process started; empty if there is none.
// It is known once Form returns.
func (n *Node) RootKey() string { return n.bootstrap.rootKey }

// StartedCluster reports whether this process made the first command of its cluster. It is known
// once Form returns.
func (n *Node) StartedCluster() bool { return n.bootstrap.command != nil }

// Formed reports whether Form has returned without an error.
func (n *Node) Formed() bool { return n.formed.Load() }

// Form waits until the node belongs to a cluster and answers. With Config.Expect it starts a
// cluster first, if the node has none; otherwise it waits until the node joins one.
//
// An earlier process may have been killed before it wrote the first command of the cluster. Then
// this one writes it.
func (n *Node) Form(ctx context.Context) error {
	formation := cluster.Formation{Expect: n.cfg.Expect, Joins: n.cfg.JoinKey != "" || n.cfg.Disposable, RootKeyProof: n.cfg.rootKeyProof()}
	hadState := n.cluster.HasState()
	if !hadState {
		if _, err := n.cluster.Form(ctx, formation); err != nil {
			return fmt.Errorf("bootstrap the cluster: %w", err)
		}
	}
	if n.cfg.OnMember != nil {
		n.cfg.OnMember()
	}
	for told := ctx; n.store.State().Cluster == (fsm.ID{}); {
		if err := n.initialiseAsLeader(ctx); err != nil {
			return fmt.Errorf("bootstrap the cluster: %w", err)
		}
		if n.bootstrap.command != nil && ctx == told {
			// From now on the log may have a root key, which somebody has to see. So a node that has
			// to end goes on for a while.
			var stop context.CancelFunc
			ctx, stop = outlive(told, initialiseTimeout)
			defer stop()
		}
		if !wait.Sleep(ctx, pollInterval) {
			return fmt.Errorf("wait until the cluster is initialised: %w", ctx.Err())
		}
	}
	if n.bootstrap.drawn != "" && n.HasKey(n.bootstrap.drawn) {
		n.bootstrap.rootKey = n.bootstrap.drawn
	}
	if n.StartedCluster() {
		if err := n.server.Load().SetFirstRateLimits(ctx); err != nil {
			n.logger.Debug("the initial rate limits are not set yet; the leader will set them", "reason", err)
		}
	}
	if n.StartedCluster() && n.cfg.Expect > 1 {
		n.noteFounders(ctx)
	}
	for n.server.Load().Ready() != nil {
		if !wait.Sleep(ctx, pollInterval) {
			return fmt.Errorf("wait until the node is ready: %w", ctx.Err())
		}
	}
	if hadState && n.cfg.RootKey != "" && !n.HasKey(n.cfg.RootKey) {
		n.logger.Warn("ignoring the root key, which is only used for bootstrap and is not a key of this cluster: remove the setting")
	}
	n.formed.Store(true)
	return nil
}

// joinByItself makes a new node join the cluster at its seeds, and goes on until the node is what it is to be.
func (n *Node) joinByItself(ctx context.Context) {
	said := limit.Rate{Every: repeatSteps}
	tell := func(step string) {
		said.Log(n.logger, slog.LevelInfo, step, "joining a cluster automatically", "step", step)
	}
	if n.cfg.Disposable {
		n.cluster.StayJoined(ctx, tell)
		if err := n.cluster.Superseded(); err != nil {
			n.servers.failed <- err
		}
	} else if err := n.cluster.JoinSeeds(ctx, server.AskWithKey(n.cfg.JoinKey, tell), tell); err != nil && ctx.Err() == nil {
		n.logger.Error("the node has stopped trying to join a cluster", "error", err)
	}
}

// outlive returns a context that ends a while after its parent.
func outlive(parent context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		wait.Sleep(ctx, by)
		cancel()
	})
	return ctx, func() { stop(); cancel() }
}

// rootKeyProof shows other nodes whether they were given the same root key.
func (c *Config) rootKeyProof() []byte {
	var proof [sha256.Size]byte
	switch {
	case c.RootKey != "":
		proof = sha256.Sum256([]byte("remit bootstrap\x00" + c.RootKey))
	case c.hasRootKeyHash():
		proof = sha256.Sum256(append([]byte("remit bootstrap hash\x00"), c.RootKeyHash[:]...))
	default:
		return nil
	}
	return proof[:]
}

func (c *Config) hasRootKeyHash() bool { return c.RootKeyHash != [sha256.Size]byte{} }

// initialiseAsLeader writes the first command if the node leads. The coordinator has to do it,
// because nobody else knows a random root key. Another leader hands over to it.
func (n *Node) initialiseAsLeader(ctx context.Context) error {
	if _, self, err := n.cluster.Leader(ctx); err != nil || !self || n.store.State().Cluster != (fsm.ID{}) {
		return nil // another node does it, or it is done
	}
	coordinator, err := n.cluster.Coordinator()
	if err != nil {
		return err
	}
	if coordinator != n.cluster.ID() {
		if _, err := n.cluster.Transfer(ctx, coordinator); err != nil {
			return n.retryLater(ctx, fmt.Errorf("%s: %w", n.cluster.AwaitsFirst(), err))
		}
		return nil
	}
	return n.initialise(context.WithoutCancel(ctx))
}

// initialise writes the first command. It is the same one at every attempt: if the outcome of one
// is unknown, its root key may be valid already.
func (n *Node) initialise(ctx context.Context) error {
	if n.bootstrap.command == nil {
		if err := n.drawFirstCommand(); err != nil {
			return err
		}
	}
	result, _, err := n.cluster.Apply(ctx, n.bootstrap.command)
	if failure := n.cluster.Err(); failure != nil {
		return failure
	}
	if err != nil {
		return n.retryLater(ctx, err)
	}
	if failed := result.(*fsm.Result).Err; failed != nil {
		return failed
	}
	return nil
}

// retryLater waits before the next attempt, and logs the cause if it is another one than before. How much room a disk
// has may change all the time.
func (n *Node) retryLater(ctx context.Context, cause error) error {
	if kind := cmp.Or(reason.Of(cause), cause.Error()); kind != n.bootstrap.waitsFor {
		n.bootstrap.waitsFor = kind
		n.logger.Warn("the cluster is not initialised yet; retrying", "reason", cause)
	}
	wait.Sleep(ctx, retryInterval)
	return ctx.Err()
}

// drawFirstCommand makes the first command, and a root key if none was given.
func (n *Node) drawFirstCommand() error {
	id, ok := n.cluster.ClusterID()
	if !ok {
		return errors.New("the cluster has no ID")
	}
	hash, err := n.chooseRootKey()
	if err != nil {
		return err
	}
	body := &fsm.Init{
		Cluster: id, Epoch: seed.NewID(), Level: n.cfg.heldLevel(),
		CreateOrganisation: fsm.CreateOrganisation{
			Organisation: seed.NewID(), Name: fsm.BootstrapOrganisation,
			BuiltIn: seed.NewID(), Project: seed.NewID(), ProjectName: n.cfg.BootstrapProject,
			Key: seed.NewID(), KeyName: "root", KeyHash: hash,
		},
	}
	if !n.cfg.NoRateLimits {
		body.RateLimits = &fsm.StartingRateLimits // the next commands set the first ones
	}
	rand.Read(body.Secret[:])
	command := fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID(), Time: time.Now().UnixMilli()}, Body: body}
	n.bootstrap.command, err = command.Encode()
	return err
}

// chooseRootKey returns the hash of the root key that was given, or else of a random one.
func (n *Node) chooseRootKey() (hash [sha256.Size]byte, err error) {
	if n.cfg.RootKey != "" {
		return sha256.Sum256([]byte(n.cfg.RootKey)), nil
	}
	if n.cfg.hasRootKeyHash() {
		return n.cfg.RootKeyHash, nil
	}
	n.bootstrap.drawn, hash = seed.NewSecret()
	if n.cfg.SaveRootKey == nil {
		return hash, nil
	}
	return hash, n.cfg.SaveRootKey(n.bootstrap.drawn)
}
