package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/url"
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
	all := []*certificate{}
	for _, wanted := range i.issued {
		all = append(all, wanted)
	}
	i.mu.Unlock()
	for _, wanted := range all {
		if err := i.write(c, wanted); err != nil {
			return err
		}
	}
	return nil
}

func (i *issuer) write(c *cluster, wanted *certificate) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.authority == nil {
		key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return err
		}
		template := &x509.Certificate{
			SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority of the cluster"}, IsCA: true, BasicConstraintsValid: true,
			NotBefore: time.Now().Add(-time.Minute), NotAfter: time.Now().AddDate(10, 0, 0), KeyUsage: x509.KeyUsageCertSign,
		}
		signed, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			return err
		}
		if i.authority, err = x509.ParseCertificate(signed); err != nil {
			return err
		}
		i.key = key
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 100))
	if err != nil {
		return err
	}
	lasts := 90 * 24 * time.Hour
	if wanted.Spec.Duration != "" {
		if lasts, err = time.ParseDuration(wanted.Spec.Duration); err != nil {
			return err
		}
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: wanted.Spec.CommonName}, DNSNames: wanted.Spec.DNSNames,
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
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, i.authority, key.Public(), i.key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	encode := func(kind string, der []byte) string {
		return base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	secret := &stored{Kind: "Secret", Metadata: meta{Name: wanted.Spec.SecretName}, Data: map[string]string{
		"tls.crt": encode("CERTIFICATE", signed), "tls.key": encode("EC PRIVATE KEY", private), "ca.crt": encode("CERTIFICATE", i.authority.Raw),
	}}
	c.log("the certificate %s is written", wanted.Metadata.Name)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stored["Secret/"+wanted.Spec.SecretName] = secret
	return nil
}
