package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// probe runs the probes of a container until it ends. It closes unhealthy if the container has to be restarted.
func (r *runner) probe(alive context.Context, unhealthy chan<- struct{}) {
	if r.ReadinessProbe == nil {
		r.ready.Store(true)
	} else {
		go r.watch(alive, r.ReadinessProbe, func(healthy bool) bool {
			if alive.Err() == nil && r.ready.Swap(healthy) != healthy {
				r.pod.cluster.log("%s is ready: %t", r.pod.name, healthy)
			}
			return true
		})
	}
	if r.LivenessProbe != nil {
		r.watch(alive, r.LivenessProbe, func(healthy bool) bool {
			if healthy || r.pod.terminating() {
				return true
			}
			r.pod.cluster.log("%s: the container %s does not live", r.pod.name, r.Name)
			close(unhealthy)
			return false
		})
	}
}

// watch asks again and again, and says what a container is after enough equal answers, as long as that returns true.
func (r *runner) watch(alive context.Context, p *probe, say func(healthy bool) bool) {
	successes, failures := 0, 0
	for next := time.Now(); ; {
		ctx, cancel := context.WithTimeout(alive, seconds(p.TimeoutSeconds))
		err := r.handle(ctx, p)
		cancel()
		if alive.Err() != nil {
			return
		}
		if err == nil {
			successes, failures = successes+1, 0
		} else {
			successes, failures = 0, failures+1
		}
		if successes >= p.SuccessThreshold && !say(true) {
			return
		}
		if failures >= p.FailureThreshold && !say(false) {
			return
		}
		next = next.Add(seconds(p.PeriodSeconds))
		if now := time.Now(); next.Before(now) {
			next = now // a slow answer does not bring several at once
		}
		if harness.Sleep(alive, time.Until(next)) != nil {
			return
		}
	}
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// prober asks as the kubelet does, which believes every certificate.
var prober = &http.Client{
	Transport:     &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// handle runs a probe once.
func (r *runner) handle(ctx context.Context, h *probe) error {
	switch {
	case h.HTTPGet != nil:
		port, err := r.port(h.HTTPGet.Port)
		if err != nil {
			return err
		}
		url := fmt.Sprintf("%s://%s:%d%s", strings.ToLower(h.HTTPGet.Scheme), r.pod.address, port, h.HTTPGet.Path)
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		request.Header.Set("User-Agent", "kube-probe/1.34")
		answer, err := prober.Do(request)
		if err != nil {
			return err
		}
		answer.Body.Close()
		if answer.StatusCode >= 400 {
			return errors.New(answer.Status)
		}
		return nil
	case h.TCPSocket != nil:
		port, err := r.port(h.TCPSocket.Port)
		if err != nil {
			return err
		}
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", fmt.Sprintf("%s:%d", r.pod.address, port))
		if err == nil {
			conn.Close()
		}
		return err
	}
	return errors.New("the stand-in does not know this handler")
}

// port finds a port by its number or its name.
func (r *runner) port(of any) (int, error) {
	if number, ok := of.(float64); ok {
		return int(number), nil
	}
	for _, port := range r.Ports {
		if port.Name == of {
			return port.ContainerPort, nil
		}
	}
	return 0, fmt.Errorf("the container %s has no port %v", r.Name, of)
}
