package main

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"
)

// certificateCRD lets the API server store certificates.
const certificateCRD = `{"metadata": {"name": "certificates.cert-manager.io"}, "spec": {
	"group": "cert-manager.io", "scope": "Namespaced", "names": {"kind": "Certificate", "plural": "certificates"},
	"versions": [{"name": "v1", "served": true, "storage": true,
		"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`

// A certificate is what cert-manager is asked for.
type certificate struct {
	Metadata meta
	Spec     struct {
		SecretName  string
		CommonName  string
		DNSNames    []string
		IPAddresses []string
		URIs        []string
		Usages      []string
		Duration    string
	}
}

// An issuer writes the Secrets of certificates as cert-manager does.
type issuer struct {
	delay time.Duration // until there is a Secret

	mu        sync.Mutex
	authority *x509.Certificate
	key       *ecdsa.PrivateKey
	issued    map[string]*certificate
}

// issue makes a certificate, after a while, and once for each manifest.
func (i *issuer) issue(c *cluster, wanted *certificate) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.issued == nil {
		i.issued = map[string]*certificate{}
	}
	known := i.issued[wanted.Metadata.Name]
	i.issued[wanted.Metadata.Name] = wanted
	if known != nil && fmt.Sprint(known.Spec) == fmt.Sprint(wanted.Spec) {
		return
	}
	time.AfterFunc(i.delay, func() {
		if err := i.write(c, wanted); err != nil {
			c.fail(fmt.Errorf("certificate %s: %w", wanted.Metadata.Name, err))
		}
	})
}

// renew makes all certificates anew.
func (i *issuer) renew(c *cluster) error {
	i.mu.Lock()
	all := slices.Collect(maps.Values(i.issued))
	i.mu.Unlock()
	for _, wanted := range all {
		if err := i.write(c, wanted); err != nil {
			return err
		}
	}
	return nil
}

// newKey returns a private key, and the same as PEM.
func newKey() (*ecdsa.PrivateKey, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

// sign returns a certificate for a new key, and that key as PEM. The first certificate signs itself, and becomes the CA.
func (i *issuer) sign(template *x509.Certificate) (signed, private []byte, err error) {
	key, private, err := newKey()
	if err != nil {
		return nil, nil, err
	}
	if signed, err = x509.CreateCertificate(rand.Reader, template, cmp.Or(i.authority, template), key.Public(), cmp.Or(i.key, key)); err != nil {
		return nil, nil, err
	}
	if i.authority == nil {
		i.key = key
		i.authority, err = x509.ParseCertificate(signed)
	}
	return signed, private, err
}

func (i *issuer) write(c *cluster, wanted *certificate) (err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.authority == nil {
		if _, _, err := i.sign(&x509.Certificate{
			Subject: pkix.Name{CommonName: "authority of the cluster"}, IsCA: true, BasicConstraintsValid: true,
			NotBefore: time.Now().Add(-time.Minute), NotAfter: time.Now().AddDate(10, 0, 0), KeyUsage: x509.KeyUsageCertSign,
		}); err != nil {
			return err
		}
	}
	lasts := 90 * 24 * time.Hour
	if wanted.Spec.Duration != "" {
		if lasts, err = time.ParseDuration(wanted.Spec.Duration); err != nil {
			return err
		}
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: wanted.Spec.CommonName}, DNSNames: wanted.Spec.DNSNames,
		NotBefore: time.Now(), NotAfter: time.Now().Add(lasts),
	}
	for _, address := range wanted.Spec.IPAddresses {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(address))
	}
	for _, text := range wanted.Spec.URIs {
		uri, err := url.Parse(text)
		if err != nil {
			return err
		}
		template.URIs = append(template.URIs, uri)
	}
	usages := wanted.Spec.Usages
	if usages == nil {
		usages = []string{"digital signature", "key encipherment"}
	}
	for _, usage := range usages {
		switch usage {
		case "digital signature", "signing":
			template.KeyUsage |= x509.KeyUsageDigitalSignature
		case "key encipherment":
			template.KeyUsage |= x509.KeyUsageKeyEncipherment
		case "server auth":
			template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		case "client auth":
			template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
		default:
			return fmt.Errorf("the stand-in does not know the usage %q", usage)
		}
	}
	signed, private, err := i.sign(template)
	if err != nil {
		return err
	}
	encode := func(der []byte) string {
		return base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	secret := &stored{Kind: "Secret", Metadata: meta{Name: wanted.Spec.SecretName}, Data: map[string]string{
		"tls.crt": encode(signed), "tls.key": base64.StdEncoding.EncodeToString(private), "ca.crt": encode(i.authority.Raw),
	}}
	c.log("the certificate %s is written", wanted.Metadata.Name)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stored["Secret/"+wanted.Spec.SecretName] = secret
	return nil
}
