package signin

import (
	"errors"
	"net/netip"
	"net/url"
	"testing"
)

func TestCheckIssuer(t *testing.T) {
	for _, c := range []struct {
		issuer, allowed string
		want            error
	}{
		{"https://id.example.com", "", nil},
		{"https://10.0.0.5", "", errPrivate},
		{"https://[::ffff:10.0.0.5]", "", errPrivate},
		{"https://[fd00::1]:8443/realms/corp", "10.0.0.0/8", errPrivate},
		{"http://10.0.0.5:8080", "10.0.0.0/8", nil},
		{"https://LocalHost", "10.0.0.0/8", errPrivate},
		{"http://localhost:8080", "127.0.0.1/32", nil},
		{"http://localhost:8080", "::1/128", nil},
		{"http://keycloak", "", errPlain},
		{"http://keycloak", "10.0.0.0/8", nil},
	} {
		var cfg Config
		if c.allowed != "" {
			cfg.PrivateIssuers = []netip.Prefix{netip.MustParsePrefix(c.allowed)}
		}
		issuer, err := url.Parse(c.issuer)
		if err != nil {
			t.Fatal(err)
		}
		if err := New(cfg).CheckIssuer(issuer); !errors.Is(err, c.want) {
			t.Errorf("%s with %q: got %v, want %v", c.issuer, c.allowed, err, c.want)
		}
	}
}
