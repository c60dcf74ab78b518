package signin

import (
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

var (
	// internet6 has all of IPv6 that the internet routes. Outside it are loopback, link-local, unique local and multicast addresses, and
	// those that stand for one of IPv4 (mapped, NAT64).
	internet6 = netip.MustParsePrefix("2000::/3")
	loopback4 = netip.MustParsePrefix("127.0.0.0/8")
	// special are the other networks in which no issuer of the internet can be.
	special = networks{
		netip.MustParsePrefix("0.0.0.0/8"),        // this machine
		netip.MustParsePrefix("10.0.0.0/8"),       // private
		netip.MustParsePrefix("100.64.0.0/10"),    // carriers' NAT
		netip.MustParsePrefix("127.0.0.0/8"),      // loopback
		netip.MustParsePrefix("168.63.129.16/32"), // Azure's service for its machines
		netip.MustParsePrefix("169.254.0.0/16"),   // link-local, where clouds keep a machine's credentials
		netip.MustParsePrefix("172.16.0.0/12"),    // private
		netip.MustParsePrefix("192.0.0.0/24"),     // protocols
		netip.MustParsePrefix("192.0.2.0/24"),     // examples
		netip.MustParsePrefix("192.88.99.0/24"),   // 6to4
		netip.MustParsePrefix("192.168.0.0/16"),   // private
		netip.MustParsePrefix("198.18.0.0/15"),    // benchmarks
		netip.MustParsePrefix("198.51.100.0/24"),  // examples
		netip.MustParsePrefix("203.0.113.0/24"),   // examples
		netip.MustParsePrefix("224.0.0.0/3"),      // multicast, reserved and broadcast
		netip.MustParsePrefix("2001::/23"),        // protocols, such as Teredo
		netip.MustParsePrefix("2001:db8::/32"),    // examples
		netip.MustParsePrefix("2002::/16"),        // 6to4
		netip.MustParsePrefix("3fff::/20"),        // examples
	}
)

type networks []netip.Prefix

func (n networks) has(address netip.Addr) bool {
	address = address.Unmap().WithZone("")
	return slices.ContainsFunc(n, func(network netip.Prefix) bool { return network.Contains(address) })
}

func isPublic(address netip.Addr) bool {
	return (address.Is4() || internet6.Contains(address)) && !special.has(address)
}

// checkAddress fails if a node must not connect to an address for a tenant.
func checkAddress(address netip.Addr, encrypted bool, allowed networks) error {
	switch {
	case allowed.has(address):
		return nil
	case !isPublic(address):
		return errPrivate
	case !encrypted:
		return errPlain
	}
	return nil
}

// CheckIssuer fails if the URL of an issuer shows that the node will not connect to it. It resolves no name, because the address can change
// before the node connects.
func (v *Verifier) CheckIssuer(issuer *url.URL) error {
	encrypted := issuer.Scheme == "https"
	if address, err := netip.ParseAddr(issuer.Hostname()); err == nil {
		return checkAddress(address.Unmap(), encrypted, v.allowed)
	}
	if strings.EqualFold(issuer.Hostname(), "localhost") && !slices.ContainsFunc(v.allowed, hasLoopback) {
		return errPrivate
	}
	if !encrypted && len(v.allowed) == 0 {
		return errPlain
	}
	return nil
}

func hasLoopback(network netip.Prefix) bool {
	return network.Overlaps(loopback4) || network.Contains(netip.IPv6Loopback())
}

// IsAddressDenied reports whether a request failed because --private-issuers does not list its address. A retry does not help.
func IsAddressDenied(err error) bool {
	return errors.Is(err, errPrivate) || errors.Is(err, errPlain)
}
