package ingress

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Proxies are networks of proxies that say for whom they call. Nobody else is believed.
type Proxies []netip.Prefix

// ParseProxies reads addresses and networks.
func ParseProxies(texts []string) (all Proxies, err error) {
	for _, text := range texts {
		network, err := netip.ParsePrefix(text)
		if address, addressErr := netip.ParseAddr(text); addressErr == nil && address.Zone() == "" {
			address = address.Unmap()
			network, err = netip.PrefixFrom(address, address.BitLen()), nil
		}
		if err != nil || network.Addr().Is4In6() {
			return nil, fmt.Errorf("invalid address %q: expected an IP address or a CIDR range such as 10.0.0.0/8", text)
		}
		all = append(all, network.Masked())
	}
	return all, nil
}

func (p Proxies) has(address netip.Addr) bool {
	return slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(address) })
}

// Origin returns for whom a proxy calls, as the values of X-Forwarded-For say: each proxy adds the address of its own
// caller behind what that has sent. So the last address that is no proxy's is true, and whatever stands before it can be
// made up. A caller that is no proxy calls for himself.
func (p Proxies) Origin(caller Caller, forwardedFor []string) Caller {
	tcp, ok := caller.Addr.(*net.TCPAddr)
	if !ok || !p.has(tcp.AddrPort().Addr().Unmap().WithZone("")) {
		return caller
	}
	entries := strings.Split(strings.Join(forwardedFor, ","), ",")
	for i := len(entries) - 1; i >= 0; i-- {
		address, ok := parseForwarded(strings.TrimSpace(entries[i]))
		if !ok {
			break // what stands before it came through somebody unknown
		}
		caller.Addr = &net.IPAddr{IP: address.AsSlice()}
		if !p.has(address) {
			break
		}
	}
	return caller
}

// parseForwarded reads an address, which may have a port.
func parseForwarded(text string) (netip.Addr, bool) {
	address, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"))
	if err != nil {
		withPort, portErr := netip.ParseAddrPort(text)
		address, err = withPort.Addr(), portErr
	}
	return address.Unmap().WithZone(""), err == nil
}
