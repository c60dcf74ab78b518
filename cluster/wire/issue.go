package wire

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"regexp"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/fileutil"
)

// clockSkew is how far a clock may be behind that of the machine that makes a certificate. One that takes
// local time for UTC is wrong by up to 14 hours.
const clockSkew = 24 * time.Hour

var hostName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([A-Za-z0-9_-]*[A-Za-z0-9_])?)*$`)

// CheckHost says why a certificate cannot be for a host.
func CheckHost(host string) error {
	ip := net.ParseIP(host)
	switch {
	case ip != nil && ip.IsUnspecified():
		return fmt.Errorf("clients cannot connect to the address %q: use the node's own address", host)
	case ip == nil && (len(host) > 253 || !hostName.MatchString(host)):
		return fmt.Errorf("invalid host %q: expected a host name or IP address, without a port", host)
	}
	return nil
}

// NewTemplate returns what all certificates have in common that remit makes.
func NewTemplate(subject string, end time.Time) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	return &x509.Certificate{
		SerialNumber: serial,
		Subject:      pkix.Name{Organization: []string{"remit"}, CommonName: subject},
		NotBefore:    time.Now().Add(-clockSkew),
		NotAfter:     end,
	}, nil
}

// MakeNode turns a template into that of a node, which clients reach by hosts that CheckHost takes.
func MakeNode(template *x509.Certificate, id uuid.UUID, hosts []string) {
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	template.URIs = append(template.URIs, NodeURI(id))
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
}

// Sign makes a key, and a certificate for it that an authority signs. Without one, the key signs it itself.
func Sign(template *x509.Certificate, authority *tls.Certificate) (made tls.Certificate, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return made, err
	}
	made.PrivateKey = key
	if authority == nil {
		authority = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, authority.Leaf, key.Public(), authority.PrivateKey)
	if err != nil {
		return made, err
	}
	made.Certificate = [][]byte{der}
	made.Leaf, err = x509.ParseCertificate(der)
	return made, err
}

// ReadAuthority reads the key of an authority, and finds its certificate in a file that may hold others too. If an
// authority was renewed with the same key, it takes the certificate that ends last.
func ReadAuthority(certFile, keyFile string) (*tls.Certificate, error) {
	certificates, err := ReadCertificates(certFile)
	if err != nil {
		return nil, err
	}
	key, err := fileutil.ReadPEM(keyFile)
	if err != nil {
		return nil, fmt.Errorf("read the CA key: %w", err)
	}
	if bytes.Contains(key, []byte("ENCRYPTED")) { // PKCS#8 says so in the first line, and older forms in a header
		return nil, fmt.Errorf("the CA key %s is protected by a passphrase: decrypt it with openssl pkey -in %[1]s -out FILE", keyFile)
	}
	var found *tls.Certificate
	var refused error
	for _, certificate := range certificates {
		pair, err := tls.X509KeyPair(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw}), key)
		switch {
		case err != nil:
			refused = err
		case found == nil || certificate.NotAfter.After(found.Leaf.NotAfter):
			found = &pair
		}
	}
	switch {
	case found == nil:
		return nil, fmt.Errorf("%s does not match any CA certificate in %s: %s", keyFile, certFile, strings.TrimPrefix(refused.Error(), "tls: "))
	case !found.Leaf.IsCA:
		return nil, fmt.Errorf("%s is not a CA certificate", certFile)
	}
	return found, nil
}

// ReadCertificates reads a file of authorities. Two of them in one file let all nodes go from one to the next.
func ReadCertificates(file string) (found []*x509.Certificate, err error) {
	b, err := fileutil.ReadPEM(file)
	if err != nil {
		return nil, fmt.Errorf("read the CA certificate: %w", err)
	}
	for {
		var block *pem.Block
		if block, b = pem.Decode(b); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("read certificate %d of %s: %w", len(found)+1, file, err)
		}
		found = append(found, certificate)
	}
	switch {
	case len(found) == 0:
		return nil, fmt.Errorf("%s contains no PEM certificate", file)
	case bytes.Contains(b, []byte("-----BEGIN")):
		return nil, fmt.Errorf("%s is truncated or corrupt after certificate %d", file, len(found))
	}
	return found, nil
}
