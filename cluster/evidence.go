package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cluster/wire"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

const (
	// offerValidity covers a node's removal and its shutdown.
	offerValidity = time.Minute
	// maxEvidenceBytes is how much evidence a node with much memory receives at a time.
	maxEvidenceBytes  = 256 << 20
	evidencePartBytes = 1 << 20
)

// ErrNoHeir means that no voter has taken any of a node's evidence.
var ErrNoHeir = errors.New("no voter has accepted them")

// An Heir takes over the evidence of nodes that leave: what they have counted outside the log.
type Heir interface {
	// Reserve fails if the node cannot take evidence now. Otherwise it stays able to until done is called.
	Reserve() (done func(), err error)
	// Inherit adds evidence to the node's own, durably.
	Inherit(evidence *nodev1.Evidence) error
}

// An evidenceInbox limits who may send evidence, and how much.
type evidenceInbox struct {
	maxBytes  int64
	receiving *semaphore.Weighted

	mu      sync.Mutex
	offered map[uuid.UUID]time.Time // when nodes last made an offer as members
}

func newEvidenceInbox(memoryLimit uint64) *evidenceInbox {
	maxBytes := int64(min(cmp.Or(memoryLimit/32, maxEvidenceBytes), maxEvidenceBytes))
	return &evidenceInbox{maxBytes: maxBytes, receiving: semaphore.NewWeighted(maxBytes), offered: map[uuid.UUID]time.Time{}}
}

func (in *evidenceInbox) noteOffer(id uuid.UUID) {
	in.mu.Lock()
	defer in.mu.Unlock()
	maps.DeleteFunc(in.offered, func(_ uuid.UUID, at time.Time) bool { return time.Since(at) > offerValidity })
	in.offered[id] = time.Now()
}

// expects reports whether a call belongs to a handover that was announced. A permanent member serves until after its removal, so it
// is no member by the time its counts are final.
func (in *evidenceInbox) expects(ctx context.Context, method string) bool {
	if method != nodev1.NodeService_OfferEvidence_FullMethodName && method != nodev1.NodeService_HandOverEvidence_FullMethodName {
		return false
	}
	caller, err := callerOf(ctx)
	in.mu.Lock()
	defer in.mu.Unlock()
	return err == nil && time.Since(in.offered[caller]) <= offerValidity
}

// HandOverEvidence gives the evidence of a node that has stopped serving to one voter. Call it before Withdraw or ReleaseLease, which
// then leave no gap. Once a voter is willing, it calls surrender, after which the node must never count that evidence again, unless
// the error is ErrNoHeir.
func (n *Node) HandOverEvidence(ctx context.Context, surrender func() (*nodev1.Evidence, error)) error {
	encode := sync.OnceValues(func() ([]byte, error) {
		evidence, err := surrender()
		if err != nil {
			return nil, err
		}
		return proto.Marshal(evidence)
	})
	failure := ErrNoHeir
	for offer := range n.offerEvidence(ctx) {
		if offer.err != nil {
			failure = fmt.Errorf("%w; node %s: %s", failure, offer.voter, wire.Reason(offer.err))
			continue
		}
		encoded, err := encode()
		if err != nil {
			return because(ErrNoHeir, err)
		}
		err = n.sendEvidence(ctx, offer.voter, encoded)
		if err == nil {
			n.handedOver.Store(true)
			return nil
		}
		if status.Code(err) != codes.FailedPrecondition { // it may have arrived, and another voter would count it twice
			return fmt.Errorf("node %s: %s", offer.voter, wire.Reason(err))
		}
		failure = fmt.Errorf("%w; node %s: %s", failure, offer.voter, wire.Reason(err))
	}
	return failure
}

// SkipHandover takes the place of HandOverEvidence on a node that has counted nothing.
func (n *Node) SkipHandover() { n.handedOver.Store(true) }

// An offerResult has no error if the voter would take the evidence.
type offerResult struct {
	voter uuid.UUID
	err   error
}

// offerEvidence asks all other voters at once, and closes the channel after the last result.
func (n *Node) offerEvidence(ctx context.Context) <-chan offerResult {
	servers, _ := n.configuration()
	voters := n.callers.allBut(voterIDs(servers), n.id)
	results := make(chan offerResult, len(voters))
	var asking sync.WaitGroup
	for _, id := range voters {
		asking.Go(func() {
			_, err := n.nodeClient(id).OfferEvidence(ctx, &nodev1.OfferEvidenceRequest{})
			results <- offerResult{id, err}
		})
	}
	go func() {
		asking.Wait()
		close(results)
	}()
	return results
}

// announceHandover lets a node that is about to be removed hand over its evidence afterwards.
func (n *Node) announceHandover(ctx context.Context) {
	if n.cfg.Heir == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	for range n.offerEvidence(ctx) { // the handover reports what has failed
	}
}

func (n *Node) sendEvidence(ctx context.Context, voter uuid.UUID, encoded []byte) error {
	stream, err := n.nodeClient(voter).HandOverEvidence(ctx)
	if err != nil {
		return refused.With(wire.Reason(err)) // nothing was sent
	}
	for part := range slices.Chunk(encoded, evidencePartBytes) {
		err := stream.Send(&nodev1.HandOverEvidenceRequest{Size: int64(len(encoded)), Data: part})
		if errors.Is(err, io.EOF) { // the response says why
			break
		}
		if err != nil {
			return err
		}
	}
	_, err = stream.CloseAndRecv()
	return err
}

func (n *Node) reserveHeir() (done func(), err error) {
	if n.cfg.Heir == nil || n.leaving.Load() {
		return nil, refused.With("the node is leaving, or keeps no counts")
	}
	if done, err = n.cfg.Heir.Reserve(); err != nil {
		return nil, refused.With(err.Error())
	}
	return done, nil
}

// OfferEvidence says whether the node would take the caller's evidence.
func (s nodeService) OfferEvidence(ctx context.Context, _ *nodev1.OfferEvidenceRequest) (*nodev1.OfferEvidenceResponse, error) {
	caller, err := callerOf(ctx)
	if err != nil {
		return nil, err
	}
	done, err := s.node.reserveHeir()
	if err != nil {
		return nil, err
	}
	defer done()
	if slices.Contains(s.node.members(), caller) { // a removed node must not extend its time
		s.node.inbox.noteOffer(caller)
	}
	return &nodev1.OfferEvidenceResponse{}, nil
}

type evidenceStream = grpc.ClientStreamingServer[nodev1.HandOverEvidenceRequest, nodev1.HandOverEvidenceResponse]

// HandOverEvidence takes the caller's evidence.
func (s nodeService) HandOverEvidence(stream evidenceStream) error {
	inbox := s.node.inbox
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	size := first.GetSize()
	if size <= 0 || size > inbox.maxBytes {
		return refused.With(fmt.Sprintf("the counts have %d bytes, but this node accepts at most %d", size, inbox.maxBytes))
	}
	if err := inbox.receiving.Acquire(stream.Context(), size); err != nil {
		return err
	}
	defer inbox.receiving.Release(size)
	evidence, err := receiveEvidence(stream, first)
	if err != nil {
		return err
	}
	done, err := s.node.reserveHeir()
	if err != nil {
		return err
	}
	defer done()
	if err := s.node.cfg.Heir.Inherit(evidence); err != nil {
		return status.Error(codes.Unavailable, err.Error()) // no refusal, since a part may have been added
	}
	return stream.SendAndClose(&nodev1.HandOverEvidenceResponse{})
}

func receiveEvidence(stream evidenceStream, first *nodev1.HandOverEvidenceRequest) (*nodev1.Evidence, error) {
	encoded := append(make([]byte, 0, first.GetSize()), first.GetData()...)
	for int64(len(encoded)) < first.GetSize() {
		part, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		encoded = append(encoded, part.GetData()...)
	}
	evidence := &nodev1.Evidence{}
	return evidence, proto.Unmarshal(encoded, evidence)
}
