package signin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const (
	requestTimeout       = 10 * time.Second
	maxAnswerBytes       = 256 << 10
	maxAnswerHeaderBytes = 32 << 10
	maxRedirects         = 3
)

var (
	errPrivate   = errors.New("the host has a private address: an operator can allow it with --private-issuers")
	errPlain     = errors.New("HTTPS is required: plain HTTP is allowed only for the networks in --private-issuers")
	errRedirects = fmt.Errorf("more than %d redirects", maxRedirects)
	errDowngrade = errors.New("a redirect from HTTPS to HTTP is not allowed")
)

// A transport chooses the way of each request, also after a redirect. It keeps no connections: requests are rare, and tenants could
// name hosts without end.
type transport struct {
	plain, encrypted *http.Transport
	proxied          *http.Transport // nil without a proxy
	allowed          networks
	lookUp           func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

func newClient(cfg Config) *http.Client {
	t := &transport{allowed: cfg.PrivateIssuers, lookUp: net.DefaultResolver.LookupNetIP}
	with := func(dialer *net.Dialer) *http.Transport {
		dialer.Timeout = requestTimeout // a dial outlasts its request
		return &http.Transport{
			DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{RootCAs: cfg.RootCAs}, TLSHandshakeTimeout: requestTimeout,
			DisableKeepAlives: true, MaxResponseHeaderBytes: maxAnswerHeaderBytes,
		}
	}
	t.plain, t.encrypted = with(t.guarded(false)), with(t.guarded(true))
	if cfg.Proxy != nil {
		t.proxied = with(new(net.Dialer)) // the operator has named its address
		t.proxied.Proxy = http.ProxyURL(cfg.Proxy)
	}
	return &http.Client{Transport: t, Timeout: requestTimeout, CheckRedirect: checkRedirect}
}

// guarded judges the very address that is about to be dialled. So a name gains nothing if it changes its address.
func (t *transport) guarded(encrypted bool) *net.Dialer {
	return &net.Dialer{Control: func(_, address string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		return checkAddress(to.Addr(), encrypted, t.allowed)
	}}
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	way, err := t.wayOf(r)
	if err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	response, err := way.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxAnswerBytes) // counts what is unpacked
	}
	return response, err
}

func (t *transport) wayOf(r *http.Request) (*http.Transport, error) {
	switch {
	case r.URL.Scheme != "https":
		return t.plain, nil
	case t.proxied == nil:
		return t.encrypted, nil
	}
	// The proxy looks the name up again, and may be the only one who can. So it has to refuse private addresses too.
	addresses, _ := t.lookUp(r.Context(), "ip", r.URL.Hostname())
	switch {
	case slices.ContainsFunc(addresses, t.allowed.has):
		return t.encrypted, nil
	case slices.ContainsFunc(addresses, func(a netip.Addr) bool { return !isPublic(a.Unmap()) }):
		return nil, errPrivate
	}
	return t.proxied, nil
}

func checkRedirect(next *http.Request, before []*http.Request) error {
	switch {
	case before[0].Method != http.MethodGet: // it may have secrets
		return http.ErrUseLastResponse
	case len(before) > maxRedirects:
		return errRedirects
	case next.URL.Scheme != "https" && before[len(before)-1].URL.Scheme == "https":
		return errDowngrade
	}
	return nil
}

// explain says why a request failed. Tenants read that, so it has no addresses of the node's network, and nothing that the other
// side has sent.
func explain(err error) error {
	for _, own := range []error{errPrivate, errPlain, errRedirects, errDowngrade} {
		if errors.Is(err, own) {
			return own
		}
	}
	var network net.Error
	switch {
	case errors.As(err, new(*http.MaxBytesError)):
		return fmt.Errorf("the response exceeds %d bytes", maxAnswerBytes)
	case errors.As(err, new(*net.DNSError)):
		return errors.New("the node cannot resolve the host name")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return errors.New("the TLS certificate has expired, does not match the host name, or has an untrusted CA: an operator can add a CA with --issuer-ca")
	case errors.Is(err, context.Canceled):
		return errClosed
	case errors.As(err, &network) && network.Timeout():
		return errors.New("the request timed out: if the node needs a proxy, an operator can set --issuer-proxy")
	case errors.Is(err, syscall.ECONNREFUSED):
		return errors.New("connection refused")
	}
	return errors.New("the connection failed, or the response is not HTTP")
}
