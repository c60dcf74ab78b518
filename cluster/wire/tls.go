package wire

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/fileutil"
)

const (
	// lookInterval is how often, at most, the files of a certificate are looked at.
	lookInterval = time.Second
	// noticeInterval is the time between two lines of the log about the same thing.
	noticeInterval = 24 * time.Hour
	// ownLifetime is how long a certificate is valid that a node makes itself, and ownRenewal when it makes
	// the next one: long before expiryNotice.
	ownLifetime, ownRenewal = 90 * 24 * time.Hour, 30 * 24 * time.Hour
)

// TLS is a node's certificate, its key, and the authority that signed those of all
// nodes, as PEM files. They are read again when they change; new files that cannot
// be used leave the old ones in use. Its methods may be called from any goroutine.
type TLS struct {
	CertFile, KeyFile, CAFile string
	// CAKeyFile is the authority's key, for a node that makes its certificate itself and keeps it in memory.
	// The node renews it long before it ends, and when the authority changes. It needs neither CertFile nor
	// KeyFile. MakeFor says whose certificate it is, and Hosts by which names and addresses clients may call it.
	CAKeyFile string
	Hosts     []string
	// Logger is told of changed files; nil discards that.
	Logger *slog.Logger

	mu      sync.Mutex
	loaded  *certificates // nil before the first success
	owner   uuid.UUID     // of the certificate that the node makes
	seen    [4]os.FileInfo
	looked  time.Time
	notice  string    // what was logged of a certificate that ends
	noticed time.Time // and when
	refused time.Time // when it was logged that the newest files cannot be used; zero if they can
}

// certificates are what the files of a TLS hold together.
type certificates struct {
	own    tls.Certificate
	roots  *x509.CertPool
	node   uuid.UUID // in the own certificate
	expiry Expiry
}

// NodeURI is the name by which a certificate is that of a node: its one URI in this form.
func NodeURI(id uuid.UUID) *url.URL {
	return &url.URL{Scheme: "remit", Host: "node", Path: "/" + id.String()}
}

// certifiedNode returns the id of the node that a certificate is for.
func certifiedNode(certificate *x509.Certificate) (uuid.UUID, error) {
	var found []uuid.UUID
	for _, uri := range certificate.URIs {
		if uri.Scheme != "remit" || uri.Host != "node" {
			continue
		}
		id, err := uuid.Parse(uri.Path[min(1, len(uri.Path)):])
		if err != nil || id == uuid.Nil || uri.String() != NodeURI(id).String() {
			return uuid.Nil, fmt.Errorf("the certificate of %q has the invalid node URI %q: expected remit://node/ followed by a UUID", certificate.Subject, uri)
		}
		found = append(found, id)
	}
	switch len(found) {
	case 0:
		return uuid.Nil, fmt.Errorf("the certificate of %q is not a node certificate: it has no remit://node/ID URI", certificate.Subject)
	case 1:
		return found[0], nil
	}
	return uuid.Nil, fmt.Errorf("the certificate of %q identifies %d nodes instead of one", certificate.Subject, len(found))
}

// Load reads the files, if that was not done yet, and says why they cannot be used.
func (t *TLS) Load() error {
	_, err := t.current()
	return err
}

// Reload reads the files again, also if they look as before.
func (t *TLS) Reload() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.looked, t.seen, t.refused = time.Now(), t.look(), time.Time{}
	_, _ = t.renew() // which logs what is wrong with them
}

// MakeFor says which node this is, if it makes its certificate itself, and makes it.
func (t *TLS) MakeFor(node uuid.UUID) error {
	t.mu.Lock()
	if t.owner != node {
		t.owner, t.loaded = node, nil
	}
	t.mu.Unlock()
	return t.Load()
}

// NodeID is the id of the node that the certificate is for.
func (t *TLS) NodeID() (uuid.UUID, error) {
	c, err := t.current()
	if err != nil {
		return uuid.Nil, err
	}
	return c.node, nil
}

// NodeIDIn returns the id in a file with a node's certificate, without verifying it.
func NodeIDIn(certFile string) (uuid.UUID, error) {
	if _, err := os.Stat(certFile); err != nil {
		return uuid.Nil, err
	}
	chain, err := ReadCertificates(certFile)
	if err != nil {
		return uuid.Nil, err
	}
	return certifiedNode(chain[0])
}

// Strange returns the addresses that the certificate is for, if the node has none of the hosts there. It is then
// probably that of another node. A name may lead to the node even if the node does not know it.
func (t *TLS) Strange(hosts []string) (certified []net.IP) {
	c, err := t.current()
	if err != nil || len(c.own.Leaf.DNSNames) > 0 {
		return nil
	}
	for _, host := range hosts {
		if c.own.Leaf.VerifyHostname(host) == nil {
			return nil
		}
	}
	return c.own.Leaf.IPAddresses
}

// ServerConfig is for listeners that clients call: they see the node's
// certificate and are asked for none. NextProtos is the caller's to set.
func (t *TLS) ServerConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			c, err := t.current()
			if err != nil {
				return nil, err
			}
			return &c.own, nil
		},
	}
}

// current returns what the files hold, as of a second ago at most.
func (t *TLS) current() (*certificates, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.loaded != nil && time.Since(t.looked) < lookInterval {
		return t.loaded, nil
	}
	t.looked = time.Now()
	// Looked at before they are read: what changes in between is seen next time.
	now := t.look()
	if !unchanged(t.seen, now) {
		t.refused = time.Time{}
	} else if t.loaded != nil && t.refused.IsZero() && !t.renewalDue() {
		t.noticeEnd()
		return t.loaded, nil
	}
	t.seen = now
	return t.renew() // files that were refused may be good now: a certificate becomes valid, or a file readable
}

// renewalDue reports whether the node should make its next certificate: after a while, or if its clock was ahead
// when it made this one. The lock is held.
func (t *TLS) renewalDue() bool {
	from := t.loaded.own.Leaf.NotBefore
	return t.CAKeyFile != "" && (time.Now().Before(from) || time.Since(from) > clockSkew+ownRenewal)
}

// renew takes what the files hold now, if it can be used. The lock is held.
func (t *TLS) renew() (*certificates, error) {
	next, err := t.read()
	if now := t.look(); err != nil && !unchanged(t.seen, now) { // somebody replaced them one after the other
		t.seen = now
		next, err = t.read()
	}
	if err == nil && t.loaded != nil && next.node != t.loaded.node {
		err = fmt.Errorf("the certificate %s now belongs to node %s instead of node %s: issue one with remit cert node --id %[3]s",
			t.CertFile, next.node, t.loaded.node)
	}
	if err != nil {
		if t.loaded == nil {
			return nil, err
		}
		if time.Since(t.refused) >= noticeInterval {
			t.refused = time.Now()
			t.log().Error("cannot reload the TLS files; the previous ones remain in use", "error", err)
		}
		t.noticeEnd()
		return t.loaded, nil
	}
	if t.loaded != nil {
		t.log().Info("TLS files reloaded", "file", cmp.Or(t.CertFile, t.CAFile), "expires", next.own.Leaf.NotAfter)
	}
	t.loaded, t.noticed, t.refused = next, time.Time{}, time.Time{}
	t.noticeEnd()
	return next, nil
}

func (t *TLS) log() *slog.Logger { return cmp.Or(t.Logger, slog.New(slog.DiscardHandler)) }

// look says what the files are without reading them; nil for one that is not there.
func (t *TLS) look() (now [4]os.FileInfo) {
	for i, file := range []string{t.CertFile, t.KeyFile, t.CAFile, t.CAKeyFile} {
		now[i], _ = os.Stat(file)
	}
	return now
}

func unchanged(before, now [4]os.FileInfo) bool {
	return slices.EqualFunc(before[:], now[:], func(a, b os.FileInfo) bool {
		if a == nil || b == nil {
			return a == b
		}
		return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
	})
}

// read reads the files and checks that other nodes, which trust the same
// authority, will take the certificate.
func (t *TLS) read() (*certificates, error) {
	switch {
	case t.CAKeyFile != "" && t.CAFile != "" && t.CertFile == "" && t.KeyFile == "":
	case t.CAKeyFile != "":
		return nil, errors.New("a node that issues its own certificate requires two files: the CA certificate (--tls-ca) and the CA key (--tls-ca-key)")
	case t.CertFile == "" || t.KeyFile == "" || t.CAFile == "":
		return nil, errors.New("TLS requires three files: the node's certificate (--tls-cert), its key (--tls-key) and the CA certificate (--tls-ca)")
	}
	authorities, err := ReadCertificates(t.CAFile)
	if err != nil {
		return nil, err
	}
	c := &certificates{roots: x509.NewCertPool()}
	for _, authority := range authorities {
		c.roots.AddCert(authority)
	}
	name := "the certificate that this node issued"
	if t.CAKeyFile != "" {
		c.own, err = t.makeOwn()
	} else {
		name = "certificate " + t.CertFile
		if c.own, err = readPair(t.CertFile, t.KeyFile); err != nil {
			err = fmt.Errorf("read %s with key %s: %w", name, t.KeyFile, err)
		}
	}
	if err != nil {
		return nil, err
	}
	chain := make([]*x509.Certificate, len(c.own.Certificate))
	for i, der := range c.own.Certificate {
		if chain[i], err = x509.ParseCertificate(der); err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
	}
	c.own.Leaf = chain[0]
	if c.node, err = certifiedNode(c.own.Leaf); err != nil {
		return nil, fmt.Errorf("%s: %w: issue one with remit cert node", t.CertFile, err)
	}
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		chains, err := c.verify(chain, usage)
		if err != nil {
			if time.Now().Before(c.own.Leaf.NotBefore) {
				err = fmt.Errorf("%w: check the clocks of this machine and of the one that issued it", err)
			}
			return nil, fmt.Errorf("cannot verify %s against the CA %s: %w", name, t.CAFile, err)
		}
		c.expiry = expiryOf(chains)
	}
	return c, nil
}

// readPair reads a certificate and its key.
func readPair(certFile, keyFile string) (tls.Certificate, error) {
	certificate, err := fileutil.ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := fileutil.ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// makeOwn makes the node's certificate, which ends with its authority at the latest.
func (t *TLS) makeOwn() (made tls.Certificate, err error) {
	if t.owner == uuid.Nil {
		return made, errors.New("the node cannot issue its certificate before it knows its ID")
	}
	authority, err := ReadAuthority(t.CAFile, t.CAKeyFile)
	if err != nil {
		return made, err
	}
	end := time.Now().Add(ownLifetime)
	last := authority.Leaf.NotAfter
	if time.Now().After(last) {
		return made, fmt.Errorf("the CA certificate in %s expired on %s: "+
			"create a new one with remit cert ca, and give it to all nodes and clients", t.CAFile, day(last))
	}
	if end.After(last) {
		end = last
	}
	template, err := NewTemplate("node "+t.owner.String(), end)
	if err != nil {
		return made, err
	}
	MakeNode(template, t.owner, t.Hosts)
	return Sign(template, authority)
}

// verify checks a chain, leaf first, against the authority.
func (c *certificates) verify(chain []*x509.Certificate, usage x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	intermediates := x509.NewCertPool()
	for _, certificate := range chain[1:] {
		intermediates.AddCert(certificate)
	}
	return chain[0].Verify(x509.VerifyOptions{Roots: c.roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}})
}

// answering is for a connection that another node opened: whoever has no node
// certificate of the authority does not get through the TLS handshake.
func (c *certificates) answering() *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{c.own},
		ClientAuth:   tls.RequireAndVerifyClientCert,
		ClientCAs:    c.roots,
		// A resumed session would outlive the authority that it was made under.
		SessionTicketsDisabled: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			_, err := certifiedNode(state.PeerCertificates[0])
			return err
		},
	}
}

// calling is for a connection to a node.
func (c *certificates) calling(target uuid.UUID) *tls.Config {
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{c.own},
		// A node is known by its id and not by its address; VerifyConnection
		// checks what is left out by this.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if _, err := c.verify(state.PeerCertificates, x509.ExtKeyUsageServerAuth); err != nil {
				return explain(err)
			}
			id, err := certifiedNode(state.PeerCertificates[0])
			if err == nil && id != target {
				err = fmt.Errorf("its certificate belongs to node %s: another node has taken over the address", id)
			}
			return err
		},
	}
}
