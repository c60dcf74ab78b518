package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A pod lives from its start until all its processes have ended for good. Another one can have its name then.
type pod struct {
	cluster *cluster
	name    string
	*podObject
	dir string // for itself, on the node

	network *network
	address string

	immutable map[string]*stored // the Secrets of its volumes that cannot change, by kind/name; guarded by cluster.mu

	containers []*runner
	ending     context.Context // it was told to end
	end        context.CancelFunc
	gone       chan struct{} // closed when nothing of it runs any more
	failed     atomic.Bool   // a container ended with an error, and does not start again
}

func (c *cluster) startPod(p *pod) error {
	p.cluster, p.name = c, p.Metadata.Name
	p.ending, p.end = context.WithCancel(context.Background())
	p.immutable = map[string]*stored{}
	p.gone = make(chan struct{})
	p.dir = filepath.Join(c.dir, "pods", p.Metadata.UID)
	var err error
	if p.network, err = newNetwork(int(c.started.Add(1))); err != nil {
		return err
	}
	p.address = p.network.address
	for i := range p.Spec.Containers {
		p.containers = append(p.containers, &runner{pod: p, container: &p.Spec.Containers[i]})
	}
	c.mu.Lock()
	c.pods = append(c.pods, p)
	c.mu.Unlock()
	c.log("%s starts at %s", p.name, p.address)
	go p.live()
	return nil
}

func (p *pod) live() {
	defer func() {
		p.network.remove()
		p.cluster.mu.Lock()
		p.cluster.pods = slices.DeleteFunc(p.cluster.pods, func(other *pod) bool { return other == p })
		p.cluster.mu.Unlock()
		p.cluster.log("%s is gone", p.name)
		close(p.gone)
		os.RemoveAll(p.dir)
	}()
	if !p.retry("its volumes", p.prepareVolumes) {
		return
	}
	var living sync.WaitGroup
	for _, r := range p.containers {
		living.Go(r.live)
	}
	ended := make(chan struct{})
	go func() { living.Wait(); close(ended) }()
	for refresh := time.NewTicker(time.Second); ; {
		select {
		case <-ended:
			return
		case <-refresh.C:
			if err := p.refreshVolumes(); err != nil {
				p.cluster.log("%s keeps its old files: %v", p.name, err)
			}
		}
	}
}

// retry does something that a pod needs, until it works or the pod ends.
func (p *pod) retry(what string, try func() error) bool {
	for said := ""; ; {
		err := try()
		if err == nil {
			return true
		}
		if err.Error() != said {
			said = err.Error()
			p.cluster.log("%s waits for %s: %v", p.name, what, err)
		}
		if harness.Sleep(p.ending, time.Second) != nil {
			return false
		}
	}
}

// stop tells the pod to end.
func (p *pod) stop() {
	if p.terminating() {
		return
	}
	p.cluster.log("%s has to end", p.name)
	p.end()
}

func (p *pod) terminating() bool { return p.ending.Err() != nil }

// serving reports whether all containers are ready, also in a pod that ends.
func (p *pod) serving() bool {
	return !slices.ContainsFunc(p.containers, func(r *runner) bool { return !r.ready.Load() })
}

func (p *pod) ready() bool { return p.serving() && !p.terminating() }

// A runner keeps one container of a pod running.
type runner struct {
	pod *pod
	*container
	ready    atomic.Bool
	restarts atomic.Int32

	mu  sync.Mutex
	pid int // 0 while it does not run
	now start
}

// running returns the process of the container, and how it was started.
func (r *runner) running() (int, *start) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pid, &r.now
}

func (r *runner) runs(pid int, s start) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pid, r.now = pid, s
}

const longestBackOff = 5 * time.Minute

// live runs the container again and again, as long as its pod wants that.
func (r *runner) live() {
	policy := r.pod.Spec.RestartPolicy
	for backOff := time.Duration(0); ; {
		began := time.Now()
		code := r.run()
		r.ready.Store(false)
		if r.pod.terminating() {
			return
		}
		if policy == "Never" || code == 0 && policy == "OnFailure" {
			if code != 0 {
				r.pod.failed.Store(true)
			}
			return
		}
		if time.Since(began) > 2*longestBackOff {
			backOff = 0
		}
		r.pod.cluster.log("%s: the container %s ended with code %d, and starts again in %s", r.pod.name, r.Name, code, backOff)
		r.pod.cluster.restarted.Add(1)
		if harness.Sleep(r.pod.ending, backOff) != nil {
			return
		}
		r.restarts.Add(1)
		backOff = min(max(2*backOff, 10*time.Second), longestBackOff)
	}
}

// run runs the container once, and returns its exit code.
func (r *runner) run() int {
	p := r.pod
	var s start
	if !p.retry("its environment", func() (err error) { s, err = r.start(); return err }) {
		return 0
	}
	output, err := os.OpenFile(p.cluster.logFile(p.name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		p.cluster.fail(err)
		return 1
	}
	defer output.Close()
	process, err := p.network.run(s, output)
	if err != nil {
		p.cluster.fail(fmt.Errorf("%s: %w", p.name, err))
		return 1
	}
	r.runs(process.Cmd.Process.Pid, s)
	defer r.runs(0, s)

	alive, stopProbes := context.WithCancel(context.Background())
	defer stopProbes()
	unhealthy := make(chan struct{})
	go r.probe(alive, unhealthy)
	select {
	case <-process.Exited:
	case <-unhealthy:
	case <-p.ending.Done():
	}
	if !process.End(syscall.SIGTERM, seconds(p.Spec.TerminationGracePeriodSeconds)) {
		p.cluster.log("%s did not end in time, and is killed", p.name)
		p.cluster.killed.Add(1)
	}
	return process.Cmd.ProcessState.ExitCode()
}

// start puts together what the manifest says of the container.
func (r *runner) start() (start, error) {
	p, image := r.pod, r.pod.cluster.image
	e, err := p.environment(r.container)
	if err != nil {
		return start{}, err
	}
	all := environment{"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOSTNAME": p.name}
	for _, v := range image.Env {
		name, value, _ := strings.Cut(v, "=")
		all[name] = value
	}
	maps.Copy(all, e)
	pod, own := p.Spec.SecurityContext, r.SecurityContext
	s := start{
		Dir: filepath.Join(p.dir, "containers", fmt.Sprintf("%s-%d", r.Name, r.restarts.Load())), Root: image.Root, Hostname: p.name,
		ReadOnly:  own.ReadOnlyRootFilesystem,
		UID:       orElse(pod.RunAsUser, image.User),
		GID:       orElse(pod.RunAsGroup, image.Group),
		Escalates: orElse(own.AllowPrivilegeEscalation, true),
		Env:       all.list(),
		Mounts:    p.mounts(r.container),
	}
	if pod.FSGroup != nil {
		s.Groups = []int{*pod.FSGroup}
	}
	if s.UID == 0 && pod.RunAsNonRoot {
		return start{}, fmt.Errorf("the container %s must not run as root, and nothing names another user", r.Name)
	}
	args := r.Args
	if args == nil {
		args = image.Cmd
	}
	for _, part := range slices.Concat(image.Entrypoint, args) {
		s.Command = append(s.Command, e.expand(part))
	}
	files := map[string]string{
		"/etc/hostname":    p.name + "\n",
		"/etc/hosts":       "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n" + p.hosts() + "\n",
		"/etc/resolv.conf": resolvConf,
	}
	for target, text := range files {
		source := filepath.Join(p.dir, filepath.Base(target))
		if err := os.WriteFile(source, []byte(text), 0o644); err != nil {
			return start{}, err
		}
		s.Mounts = append(s.Mounts, mount{Source: source, Target: target})
	}
	return s, nil
}

// hosts is the line of the pod in its own /etc/hosts.
func (p *pod) hosts() string {
	if p.Spec.Subdomain == "" {
		return p.address + "\t" + p.name
	}
	return fmt.Sprintf("%s\t%s.%s.%s.svc.%s\t%[2]s", p.address, p.name, p.Spec.Subdomain, namespace, clusterDomain)
}
