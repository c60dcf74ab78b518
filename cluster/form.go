package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/gossip"
	"github.com/remit-io/remit/cluster/wire"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// formPoll is how often a node that forms a cluster looks whether another did.
	formPoll = 50 * time.Millisecond
	// formRetry is the wait after a round of confirmations that failed.
	formRetry = 300 * time.Millisecond
	// formSettle is how long the coordinator's view stays the same before it binds
	// itself, so that a node which comes up just then is seen before and not after. A
	// node that is alone, and does not join by itself, need not wait.
	formSettle = 300 * time.Millisecond
	// confirmTimeout bounds the answer to one request for confirmation.
	confirmTimeout = 3 * time.Second
)

// A Formation says how a node without state comes to belong to a cluster.
type Formation struct {
	// Expect is how many nodes form a new cluster. A node with 0 forms none and
	// waits until it is told to join one.
	Expect int
	// Joins says that JoinSeeds is called, too. So the node forms a cluster only if there is none
	// at its seeds.
	Joins bool
	// RootKeyProof is the same on nodes that were given the same root key.
	RootKeyProof []byte
}

// formStep is a step of forming a cluster.
type formStep int

const (
	stepBegun     formStep = iota // the coordinator is bound
	stepBound                     // another node is bound, its yes not yet sent
	stepConfirmed                 // the coordinator has every yes, and Raft no entry yet
)

func (f *formation) atStep(s formStep) error {
	if f.step == nil {
		return nil
	}
	return f.step(s)
}

// formation brings a node without state to a cluster that several nodes form.
type formation struct {
	*peers
	*identity
	gossip *gossip.Gossip
	cfg    *Config
	seeds  *atomic.Pointer[seedView] // of JoinSeeds

	wanted  atomic.Pointer[Formation] // while form runs
	aside   atomic.Bool               // it leaves that to others, and tells them so
	waiting atomic.Pointer[string]    // what the node waits for
	step    func(formStep) error      // of options
}

// Form returns when the node belongs to a cluster: at once if it has state, else when
// it has bootstrapped one, which it then reports, or has the first of the log of one
// that another node bootstrapped, or that it was told to join.
//
// Among nodes that form a cluster the one with the lowest id coordinates. It binds
// itself to a new cluster id and the list of nodes, and asks every other node. A node
// says yes if it sees the same list, has no state and is not bound to another
// coordinator's cluster; it is bound, durably, before it answers. With every yes the
// coordinator gives Raft its first entry. So there are never two clusters: each needs
// all nodes of its list, a node is bound to one coordinator for ever, and a coordinator
// has one cluster id for ever and a first entry once.
func (n *Node) Form(ctx context.Context, want Formation) (bootstrapped bool, err error) {
	return n.formation.form(ctx, want)
}

func (f *formation) form(ctx context.Context, want Formation) (bootstrapped bool, err error) {
	switch {
	case f.HasState():
		return false, nil
	case want.Expect < 0:
		return false, fmt.Errorf("cannot form a cluster of %d nodes: at least 1 is required", want.Expect)
	case want.Expect > 0 && f.cfg.Replica:
		return false, errors.New("cannot form a cluster: this node is a replica and never votes; form the cluster with other nodes, then add this one")
	case want.Expect > 1 && f.gossip == nil:
		return false, fmt.Errorf("cannot form a cluster of %d nodes: gossip is disabled, so this node cannot discover others; "+
			"set a gossip address", want.Expect)
	case !f.wanted.CompareAndSwap(nil, &want):
		return false, errors.New("cannot form a cluster: formation is already in progress")
	}
	defer f.wanted.Store(nil)

	var settling []uuid.UUID
	var since, retry time.Time
	tick := time.NewTicker(formPoll)
	defer tick.Stop()
	for !f.HasState() {
		view := f.look()
		f.aside.Store(view.aside)
		if !slices.Equal(view.list, settling) {
			settling, since = view.list, time.Now()
		}
		switch {
		case len(view.list) == 0 || view.list[0] != f.id:
			f.waitsFor(view.reason)
		case (len(settling) == 1 && !want.Joins || time.Since(since) >= formSettle) && time.Now().After(retry):
			done, err := f.coordinate(ctx, view.list, want)
			if done || err != nil {
				return done, err
			}
			retry = time.Now().Add(formRetry)
		}
		select {
		case <-ctx.Done():
			return false, ctx.Err()
		case <-f.ctx.Done():
			return false, f.Err()
		case <-view.changed:
		case <-tick.C:
		}
	}
	return false, nil
}

// formView is what a node that forms a cluster sees.
type formView struct {
	list    []uuid.UUID // the nodes of the new cluster, ascending; empty while they cannot form one
	reason  string      // what is missing, or whose turn it is
	aside   bool        // the node leaves it to others to form a cluster
	changed <-chan struct{}
}

// look looks at the nodes that are there. What it says is a hint until every
// node of the list has confirmed it.
func (f *formation) look() formView {
	want, b, belongs := f.wanted.Load(), f.agreement.Load(), f.cluster.Load()
	seen, changed := f.gossip.All()
	wait := func(format string, args ...any) formView {
		return formView{reason: fmt.Sprintf(format, args...), changed: changed}
	}
	joins := want != nil && want.Joins
	if joins && b == nil {
		if why := f.seeds.Load().against(want.Expect); why != "" {
			return wait("%s", why)
		}
	}
	if belongs != nil && b == nil {
		return wait("it is joining cluster %s and waiting for its Raft log: if this persists, run remit join again", belongs)
	}
	if own := f.cfg.ClusterID; own != uuid.Nil && (want == nil || want.Expect == 0) {
		return wait("its data directory %s is empty, although it belongs to cluster %s (--cluster-id): check that its disk is mounted. "+
			"If the node is new or its data is lost, run remit join",
			f.cfg.DataDir, own)
	}
	if record := f.cfg.BootstrapRecord; record != "" {
		return wait("its data directory %s is empty, although it has held a cluster: check that its disk is mounted. "+
			"If the data is lost, run remit join, or recover from a backup. To start a new, empty cluster instead, delete %s and restart",
			f.cfg.DataDir, record)
	}
	if want == nil || want.Expect == 0 {
		return wait("it is waiting to join a cluster: run remit join, or start it with --bootstrap-expect")
	}
	if f.gossip != nil && !isClosed(f.gossip.Searched()) {
		return wait(looksForNodes)
	}
	list, names := []uuid.UUID{f.id}, []string{gossip.Address{ID: f.id, Name: f.cfg.NodeName}.String()}
	for _, s := range seen {
		switch {
		case f.gossip.OfAnotherCluster(s):
			return wait("node %s belongs to cluster %s, but this node is bound to cluster %s, which node %s was about to form: "+
				"delete the data directory of whichever node should leave its cluster",
				s.String(), s.Cluster, b.Cluster, b.Nodes[0])
		case s.HasState && b != nil && s.Cluster == b.Cluster:
			return wait("cluster %s has started, and this node is waiting for its Raft log: "+
				"if this persists, the node is not a member, so delete its data directory and run remit join", s.Cluster)
		case s.HasState && joins:
			return wait("node %s already belongs to cluster %s, which this node will join automatically once it finds it through --join", s.String(), s.Cluster)
		case s.HasState:
			return wait("node %s already belongs to cluster %s: run remit join %s to add this node to it", s.String(), s.Cluster, s.GossipAddr)
		case s.Expect == 0:
		case s.Expect != want.Expect:
			return wait("node %s expects %d nodes, but this node expects %d: start all nodes with the same number", s.String(), s.Expect, want.Expect)
		default:
			list, names = append(list, s.ID), append(names, s.String())
		}
	}
	slices.SortFunc(list, compareIDs)
	slices.Sort(names)
	if joins && b == nil {
		if why := f.whyAside(list, seen, want.Expect); why != "" {
			view := wait("%s", why)
			view.aside = true
			return view
		}
	}
	switch {
	case len(list) < want.Expect:
		return wait("it expects %d nodes and sees %d: %s%s", want.Expect, len(list), strings.Join(names, ", "), f.whyFew(seen))
	case len(list) > want.Expect && joins:
		return wait("it expects %d nodes and sees %d: %s; "+
			"it is waiting for the extra nodes to stand aside while the others start the cluster", want.Expect, len(list), strings.Join(names, ", "))
	case len(list) > want.Expect:
		return wait("it expects %d nodes and sees %d, which is too many: %s; "+
			"stop the extra nodes, and add them once the cluster has formed", want.Expect, len(list), strings.Join(names, ", "))
	case b != nil && b.Nodes[0] != list[0] && slices.Contains(list, b.Nodes[0]):
		return wait("node %s has started to form cluster %s, but the new node %s has a lower ID and would form a second one: "+
			"delete the data directory of node %s, which holds no data yet, and restart it",
			b.Nodes[0], b.Cluster, list[0], list[0])
	case b != nil && b.Nodes[0] != list[0]:
		return wait("it is bound to cluster %s, which node %s was about to form with other nodes: "+
			"start those nodes, or delete this node's data directory", b.Cluster, b.Nodes[0])
	}
	for _, s := range seen {
		if s.Coordinator != uuid.Nil && s.Coordinator != list[0] && slices.Contains(list, s.ID) {
			return wait("node %s is bound to cluster %s, which node %s was about to form with other nodes: "+
				"start those nodes, or delete the data directory of %s",
				s.String(), s.Cluster, s.Coordinator, s.String())
		}
	}
	coordinator := gossip.Address{ID: f.id, Name: f.cfg.NodeName}.String()
	if s, ok := f.gossip.Find(list[0]); ok {
		coordinator = s.String()
	}
	return formView{list: list, changed: changed,
		reason: fmt.Sprintf("it is waiting for node %s to start the cluster of %s; if this persists, see that node's log", coordinator, strings.Join(names, ", "))}
}

// whyAside says why a node that joins by itself leaves it to others to form the cluster; empty if it is one of them.
// Those with the lowest ids form it, as soon as they know that all others leave it to them. If some have begun
// already, a node with a lower id would be in their way.
func (f *formation) whyAside(list []uuid.UUID, seen []gossip.Node, expect int) string {
	if slices.Index(list, f.id) >= expect {
		return fmt.Sprintf("%d other nodes are starting the cluster, and this node will join it afterwards", expect)
	}
	for _, s := range seen {
		if s.Coordinator != uuid.Nil && compareIDs(f.id, s.Coordinator) < 0 {
			return fmt.Sprintf("node %s is starting a cluster with other nodes, and this node will join it afterwards; "+
				"if this persists, delete this node's data directory, which holds no data yet, and restart it", s.Coordinator)
		}
	}
	return ""
}

// whyFew says why the node may see too few others, if that can be told.
func (f *formation) whyFew(seen []gossip.Node) string {
	switch {
	case f.gossip.MeetsOtherKeys():
		return "; some nodes have a different gossip key, or none: give all nodes the same --gossip-key"
	case len(seen) > 0:
		return ""
	case len(f.cfg.Seeds) == 0:
		return "; it has no address of another node (--join), and none has contacted it"
	}
	return "; no other node responds at " + strings.Join(f.cfg.Seeds, ", ") + " (--join)"
}

// coordinate tries to form the cluster of these nodes. It reports whether it has;
// an error ends the attempt for good.
func (f *formation) coordinate(ctx context.Context, list []uuid.UUID, want Formation) (bool, error) {
	b, err := f.begin(list)
	if b == nil || err != nil {
		return false, err
	}
	if refused := f.confirmAll(ctx, b, want); len(refused) > 0 {
		f.waitsFor("it is ready to start the cluster, but " + strings.Join(refused, "; "))
		return false, nil
	}
	if err := f.atStep(stepConfirmed); err != nil {
		return false, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.HasState() || f.agreement.Load() != b {
		return false, nil
	}
	if err := f.startLog(ctx, b); err != nil {
		return false, fmt.Errorf("bootstrap data directory %s: %w", f.cfg.DataDir, err)
	}
	return true, nil
}

// begin binds the coordinator. An earlier attempt's cluster id and epoch are kept,
// since nodes may be bound to them; the list may be another. It returns nil if the
// node has come to belong to another node's cluster meanwhile.
func (f *formation) begin(list []uuid.UUID) (*agreement, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	b := f.agreement.Load()
	switch {
	case f.HasState(), b == nil && f.cluster.Load() != nil, b != nil && b.Nodes[0] != f.id:
		return nil, nil
	case b != nil && slices.Equal(b.Nodes, list):
		return b, nil
	}
	next := &agreement{Cluster: uuid.New(), Epoch: uuid.New(), Nodes: list}
	if b != nil {
		next.Cluster, next.Epoch = b.Cluster, b.Epoch
	}
	if err := f.agree(next); err != nil {
		return nil, fmt.Errorf("start a cluster: %w", err)
	}
	return next, f.atStep(stepBegun)
}

// confirmAll asks every other node of the list, and returns what those say that do
// not say yes.
func (f *formation) confirmAll(ctx context.Context, b *agreement, want Formation) []string {
	request := &nodev1.ConfirmBootstrapRequest{ClusterId: b.Cluster[:], Epoch: b.Epoch[:], RootKeyProof: want.RootKeyProof, Level: f.cfg.heldLevel()}
	for _, id := range b.Nodes {
		request.NodeIds = append(request.NodeIds, id.String())
	}
	refused := make([]string, len(b.Nodes))
	var asked sync.WaitGroup
	for i, id := range b.Nodes {
		if id == f.id {
			continue
		}
		asked.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
			defer cancel()
			if _, err := f.nodeClient(id).ConfirmBootstrap(ctx, request); err != nil {
				name := id.String()
				if s, ok := f.gossip.Find(id); ok {
					name = s.String()
				}
				verb := "says"
				if status.Code(err) == codes.Unavailable && reason.Of(err) == "" { // no answer of the node's
					verb = "cannot be reached"
				}
				refused[i] = fmt.Sprintf("node %s %s: %s", name, verb, wire.Reason(err))
			}
		})
	}
	asked.Wait()
	return slices.DeleteFunc(refused, func(s string) bool { return s == "" })
}

// promise is the answer to a node that would bootstrap a cluster: nil is yes,
// and binds this node to that one's cluster for ever.
func (f *formation) promise(caller uuid.UUID, request *nodev1.ConfirmBootstrapRequest) error {
	refuse := func(format string, args ...any) error {
		return formationRefused.With(fmt.Sprintf(format, args...))
	}
	asked, err := agreementOf(request)
	if err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	if caller != asked.Nodes[0] {
		return notForOthers.With(fmt.Sprintf("node %s asked to confirm a cluster that node %s is forming", caller, asked.Nodes[0]))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	want, b := f.wanted.Load(), f.agreement.Load()
	switch {
	case f.HasState():
		return refuse("it already has data from cluster %s", f.cluster.Load())
	case want == nil || want.Expect == 0:
		return refuse("it is not forming a cluster: it was started without --bootstrap-expect")
	case b == nil && f.cluster.Load() != nil:
		return refuse("it is joining cluster %s", f.cluster.Load())
	case b != nil && (b.Nodes[0] != asked.Nodes[0] || b.Cluster != asked.Cluster || b.Epoch != asked.Epoch):
		return refuse("it is bound to cluster %s, which node %s is forming", b.Cluster, b.Nodes[0])
	case !bytes.Equal(want.RootKeyProof, request.GetRootKeyProof()):
		return refuse("it has a different root key: give all nodes the same one, or none")
	case f.cfg.Level < request.GetLevel():
		return refuse("it only supports up to level %d, but the cluster would start at level %d: run the same release on all nodes", f.cfg.Level, request.GetLevel())
	case f.cfg.heldLevel() < request.GetLevel():
		return refuse("it has --max-level %d, but the cluster would start at level %d: give all nodes the same --max-level", f.cfg.MaxLevel, request.GetLevel())
	case b != nil && slices.Equal(b.Nodes, asked.Nodes):
		return nil // the same yes again
	}
	if view := f.look(); !slices.Equal(view.list, asked.Nodes) {
		return refuse("it sees a different set of nodes: %s", view.reason)
	}
	if err := f.agree(asked); err != nil {
		return status.Errorf(codes.Internal, "it cannot write to its data directory: %s", err)
	}
	f.log.Info("bound to a new cluster", "cluster_id", asked.Cluster.String(), "coordinator", asked.Nodes[0].String())
	return f.atStep(stepBound)
}

// agreementOf reads what a node is asked to be bound to.
func agreementOf(request *nodev1.ConfirmBootstrapRequest) (*agreement, error) {
	cluster, err := uuid.FromBytes(request.GetClusterId())
	if err != nil || cluster == uuid.Nil {
		return nil, errors.New("the cluster ID is not a UUID")
	}
	epoch, err := uuid.FromBytes(request.GetEpoch())
	if err != nil || epoch == uuid.Nil {
		return nil, errors.New("the epoch is not a UUID")
	}
	b := &agreement{Cluster: cluster, Epoch: epoch}
	for i, text := range request.GetNodeIds() {
		id, err := uuid.Parse(text)
		if err != nil || i > 0 && compareIDs(b.Nodes[i-1], id) >= 0 {
			return nil, errors.New("the node IDs are not UUIDs in ascending order")
		}
		b.Nodes = append(b.Nodes, id)
	}
	if len(b.Nodes) < 2 {
		return nil, errors.New("the request must list at least two nodes")
	}
	return b, nil
}

// looksForNodes is what every new node waits for first. It takes a moment, so it is not logged.
const looksForNodes = "it is looking for other nodes"

// waitsFor notes what the node waits for, and logs it when it is something new.
func (f *formation) waitsFor(reason string) {
	if last := f.waiting.Swap(&reason); (last == nil || *last != reason) && reason != looksForNodes {
		f.log.Info("the node belongs to no cluster yet", "because", reason)
	}
}

// Waiting says why the node takes no part in a cluster: what it waits for, or what keeps it
// from its own cluster for good. It is empty if the node does take part, in one that has begun.
func (n *Node) Waiting() string {
	if n.HasState() {
		return cmp.Or(n.exclusion(), n.AwaitsFirst())
	}
	if reason := n.formation.waiting.Load(); reason != nil && n.formation.wanted.Load() != nil {
		return *reason
	}
	return n.formation.look().reason
}

// exclusion says what keeps a node from its cluster for good: it was removed, it has left, or there is a
// node with another history of the same cluster. It is empty if neither is the case.
func (n *Node) exclusion() string {
	if n.removed.Load() {
		return removedAdvice
	}
	if isClosed(n.left) {
		return "this node has left its cluster and is shutting down"
	}
	for _, s := range n.gossip.Nodes() {
		if own := n.cluster.Load(); own != nil && s.Cluster == *own && s.HasState && s.Epoch != n.logEpoch() {
			return fmt.Sprintf("node %s has a different history of cluster %s: %s", s.String(), own, wire.ErrRecovered)
		}
	}
	return ""
}

// startLog gives Raft its first entry, which says who votes. The lock is held.
func (f *formation) startLog(ctx context.Context, b *agreement) error {
	if err := f.await(ctx, func() error { return f.raft.BootstrapCluster(newConfiguration(b.Nodes...)).Error() }); err != nil {
		return err
	}
	f.log.Info("cluster bootstrapped", "cluster_id", b.Cluster.String(), "voters", len(b.Nodes))
	f.campaign()
	return nil
}
