package machines

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// reloadTime is how long the manual gives the nodes to reload their TLS files.
const reloadTime = time.Second

// Follow runs all blocks in a section of the manual's page about TLS, and then lets the test's clients use the current CA.
func (s *Site) Follow(ctx context.Context, page, heading string, afterBlock func()) error {
	blocks, err := Blocks(page, heading)
	if err != nil {
		return err
	}
	for _, block := range blocks {
		if err := s.Run(ctx, block); err != nil {
			return err
		}
		time.Sleep(reloadTime)
		afterBlock()
	}
	for _, n := range s.Nodes {
		n.Close()
		if err := errors.Join(s.Trust(n), n.Connect()); err != nil {
			return err
		}
	}
	return nil
}

// Certificate returns the certificate that is on a node's machine.
func (s *Site) Certificate(n *harness.Node) (tls.Certificate, error) {
	name := fmt.Sprint("node", s.number(n))
	return tls.LoadX509KeyPair(s.File(n, name+".pem"), s.File(n, name+"-key.pem"))
}

// Setting returns the value of a variable on a node's machine.
func (s *Site) Setting(n *harness.Node, name string) (string, error) {
	text, err := os.ReadFile(s.File(n, "remit.env"))
	if err != nil {
		return "", err
	}
	if count := strings.Count(string(text), "\n"+name+"="); count != 1 {
		return "", fmt.Errorf("%s sets %s %d times", n.Name, name, count)
	}
	_, value, _ := strings.Cut(string(text), "\n"+name+"=")
	value, _, _ = strings.Cut(value, "\n")
	return value, nil
}

// Accepts reports whether a node completes the TLS handshake on its Raft port with a peer that has this certificate.
func Accepts(n *harness.Node, certificate tls.Certificate) (bool, error) {
	config := n.TLS.Clone()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
	conn, err := tls.Dial("tcp", n.Raft, config)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(harness.Timeout)); err != nil {
		return false, err
	}
	// In TLS 1.3, the rejection arrives after the handshake. A node that accepts the certificate closes the connection once we have.
	_ = conn.CloseWrite() // fails if the node has closed it already, which the read reports
	_, err = conn.Read(make([]byte, 1))
	var failure *net.OpError
	isAlert := errors.As(err, &failure) && failure.Op == "remote error"
	return !isAlert, nil
}
