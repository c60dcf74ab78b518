package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// An endpoint is a pod of a service.
type endpoint struct {
	pod            *pod
	ready, serving bool
}

// A view is what the API server says of all services at one time.
type view struct {
	at        time.Time
	endpoints map[string][]endpoint
}

// observe keeps what the services were, for those who learn it late.
func (c *cluster) observe(ctx context.Context) {
	for harness.Sleep(ctx, 50*time.Millisecond) == nil {
		c.mu.Lock()
		now := view{time.Now(), map[string][]endpoint{}}
		for name, s := range c.services {
			for _, p := range c.pods {
				if selects(s.Spec.Selector, p.Metadata.Labels) {
					now.endpoints[name] = append(now.endpoints[name], endpoint{p, p.ready(), p.serving()})
				}
			}
		}
		c.views = append(c.views, now)
		if len(c.views) > 2000 {
			c.views = c.views[1000:]
		}
		c.mu.Unlock()
	}
}

// seen returns the services as they were some time ago.
func (c *cluster) seen(ago time.Duration) map[string][]endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := len(c.views) - 1; i >= 0; i-- {
		if time.Since(c.views[i].at) >= ago {
			return c.views[i].endpoints
		}
	}
	return nil
}

func selects(selector, labels map[string]string) bool {
	for name, value := range selector {
		if labels[name] != value {
			return false
		}
	}
	return len(selector) > 0
}

// choose returns where a new connection goes, as kube-proxy decides it.
func (c *cluster) choose(s *service, port servicePort) (string, error) {
	var ready, serving []endpoint
	for _, e := range c.seen(c.serviceDelay)[s.Metadata.Name] {
		if e.ready || s.Spec.PublishNotReadyAddresses {
			ready = append(ready, e)
		} else if e.serving {
			serving = append(serving, e)
		}
	}
	if len(ready) == 0 {
		ready = serving // pods that end are better than nothing
	}
	if len(ready) == 0 {
		return "", fmt.Errorf("the service %s has no pod that is ready", s.Metadata.Name)
	}
	chosen := ready[rand.IntN(len(ready))].pod
	number, err := chosen.containers[0].port(port.TargetPort)
	return net.JoinHostPort(chosen.address, fmt.Sprint(number)), err
}

// balance accepts the connections of a service, and passes each on to a pod. Where kube-proxy refuses a connection,
// this one ends it before the first byte.
func (c *cluster) balance(ctx context.Context, s *service) error {
	address := s.Spec.ClusterIP
	if err := ip("address add " + address + "/32 dev lo"); err != nil {
		return err
	}
	for _, port := range s.Spec.Ports {
		listener, err := net.Listen("tcp", net.JoinHostPort(address, fmt.Sprint(port.Port)))
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { listener.Close() })
		go func() {
			for {
				client, err := listener.Accept()
				if err != nil {
					return
				}
				go c.connect(s, port, client.(*net.TCPConn))
			}
		}()
	}
	return nil
}

func (c *cluster) connect(s *service, port servicePort, client *net.TCPConn) {
	defer client.Close()
	target, err := c.choose(s, port)
	var conn net.Conn
	if err == nil {
		conn, err = net.DialTimeout("tcp", target, time.Minute)
	}
	if err != nil {
		c.log("a connection to %s:%d fails: %v", s.Metadata.Name, port.Port, err)
		_ = client.SetLinger(0)
		return
	}
	server := conn.(*net.TCPConn)
	defer server.Close()
	forwards, back := make(chan struct{}), make(chan struct{})
	pass := func(to, from *net.TCPConn, done chan<- struct{}) {
		defer close(done)
		if _, err := io.Copy(to, from); err != nil {
			for _, end := range []*net.TCPConn{to, from} { // one of them was reset
				_ = end.SetLinger(0)
				end.Close()
			}
			return
		}
		_ = to.CloseWrite()
	}
	go pass(server, client, forwards)
	go pass(client, server, back)
	<-forwards
	<-back
}
