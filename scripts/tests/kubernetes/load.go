package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const serviceHost = "remit." + namespace + ".svc"

// A load is what applications do all the time, through the service. They do not repeat a call that failed.
type load struct {
	harness.Client
	url   string
	trust *tls.Config

	mu      sync.Mutex
	granted []string // resources, by acknowledged writes
}

// connect returns a load that has not started, once the service responds.
func (s *stage) connect(ctx context.Context) (*load, error) {
	secret, err := s.values("Secret", "remit", false)
	if err != nil {
		return nil, err
	}
	ca := secret["ca.pem"]
	if ca == "" { // it is that of cert-manager
		issued, err := s.values("Secret", "remit-0-tls", false)
		if err != nil {
			return nil, err
		}
		ca = issued["ca.crt"]
	}
	trust := harness.TrustPEM([]byte(ca))
	conn, err := harness.Dial(serviceHost+":7601", trust)
	if err != nil {
		return nil, err
	}
	l := &load{Client: harness.NewClient(secret["root-key"], conn), url: "https://" + serviceHost + ":7600", trust: trust}
	// The service may not know yet that the nodes are ready.
	return l, harness.Retry(ctx, 20*time.Second, 200*time.Millisecond, "the service does not respond", func() error {
		return cmp.Or(l.CreatePermissions(ctx, harness.Permission), l.note("/always", l.Grant(ctx, "ann", "/always")))
	})
}

// underLoad lets applications call while something happens. It fails if one of their calls does, or if an acknowledged grant is missing.
func (s *stage) underLoad(ctx context.Context, happen func() error) (*load, error) {
	l, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	// The REST checks carry no token, so a follower may deny them until it has applied the first grant.
	for _, p := range s.nodes() {
		if err := s.until(ctx, p.name+" has the first grant", func() error { return l.checkLocally(ctx, p, "/always") }); err != nil {
			return nil, err
		}
	}
	calls := l.calls()
	var failures atomic.Int32
	callers := harness.Load{Callers: len(calls), Pause: 50 * time.Millisecond, Timeout: 20 * time.Second, Tolerate: harness.AnyError}
	stop := callers.Start(ctx, func(ctx context.Context, caller, i int) error {
		began := time.Now()
		err := calls[caller].make(ctx, fmt.Sprintf("/%d/%d", caller, i))
		if err != nil && failures.Add(1) <= 20 {
			s.log("a %s fails after %s: %v", calls[caller].name, time.Since(began).Round(time.Millisecond), err)
		}
		return err
	})
	err = happen()
	seen, stopErr := stop()
	if err := cmp.Or(err, stopErr); err != nil {
		return nil, err
	}
	if seen.Failed > 0 {
		return nil, fmt.Errorf("%d of %d calls failed, the last: %w", seen.Failed, len(seen.Latencies), seen.Last)
	}
	s.result("%d calls, none failed, the longest took %.1f s; all %d grants are there", len(seen.Latencies), seen.Max().Seconds(), len(l.granted))
	return l, l.verify(ctx)
}

// A call is what one application does again and again. A write gets a new resource each time.
type call struct {
	name string
	make func(ctx context.Context, uri string) error
}

func (l *load) calls() []call {
	calls := []call{
		{"gRPC check", func(ctx context.Context, _ string) error { return l.check(ctx, "/always") }},
		{"gRPC grant", func(ctx context.Context, uri string) error { return l.note(uri, l.Grant(ctx, "ann", uri)) }},
	}
	for _, connections := range []string{"kept", "new"} {
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: l.trust, DisableKeepAlives: connections == "new"}}
		post := func(ctx context.Context, call, fields string) (string, error) {
			body := fmt.Sprintf(`{"project_name":%q,"permissions":[%q],%s}`, l.Project, harness.Permission, fields)
			return harness.Request(ctx, client, http.MethodPost, l.url+"/permissions-service/v1/permissions/"+call, l.Key, body)
		}
		calls = append(calls, call{"REST check over " + connections + " connections", func(ctx context.Context, _ string) error {
			response, err := post(ctx, "check", `"principal_id":"ann","resource_uris":["/always"]`)
			if err == nil && !strings.Contains(response, `"passed":true`) {
				err = fmt.Errorf("it was denied: %s", response)
			}
			return err
		}}, call{"REST grant over " + connections + " connections", func(ctx context.Context, uri string) error {
			_, err := post(ctx, "assign", fmt.Sprintf(`"user_id":"ann","resource_uri":%q`, uri))
			return l.note(uri, err)
		}})
	}
	return calls
}

// note remembers a grant unless it has failed, and returns its error.
func (l *load) note(uri string, err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.granted = append(l.granted, uri)
	}
	return err
}

// check asks whether all of some grants hold.
func (l *load) check(ctx context.Context, uris ...string) error {
	request := l.CheckRequest("ann", uris...)
	request.Consistency = permissionsv1.Consistency_FULLY_CONSISTENT
	return l.Check(ctx, request)
}

// dialPod returns a client of one pod.
func (l *load) dialPod(p *pod) (harness.Client, error) {
	trust := l.trust.Clone()
	trust.ServerName = serviceHost
	conn, err := harness.Dial(p.address+":7601", trust)
	if err != nil {
		return harness.Client{}, err
	}
	return harness.NewClient(l.Key, conn), nil
}

// checkLocally asks whether a grant is in one pod's memory.
func (l *load) checkLocally(ctx context.Context, p *pod, uri string) error {
	client, err := l.dialPod(p)
	if err != nil {
		return err
	}
	defer client.Close()
	return client.Check(ctx, l.CheckRequest("ann", uri))
}

// verify looks for all acknowledged grants.
func (l *load) verify(ctx context.Context) error {
	for some := range slices.Chunk(l.granted, 50) {
		if err := l.check(ctx, some...); err != nil {
			return err
		}
	}
	return nil
}
