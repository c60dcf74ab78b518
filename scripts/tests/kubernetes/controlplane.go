package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// controllers are those that act on the chart's objects. Without the node controllers, pods can be bound to a node that does not exist.
const controllers = "statefulset,deployment,replicaset,job,disruption,garbagecollector,serviceaccount,persistentvolume-binder,pvc-protection"

// A controlPlane is a real etcd, kube-apiserver and kube-controller-manager, found on PATH. They listen on loopback only.
type controlPlane struct {
	dir, url, token string
	client          *http.Client
	processes       []*harness.Process
}

// startControlPlane starts a control plane that keeps its files in dir, and waits until the API server is ready.
func startControlPlane(ctx context.Context, dir string) (_ *controlPlane, err error) {
	port, err := freeport.Take(3)
	if err != nil {
		return nil, err
	}
	etcd, peer := fmt.Sprint("http://127.0.0.1:", port+1), fmt.Sprint("http://127.0.0.1:", port+2)
	c := &controlPlane{dir: dir, url: fmt.Sprint("https://127.0.0.1:", port), token: rand.Text()}
	defer func() {
		if err != nil {
			c.stop()
		}
	}()
	if err := c.writeCredentials(); err != nil {
		return nil, err
	}
	if err := c.start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer); err != nil {
		return nil, err
	}
	if err := c.start("kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
		fmt.Sprint("--secure-port=", port), "--endpoint-reconciler-type=none", "--cert-dir=.", "--token-auth-file=tokens", "--anonymous-auth=false",
		"--service-account-issuer="+c.url, "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
		"--service-cluster-ip-range=10.97.0.0/16", "--enable-priority-and-fairness=false",
		"--etcd-healthcheck-timeout=30s", "--etcd-readycheck-timeout=30s"); err != nil {
		return nil, err
	}
	if err := c.await(ctx, "the API server is ready", func() error {
		ca, err := os.ReadFile(filepath.Join(dir, "apiserver.crt")) // the API server generates it
		if err != nil {
			return err
		}
		c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: harness.TrustPEM(ca), ForceAttemptHTTP2: true}}
		return c.send(ctx, http.MethodGet, "/readyz", "")
	}); err != nil {
		return nil, err
	}
	return c, c.start("kube-controller-manager", "--kubeconfig=kubeconfig", "--controllers="+controllers, "--leader-elect=false",
		"--bind-address=127.0.0.1", "--secure-port=0", "--kube-api-qps=500", "--kube-api-burst=500", "--flex-volume-plugin-dir=plugins")
}

func (c *controlPlane) writeCredentials() error {
	_, key, err := newKey()
	if err != nil {
		return err
	}
	kubeconfig := fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}], "users": [{"name": "test", "user": {"token": %q}}],
		"clusters": [{"name": "test", "cluster": {"server": %q, "certificate-authority": "apiserver.crt"}}]}`, c.token, c.url)
	return errors.Join(
		os.MkdirAll(c.dir, 0o700),
		os.WriteFile(filepath.Join(c.dir, "accounts.key"), key, 0o600),
		os.WriteFile(filepath.Join(c.dir, "tokens"), []byte(c.token+",test,test,system:masters\n"), 0o600),
		os.WriteFile(filepath.Join(c.dir, "kubeconfig"), []byte(kubeconfig), 0o600))
}

// command returns a command that inherits nothing that could point it at another cluster.
func (c *controlPlane) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig"), "GOGC=400"}
	return cmd
}

func (c *controlPlane) start(program string, args ...string) error {
	cmd := c.command(context.Background(), program, args...)
	cmd.Dir = c.dir
	p, err := harness.Start(cmd)
	if err == nil {
		c.processes = append(c.processes, p)
	}
	return err
}

func (c *controlPlane) stop() {
	for _, p := range slices.Backward(c.processes) {
		p.Kill()
	}
}

// await retries a check until it passes. It gives up early if the control plane has crashed.
func (c *controlPlane) await(ctx context.Context, what string, check func() error) error {
	var last error
	err := harness.Until(ctx, patience, 200*time.Millisecond, "not true: "+what, func() (bool, error) {
		for _, p := range c.processes {
			if !p.Running() {
				output := p.Stderr.String()
				return false, fmt.Errorf("%s has exited: %s", p.Cmd.Args[0], output[max(0, len(output)-2000):])
			}
		}
		last = check()
		return last == nil, nil
	})
	return errors.Join(err, last)
}

// helm runs a Helm binary for a namespace.
func (c *controlPlane) helm(ctx context.Context, program, namespace string, args ...string) (string, error) {
	return harness.Run(c.command(ctx, program, append(args, "--namespace", namespace)...))
}

// request sends JSON to the API server. A PATCH is a merge patch. Like kubectl, it is a field manager other than Helm.
func (c *controlPlane) request(ctx context.Context, method, path, body string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + c.token}, "User-Agent": {"test"}, "Content-Type": {"application/json"}}
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= 300 {
		text, err := io.ReadAll(response.Body)
		failure := fmt.Errorf("%s %s: %w", method, path, harness.StatusError{Code: response.StatusCode, Body: string(text)})
		return nil, errors.Join(failure, err, response.Body.Close())
	}
	return response.Body, nil
}

// send makes a request, and discards the response.
func (c *controlPlane) send(ctx context.Context, method, path, body string) error {
	response, err := c.request(ctx, method, path, body)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, response)
	return errors.Join(err, response.Close())
}

func (c *controlPlane) get(ctx context.Context, path string, into any) error {
	response, err := c.request(ctx, http.MethodGet, path, "")
	if err != nil {
		return err
	}
	return errors.Join(json.NewDecoder(response).Decode(into), response.Close())
}

// watch reports every object of a collection, and then every change, until the context is cancelled or something fails.
func watch[T any](ctx context.Context, c *controlPlane, path string, changed func(object *T, deleted bool) error) error {
	var response io.ReadCloser
	if err := c.await(ctx, path+" can be watched", func() (err error) { // not while the API server fills its cache
		response, err = c.request(ctx, http.MethodGet, path+"?watch=true&resourceVersion=0&timeoutSeconds=86400", "")
		return err
	}); err != nil {
		return err
	}
	defer func() { _ = response.Close() }()
	for events := json.NewDecoder(response); ; {
		var event struct {
			Type   string
			Object json.RawMessage
		}
		if err := events.Decode(&event); err != nil {
			return fmt.Errorf("watch %s: %w", path, err)
		}
		if event.Type == "ERROR" {
			return fmt.Errorf("watch %s: %s", path, event.Object)
		}
		object := new(T)
		if err := json.Unmarshal(event.Object, object); err != nil {
			return fmt.Errorf("watch %s: %w", path, err)
		}
		if err := changed(object, event.Type == "DELETED"); err != nil {
			return err
		}
	}
}

// corePath is the path of a resource of the core API group, such as "pods" or "pods/remit-0".
func corePath(namespace, resource string) string {
	return "/api/v1/namespaces/" + namespace + "/" + resource
}

// setPath is the path of the StatefulSet of the release remit.
func setPath(namespace string) string {
	return "/apis/apps/v1/namespaces/" + namespace + "/statefulsets/remit"
}

// scale does what kubectl scale does.
func (c *controlPlane) scale(ctx context.Context, namespace string, replicas int) error {
	return c.send(ctx, http.MethodPatch, setPath(namespace)+"/scale", fmt.Sprintf(`{"spec": {"replicas": %d}}`, replicas))
}

// replaceSecret does what kubectl replace --force does: it deletes the Secret remit, and creates it again with changes.
func (c *controlPlane) replaceSecret(ctx context.Context, namespace string, change func(*stored)) error {
	var secret stored
	if err := c.get(ctx, corePath(namespace, "secrets/remit"), &secret); err != nil {
		return err
	}
	change(&secret)
	body, err := json.Marshal(map[string]any{
		"metadata":  map[string]any{"name": "remit", "labels": secret.Metadata.Labels, "annotations": secret.Metadata.Annotations},
		"immutable": secret.Immutable, "data": secret.Data,
	})
	if err != nil {
		return err
	}
	if err := c.send(ctx, http.MethodDelete, corePath(namespace, "secrets/remit"), ""); err != nil {
		return err
	}
	return c.send(ctx, http.MethodPost, corePath(namespace, "secrets"), string(body))
}

// awaitStopped waits until the pods of all nodes are gone, as kubectl wait --for=delete does.
func (c *controlPlane) awaitStopped(ctx context.Context, namespace string) error {
	return c.await(ctx, "all nodes are stopped", func() error {
		var pods struct{ Items []any }
		if err := c.get(ctx, corePath(namespace, "pods?labelSelector=app.kubernetes.io/name%3Dremit"), &pods); err != nil {
			return err
		}
		if len(pods.Items) > 0 {
			return fmt.Errorf("%d pods remain", len(pods.Items))
		}
		return nil
	})
}
