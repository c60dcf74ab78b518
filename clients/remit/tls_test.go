package remit

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/test/bufconn"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// selfSigned returns a certificate that is its own CA, and its PEM text.
func selfSigned(t *testing.T, name, ip string) (tls.Certificate, string) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.ParseIP(ip)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func TestNewConnectionsFollowTheCAFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("REMIT_TLS_CA", "ca.pem")
	t.Chdir(dir)
	synctest.Test(t, func(t *testing.T) {
		old, oldPEM := selfSigned(t, "old", "127.0.0.1")
		next, nextPEM := selfSigned(t, "next", "127.0.0.1")
		misnamed, misnamedPEM := selfSigned(t, "misnamed", "127.0.0.2")
		const missing = "missing"
		write := func(text string) {
			file := filepath.Join(dir, "ca.pem")
			err := os.WriteFile(file, []byte(text), 0o600)
			if text == missing {
				err = os.Remove(file)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		write(oldPEM)
		var listener atomic.Pointer[bufconn.Listener]
		dial := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.Load().DialContext(ctx) })
		client, err := New(Config{Addresses: []string{"127.0.0.1:1"}, Key: "key", DialOptions: []grpc.DialOption{dial}})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		t.Chdir(t.TempDir())

		for i, step := range []struct {
			file    string
			node    tls.Certificate
			failure string
		}{
			{oldPEM, old, ""},
			{oldPEM, next, "unknown authority"},
			{oldPEM + nextPEM, next, ""},
			{"", next, ""},
			{oldPEM[:100], next, ""},
			{oldPEM + nextPEM[:7], next, ""},
			{oldPEM + nextPEM[:100], next, ""},
			{oldPEM + nextPEM[:len(nextPEM)-3], next, ""},
			{missing, next, ""},
			{nextPEM, old, "unknown authority"},
			{missing, old, "unknown authority"},
			{misnamedPEM, misnamed, "not 127.0.0.1"},
		} {
			write(step.file)
			server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&step.node)),
				grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
					return stream.SendMsg(&permissionsv1.CheckPermissionResponse{Passed: true, Token: tokenAt(0, 1)})
				}))
			listener.Store(bufconn.Listen(1 << 16))
			go func(l net.Listener) { _ = server.Serve(l) }(listener.Load())
			_, err := client.Check(t.Context(), Principal("anna"), "read", "/a")
			if (err == nil) != (step.failure == "") || err != nil && !strings.Contains(err.Error(), step.failure) {
				t.Errorf("step %d: got %v, want %q", i, err, step.failure)
			}
			server.Stop()
			synctest.Wait()
		}
	})
}
