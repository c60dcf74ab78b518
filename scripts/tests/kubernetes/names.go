package main

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/miekg/dns"
)

const (
	namespace     = "permissions"
	clusterDomain = "cluster.local"
	// resolvConf makes programs look up names as in a pod.
	resolvConf = "search " + namespace + ".svc." + clusterDomain + " svc." + clusterDomain + " " + clusterDomain + "\nnameserver " + dnsAddress + "\noptions ndots:5\n"
)

// lookUp returns the addresses of a name, and whether there is such a name.
func (c *cluster) lookUp(name string) (addresses []string, exists bool) {
	name, inside := strings.CutSuffix(strings.ToLower(name), "."+namespace+".svc."+clusterDomain+".")
	if !inside {
		return nil, false
	}
	host, service, ofPod := strings.Cut(name, ".")
	if !ofPod {
		service = name
	}
	c.mu.Lock()
	s := c.services[service]
	c.mu.Unlock()
	if s == nil {
		return nil, false
	}
	if !s.headless() {
		return []string{s.Spec.ClusterIP}, !ofPod
	}
	for _, e := range c.seen(c.dnsDelay)[service] {
		if (e.ready || s.Spec.PublishNotReadyAddresses) && (!ofPod || e.pod.name == host) {
			addresses = append(addresses, e.pod.address)
		}
	}
	return addresses, len(addresses) > 0
}

// serveNames answers questions for names as the DNS server of a cluster does.
func (c *cluster) serveNames(ctx context.Context) error {
	answer := func(w dns.ResponseWriter, question *dns.Msg) {
		reply := new(dns.Msg).SetReply(question)
		reply.Authoritative = true
		if len(question.Question) == 1 {
			q := question.Question[0]
			addresses, exists := c.lookUp(q.Name)
			if !exists {
				reply.Rcode = dns.RcodeNameError
			}
			for _, address := range addresses {
				if q.Qtype == dns.TypeA {
					header := dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 5}
					reply.Answer = append(reply.Answer, &dns.A{Hdr: header, A: net.ParseIP(address)})
				}
			}
		}
		_ = w.WriteMsg(reply) // who asked asks again
	}
	listening := make(chan error, 2)
	for _, network := range []string{"udp", "tcp"} {
		server := &dns.Server{Addr: dnsAddress + ":53", Net: network, Handler: dns.HandlerFunc(answer), NotifyStartedFunc: func() { listening <- nil }}
		go func() {
			if err := server.ListenAndServe(); err != nil {
				listening <- fmt.Errorf("DNS: %w", err)
			}
		}()
		context.AfterFunc(ctx, func() { _ = server.Shutdown() })
	}
	for range 2 {
		select {
		case err := <-listening:
			if err != nil {
				return err
			}
		case <-time.After(10 * time.Second):
			return fmt.Errorf("DNS: it does not listen")
		}
	}
	return nil
}
