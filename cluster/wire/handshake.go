package wire

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"

	"github.com/google/uuid"
)

// Every connection between nodes begins with a handshake. The caller sends
//
//	magic (4 bytes) | version (1) | kind (1) | cluster id (16) | log epoch (16) | caller's node id (16) | called node's id (16)
//
// and the called node answers
//
//	magic (4 bytes) | version (1) | verdict (1)
//
// or, to something that is not a node, nothing. A caller with TLS is answered, too, by a
// node without: neither knows what the other one speaks. It keeps nodes of two clusters, nodes
// of one cluster from before and after it was recovered, and a node that took over
// another's address from speaking to each other by mistake; it proves nothing about
// who is calling: TLS does, below it, and the caller's id must be that in its
// certificate.
const (
	handshakeMagic   = "RMIT"
	handshakeVersion = 2

	helloHead = len(handshakeMagic) + 2
	helloSize = helloHead + 4*16
	replySize = len(handshakeMagic) + 2
)

// Kind says what a connection is for.
type Kind byte

const (
	Raft        Kind = iota + 1 // Raft's own
	NodeService                 // gRPC of the node service
	API                         // gRPC of the API, for calls passed on
)

// verdict is the called node's answer.
type verdict byte

const (
	accepted verdict = iota
	wrongVersion
	wrongKind
	noCluster
	wrongCluster
	wrongEpoch
	wrongTarget
	sameNode
	needsTLS
	wrongCertificate
	notTakenIn
	withoutTLS
)

var verdictTexts = map[verdict]string{
	accepted:     "accepted",
	wrongVersion: "it uses a different version of the node protocol: run the same release on both nodes",
	wrongKind:    "it does not support this kind of connection: run the same release on both nodes",
	noCluster:    "it belongs to no cluster yet",
	wrongCluster: "it belongs to another cluster",
	wrongEpoch: "the cluster was recovered after quorum loss, and one of the two nodes predates the recovery: " +
		"delete that node's data directory, and rejoin it",
	notTakenIn:       "it has asked to join the cluster and is waiting for confirmation",
	wrongTarget:      "it is not the expected node: another node has taken over the address",
	sameNode:         "both nodes have the same ID: one data directory is a copy of the other",
	needsTLS:         "it requires TLS: start both nodes with a node certificate (--tls-cert, --tls-key, --tls-ca)",
	withoutTLS:       "it runs without TLS: start both nodes with a node certificate (--tls-cert, --tls-key, --tls-ca)",
	wrongCertificate: "the caller's certificate belongs to another node",
}

func (v verdict) String() string { return cmp.Or(verdictTexts[v], fmt.Sprintf("verdict %d", byte(v))) }

var (
	// ErrRecovered is why nodes from before and after a recovery of the cluster do not speak
	// to each other.
	ErrRecovered error = wrongEpoch
	// ErrNotAdmitted is why a node that is joining takes no part in Raft yet.
	ErrNotAdmitted error = notTakenIn
)

// Error makes a verdict the error of the connection that it refuses.
func (v verdict) Error() string { return v.String() }

// tlsHandshake is how a connection with TLS begins.
var tlsHandshake = []byte{0x16, 0x03}

// hello is the caller's part of the handshake.
type hello struct {
	kind    Kind
	cluster uuid.UUID
	epoch   uuid.UUID
	caller  uuid.UUID
	target  uuid.UUID
}

var (
	errNotANode  = errors.New("the peer is not a remit node")
	errSpeaksTLS = errors.New("the caller uses TLS, but this node does not: " +
		"if the caller is a node, start both with a node certificate (--tls-cert, --tls-key, --tls-ca)")
	errWrongVersion = errors.New(wrongVersion.String())
)

// brokenOff says what is known of a connection that ended in its handshake, or fell silent:
// the other side may have died, be paused, or be no node.
func brokenOff(err error) error {
	var timeout net.Error
	switch {
	case errors.As(err, &timeout) && timeout.Timeout():
		return fmt.Errorf("the peer did not respond in time: %w", err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		return fmt.Errorf("the peer closed the connection during the handshake: %w", err)
	}
	return err
}

func (h hello) write(w io.Writer) error {
	head := append([]byte(handshakeMagic), handshakeVersion, byte(h.kind))
	_, err := w.Write(slices.Concat(head, h.cluster[:], h.epoch[:], h.caller[:], h.target[:]))
	return err
}

// readHello reads no byte beyond the hello. It stops early at what cannot become one.
func readHello(r io.Reader) (hello, error) {
	var b [helloSize]byte
	if _, err := io.ReadFull(r, b[:helloHead]); err != nil {
		return hello{}, brokenOff(err)
	}
	if bytes.HasPrefix(b[:], tlsHandshake) {
		return hello{}, errSpeaksTLS
	}
	if string(b[:len(handshakeMagic)]) != handshakeMagic {
		return hello{}, errNotANode
	}
	if b[len(handshakeMagic)] != handshakeVersion {
		return hello{}, errWrongVersion
	}
	if _, err := io.ReadFull(r, b[helloHead:]); err != nil {
		return hello{}, brokenOff(err)
	}
	id := func(i int) uuid.UUID { return uuid.UUID(b[helloHead+16*i:]) }
	return hello{kind: Kind(b[helloHead-1]), cluster: id(0), epoch: id(1), caller: id(2), target: id(3)}, nil
}

func writeReply(w io.Writer, v verdict) error {
	_, err := w.Write(append([]byte(handshakeMagic), handshakeVersion, byte(v)))
	return err
}

func readReply(r io.Reader) (verdict, error) {
	var b [replySize]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return 0, brokenOff(err)
	}
	if string(b[:len(handshakeMagic)]) != handshakeMagic {
		return 0, errNotANode
	}
	return verdict(b[replySize-1]), nil
}
