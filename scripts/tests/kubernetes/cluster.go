package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A cluster is one node of Kubernetes, with its copy of what the control plane stores.
type cluster struct {
	api   *controlPlane
	dir   string
	image image
	// Others learn late what has changed.
	dnsDelay, serviceDelay time.Duration
	pause                  time.Duration // between the starts of two pods of a set
	issuer                 issuer

	began             time.Time
	verbose           bool
	started           atomic.Int32 // pods, ever
	restarted, killed atomic.Int32 // containers: ended by themselves, or did not end in time

	mu       sync.Mutex
	broken   error
	stored   map[string]*stored // by kind/name
	services map[string]*service
	pods     []*pod
	views    []view
	said     []string
}

func newCluster(ctx context.Context, api *controlPlane, dir string, image image) (*cluster, error) {
	c := &cluster{
		api: api, dir: dir, image: image, dnsDelay: 2 * time.Second, serviceDelay: time.Second, began: time.Now(),
		stored: map[string]*stored{}, services: map[string]*service{},
	}
	const certificates = "/apis/cert-manager.io/v1/certificates"
	if err := errors.Join(
		os.Mkdir(filepath.Join(dir, "logs"), 0o755),
		api.send(ctx, http.MethodPost, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", certificateCRD),
		kubelet{api: api, run: c.runPod}.start(ctx, c.fail),
	); err != nil {
		return nil, err
	}
	if err := api.await(ctx, "certificates are served", func() error { return api.send(ctx, http.MethodGet, certificates, "") }); err != nil {
		return nil, err
	}
	failed := func(err error) {
		if ctx.Err() == nil {
			c.fail(err)
		}
	}
	go func() { failed(watch(ctx, api, corePath(namespace, "secrets"), c.store)) }()
	go func() { failed(watch(ctx, api, corePath(namespace, "configmaps"), c.store)) }()
	go func() {
		failed(watch(ctx, api, corePath(namespace, "services"), func(s *service, _ bool) error { return c.serve(ctx, s) }))
	}()
	go func() {
		failed(watch(ctx, api, certificates, func(wanted *certificate, _ bool) error { c.issuer.issue(c, wanted); return nil }))
	}()
	go c.observe(ctx)
	return c, c.serveNames(ctx)
}

// log keeps what happens, for a report if something fails.
func (c *cluster) log(format string, args ...any) {
	line := fmt.Sprintf("%6.1f s  ", time.Since(c.began).Seconds()) + fmt.Sprintf(format, args...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.said = append(c.said, line)
	if c.verbose {
		fmt.Println(line)
	}
}

// fail keeps the first error of the stand-in itself.
func (c *cluster) fail(err error) {
	c.log("the stand-in fails: %v", err)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.broken = errors.Join(c.broken, err)
}

func (c *cluster) logFile(pod string) string { return filepath.Join(c.dir, "logs", pod) }

// values returns what a Secret or a ConfigMap has.
func (c *cluster) values(kind, name string, optional bool) (map[string]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := c.stored[kind+"/"+name]
	if found == nil && optional {
		return nil, nil
	} else if found == nil {
		return nil, fmt.Errorf("there is no %s %s", kind, name)
	}
	return found.values()
}

func (c *cluster) serviceLinks() environment {
	c.mu.Lock()
	defer c.mu.Unlock()
	return serviceLinks(slices.Collect(maps.Values(c.services)))
}

func (c *cluster) store(s *stored, deleted bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := s.Kind + "/" + s.Metadata.Name
	if c.stored[key] = s; deleted {
		delete(c.stored, key)
	}
	return nil
}

// serve makes a service reachable.
func (c *cluster) serve(ctx context.Context, s *service) error {
	c.mu.Lock()
	old := c.services[s.Metadata.Name]
	c.services[s.Metadata.Name] = s
	c.mu.Unlock()
	if old != nil || s.headless() {
		return nil
	}
	return c.balance(ctx, s)
}

// runPod runs real processes for the kubelet.
func (c *cluster) runPod(ctx context.Context, object *podObject, setReady func(bool)) bool {
	ordinal, _ := strconv.Atoi(object.Metadata.Labels["apps.kubernetes.io/pod-index"])
	if harness.Sleep(ctx, time.Duration(ordinal)*c.pause) != nil {
		return false
	}
	p := &pod{podObject: object}
	if err := c.startPod(p); err != nil {
		c.fail(err)
		return false
	}
	defer context.AfterFunc(ctx, p.stop)()
	for ready := false; ; {
		select {
		case <-p.gone:
			return !p.failed.Load()
		case <-time.After(50 * time.Millisecond):
			if p.serving() != ready {
				ready = !ready
				setReady(ready)
			}
		}
	}
}
