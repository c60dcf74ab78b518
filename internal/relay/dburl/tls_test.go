package dburl

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// protectionOf describes the weakest connection that pgx would accept.
func protectionOf(config *pgconn.Config) string {
	c := config.TLSConfig
	switch {
	case len(config.Fallbacks) > 0:
		return "optional"
	case c == nil:
		return "none"
	case c.InsecureSkipVerify && c.VerifyPeerCertificate == nil:
		return "encrypted"
	}
	protection := "system CA"
	if c.RootCAs != nil {
		protection = "own CA"
	}
	if !c.InsecureSkipVerify {
		protection += " and name"
	}
	if c.MinVersion == tls.VersionTLS13 {
		protection += " in 1.3"
	}
	return protection
}

func writeCertificate(t *testing.T, certificateFile, keyFile string) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	must(err)
	certificate, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), public, private)
	must(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(err)
	must(os.WriteFile(certificateFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o600))
	must(os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
}

func TestTLS(t *testing.T) {
	isolate(t)
	t.Chdir(t.TempDir())
	if err := os.Mkdir("prisma", 0o700); err != nil {
		t.Fatal(err)
	}
	writeCertificate(t, "prisma/ca.pem", "ca.key")
	writeCertificate(t, "client.pem", "client.key")
	for text, want := range map[string]string{
		"postgres://h":                                 "optional",
		"postgres://h?sslmode=disable":                 "none",
		"postgres://h?sslMode=require":                 "encrypted",
		"postgres://h?sslmode=no-verify":               "encrypted",
		"postgres://h?requiressl=1":                    "encrypted",
		"postgres://h?ssl=true&sslmode=disable":        "encrypted",
		"postgres://h?sslmode=verify-full&ssl=true":    "system CA and name",
		"postgresql+asyncpg://h?ssl=require":           "encrypted",
		"postgresql+asyncpg://h?ssl=verify_full":       "system CA and name",
		"postgresql+asyncpg://h?ssl=True":              "system CA and name",
		"jdbc:postgresql://h?ssl":                      "system CA and name",
		"jdbc:postgresql://h?ssl=true&sslmode=require": "encrypted",

		"postgres://h?sslaccept=strict":                                                  "system CA and name",
		"postgres://h?sslaccept=strict&sslmode=disable":                                  "none",
		"postgres://h?sslaccept=strict&sslmode=require&sslcert=ca.pem":                   "own CA and name",
		"postgres://h?sslmode=require&sslcert=client.pem&sslrootcert=client.pem":         "own CA",
		"postgres://h?sslmode=require&sslcert=../client.pem":                             "own CA",
		"postgres://h?sslmode=require&sslcert=ca.pem&sslaccept=accept_invalid_certs":     "encrypted",
		"postgres://h?sslmode=verify-full&sslcert=ca.pem&sslaccept=accept_invalid_certs": "own CA and name",
		"postgres://h?sslmode=verify-full&sslcert=client.pem&sslkey=client.key":          "system CA and name",
		"postgres://h?sslmode=verify-full&ssl_min_protocol_version=TLSv1.3":              "system CA and name in 1.3",
	} {
		config, err := mustParse(t, text).PoolConfig()
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got := protectionOf(&config.ConnConfig.Config); got != want || len(config.ConnConfig.RuntimeParams) > 0 {
			t.Errorf("%s: got %q with the settings %q, want %q", text, got, config.ConnConfig.RuntimeParams, want)
		}
	}
}

func TestChannelBinding(t *testing.T) {
	for _, text := range []string{"postgres://h?channel_binding=require", "jdbc:postgresql://h?channelBinding=require"} {
		config, err := mustParse(t, text).PoolConfig()
		if err != nil || config.ConnConfig.ChannelBinding != "require" {
			t.Errorf("%s does not require it: %v", text, err)
		}
	}
}
