// Package remittls provides gRPC credentials that follow a CA file, so that the CA can be rotated without a restart.
// The SDK uses them for REMIT_TLS_CA.
package remittls

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"

	"google.golang.org/grpc/credentials"
)

// ErrNoCertificate means that a CA file contains no PEM certificate.
var ErrNoCertificate = errors.New("the CA file contains no PEM certificate")

// Credentials verifies servers against the CAs in a PEM file. It calls read, such as [os.ReadFile], now and for each
// new connection. While the file is missing, empty or truncated, the last good CAs stay in use.
func Credentials(file string, read func(file string) ([]byte, error)) (credentials.TransportCredentials, error) {
	text, err := read(file)
	if err != nil {
		return nil, err
	}
	pool := parse(text)
	if pool == nil {
		return nil, ErrNoCertificate
	}
	// The process may change its directory. filepath.Abs would resolve ".." without regard to symbolic links.
	if dir, err := os.Getwd(); err == nil && !filepath.IsAbs(file) {
		file = dir + string(filepath.Separator) + file
	}
	r := &reloading{TransportCredentials: trusting(pool), file: file, read: read}
	r.pool.Store(pool)
	return r, nil
}

type reloading struct {
	credentials.TransportCredentials
	file string
	read func(string) ([]byte, error)
	pool atomic.Pointer[x509.CertPool] // never nil, which would mean the system's CAs
}

func (r *reloading) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	r.reload()
	return trusting(r.pool.Load()).ClientHandshake(ctx, authority, conn)
}

func (r *reloading) Clone() credentials.TransportCredentials { return r }

func (r *reloading) reload() {
	// A pipe can be read only once.
	if info, err := os.Stat(r.file); err != nil || !info.Mode().IsRegular() {
		return
	}
	if text, err := r.read(r.file); err == nil && !isTruncated(text) {
		if pool := parse(text); pool != nil {
			r.pool.Store(pool)
		}
	}
}

func trusting(pool *x509.CertPool) credentials.TransportCredentials {
	return credentials.NewTLS(&tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12})
}

// parse returns nil if the text has no certificate.
func parse(text []byte) *x509.CertPool {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(bytes.TrimPrefix(text, []byte("\ufeff"))) {
		return nil
	}
	return pool
}

var endLine = regexp.MustCompile(`-----END [^-\n]+-----`)

// isTruncated reports whether the text ends within a PEM block, which the parser would skip silently.
func isTruncated(text []byte) bool {
	begin := []byte("-----BEGIN")
	if last := text[bytes.LastIndexByte(text, '\n')+1:]; len(last) > 0 && bytes.HasPrefix(begin, last) {
		return true
	}
	return !endLine.Match(text[max(bytes.LastIndex(text, begin), 0):])
}
