package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A scenario is something that happens to an installed chart.
type scenario struct {
	name string
	run  func(ctx context.Context, s *stage) error
}

var scenarios = []scenario{
	{"form", func(ctx context.Context, s *stage) error { return s.form(ctx, 3, 0) }},
	{"form-slowly", func(ctx context.Context, s *stage) error { return s.form(ctx, 3, 4*time.Second) }},
	{"form-one", func(ctx context.Context, s *stage) error { return s.form(ctx, 1, 0) }},
	{"form-five", func(ctx context.Context, s *stage) error { return s.form(ctx, 5, 0) }},
	{"upgrade", upgrade},
	{"scale", func(ctx context.Context, s *stage) error { return s.through(ctx, 1, 3, 1) }},
	{"grow", func(ctx context.Context, s *stage) error { return s.through(ctx, 1, 3, 5, 3, 5, 1, 3) }},
	{"lost-disk", loseDisk},
	{"lost-quorum", func(ctx context.Context, s *stage) error { return s.loseQuorum(ctx) }},
	{"lost-quorum-cert-manager", func(ctx context.Context, s *stage) error {
		return s.loseQuorum(ctx, "certManager.issuerRef.name=remit")
	}},
	{"crash", crash},
	{"break", takeBreak},
	{"rollback", rollBack},
	{"root-key", rotateRootKey},
	{"gossip-key", rotateGossipKey},
	{"cert-manager", certManager},
	{"read-replicas", func(ctx context.Context, s *stage) error { return s.scaleReads(ctx) }},
	{"read-replicas-cert-manager", func(ctx context.Context, s *stage) error {
		return s.scaleReads(ctx, "certManager.issuerRef.name=remit")
	}},
}

// brief are the scenarios of a short run.
const brief = "form,upgrade,scale"

func scenarioName(one scenario) string { return one.name }

// patience is how long anything may take.
const patience = 3 * time.Minute

// A stage is where a scenario plays.
type stage struct {
	*cluster
	helmBinary, chart string
	results           []string // what to tell of it
}

func (s *stage) result(format string, args ...any) {
	s.results = append(s.results, fmt.Sprintf(format, args...))
}

// play plays a scenario, and says what happened if it fails.
func (s *stage) play(ctx context.Context, one scenario) error {
	err := one.run(ctx, s)
	s.mu.Lock()
	err = errors.Join(err, s.broken)
	s.mu.Unlock()
	if err == nil {
		return nil
	}
	var report strings.Builder
	fmt.Fprintf(&report, "%s: %v\n\nWhat happened:\n%s\n", one.name, err, strings.Join(s.said, "\n"))
	logs, _ := filepath.Glob(s.logFile("*"))
	for _, log := range logs {
		text, _ := os.ReadFile(log)
		if len(text) > 20000 {
			text = text[len(text)-20000:]
		}
		fmt.Fprintf(&report, "\n%s printed at the end:\n%s\n", filepath.Base(log), text)
	}
	return errors.New(report.String())
}

// until waits for something to hold, and otherwise says why it does not.
func (s *stage) until(ctx context.Context, what string, holds func() error) error {
	var last error
	err := harness.Until(ctx, patience, 200*time.Millisecond, "not true: "+what, func() (bool, error) {
		last = holds()
		s.mu.Lock()
		defer s.mu.Unlock()
		return last == nil, s.broken
	})
	if err != nil {
		return fmt.Errorf("%w: %w", err, last)
	}
	return nil
}

func (s *stage) helm(ctx context.Context, args ...string) error {
	s.log("helm %s", strings.Join(args, " "))
	_, err := s.api.helm(ctx, s.helmBinary, namespace, args...)
	return err
}

// upgrade installs or upgrades the release with these values and no others.
func (s *stage) upgrade(ctx context.Context, values ...string) error {
	return s.helm(ctx, "upgrade", "remit", s.chart, "--install", "--create-namespace", "--set", strings.Join(values, ","))
}

// set changes some values of the release, and keeps the others.
func (s *stage) set(ctx context.Context, values string) error {
	return s.helm(ctx, "upgrade", "remit", s.chart, "--reset-then-reuse-values", "--set", values)
}

// nodes returns the pods of the StatefulSets, voters first.
func (s *stage) nodes() []*pod {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []*pod
	for _, p := range s.pods {
		if p.Spec.Subdomain != "" {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b *pod) int { return strings.Compare(a.name, b.name) })
	return all
}

// remit does what kubectl exec POD -- remit does.
func (p *pod) remit(ctx context.Context, args ...string) (string, error) {
	pid, container := p.containers[0].running()
	if pid == 0 {
		return "", fmt.Errorf("%s is not running", p.name)
	}
	return container.exec(ctx, pid, append([]string{"remit"}, args...)...)
}

// complete waits until there are so many pods, all ready, and exactly they are the members, with votes and healthy.
func (s *stage) complete(ctx context.Context, count int) error {
	return s.until(ctx, fmt.Sprintf("%d pods are the members of the cluster", count), func() error {
		nodes := s.nodes()
		var pods, members []string
		for _, p := range nodes {
			if !p.ready() {
				return fmt.Errorf("%s is not ready", p.name)
			}
			pods = append(pods, p.name)
		}
		if len(pods) != count {
			return fmt.Errorf("the pods are %q", pods)
		}
		text, err := nodes[0].remit(ctx, "members", "-o", "json")
		if err != nil {
			return err
		}
		var all []struct {
			Name, Suffrage string
			Healthy        bool
			Problems       []string
		}
		if err := json.Unmarshal([]byte(text), &all); err != nil {
			return err
		}
		for _, m := range all {
			if !m.Healthy || (m.Suffrage == "voter") == strings.Contains(m.Name, "-read-") {
				return fmt.Errorf("%s is a %s, healthy: %t %q", m.Name, m.Suffrage, m.Healthy, m.Problems)
			}
			members = append(members, m.Name)
		}
		if slices.Sort(members); !slices.Equal(members, pods) {
			return fmt.Errorf("the members are %q, and the pods %q", members, pods)
		}
		return nil
	})
}

// form starts a new cluster, whose pods start with pauses between them.
func (s *stage) form(ctx context.Context, count int, pause time.Duration) error {
	s.dnsDelay, s.pause = 5*time.Second, pause
	began := time.Now()
	if err := s.install(ctx, count); err != nil {
		return err
	}
	s.result("%d nodes in %.0f s, names %s late", count, time.Since(began).Seconds(), s.dnsDelay)
	return s.undisturbed()
}

func (s *stage) install(ctx context.Context, count int, more ...string) error {
	if err := s.upgrade(ctx, append(more, fmt.Sprintf("replicas=%d", count))...); err != nil {
		return err
	}
	return s.complete(ctx, count)
}

// undisturbed fails if a container ended by itself, or had to be killed.
func (s *stage) undisturbed() error {
	if restarted, killed := s.restarted.Load(), s.killed.Load(); restarted+killed > 0 {
		return fmt.Errorf("%d containers ended by themselves, %d did not end in time", restarted, killed)
	}
	return nil
}

// addresses are those of all pods, and names them.
func (s *stage) addresses() map[string]string {
	all := map[string]string{}
	for _, p := range s.nodes() {
		all[p.name] = p.address
	}
	return all
}

// replace upgrades the release to a new pod template, and waits until all pods have been replaced.
func (s *stage) replace(ctx context.Context, values ...string) error {
	return s.replaceBy(ctx, func() error { return s.upgrade(ctx, append(values, "podAnnotations.release=next")...) })
}

// replaceBy starts a rollout, and waits until all pods have been replaced.
func (s *stage) replaceBy(ctx context.Context, rollOut func() error) error {
	old, began := s.addresses(), time.Now()
	if err := rollOut(); err != nil {
		return err
	}
	if err := s.until(ctx, "all pods are new", func() error {
		for _, p := range s.nodes() {
			if old[p.name] == p.address {
				return fmt.Errorf("%s is the old one", p.name)
			}
		}
		return nil
	}); err != nil {
		return err
	}
	err := s.complete(ctx, len(old))
	s.result("%d nodes replaced in %.0f s", len(old), time.Since(began).Seconds())
	return err
}

// upgrade replaces all pods while applications call.
func upgrade(ctx context.Context, s *stage) error {
	s.dnsDelay = 5 * time.Second
	if err := s.install(ctx, 3); err != nil {
		return err
	}
	_, err := s.underLoad(ctx, func() error { return s.replace(ctx, "replicas=3") })
	return cmp.Or(err, s.undisturbed())
}

// scaled changes the number of pods, and makes sure that those that stay are not restarted.
func (s *stage) scaled(ctx context.Context, count int) error {
	old, began := s.addresses(), time.Now()
	if err := s.install(ctx, count); err != nil {
		return err
	}
	for name, address := range s.addresses() {
		if before, ok := old[name]; ok && before != address {
			return fmt.Errorf("from %d to %d pods: %s was restarted", len(old), count, name)
		}
	}
	s.result("%d to %d in %.0f s", len(old), count, time.Since(began).Seconds())
	return nil
}

// through installs a cluster and changes its size, while applications call.
func (s *stage) through(ctx context.Context, first int, counts ...int) error {
	if err := s.install(ctx, first); err != nil {
		return err
	}
	_, err := s.underLoad(ctx, func() error {
		for _, count := range counts {
			if err := s.scaled(ctx, count); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// loseDisk deletes a pod and its disk.
func loseDisk(ctx context.Context, s *stage) error {
	if err := s.install(ctx, 3); err != nil {
		return err
	}
	for _, p := range s.nodes()[:2] {
		began := time.Now()
		for _, resource := range []string{"persistentvolumeclaims/data-", "pods/"} {
			if err := s.api.send(ctx, http.MethodDelete, corePath(namespace, resource+p.name), ""); err != nil {
				return err
			}
		}
		<-p.gone
		if err := s.complete(ctx, 3); err != nil {
			return err
		}
		s.result("%s is back on an empty disk after %.0f s", p.name, time.Since(began).Seconds())
	}
	return s.undisturbed()
}

// crash kills a node, which starts again in its pod.
func crash(ctx context.Context, s *stage) error {
	if err := s.install(ctx, 3); err != nil {
		return err
	}
	node := s.nodes()[1]
	pid, _ := node.containers[0].running()
	if pid == 0 {
		return fmt.Errorf("%s is not running", node.name)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		return err
	}
	if err := s.until(ctx, "the container starts again", func() error {
		if node.containers[0].restarts.Load() == 0 {
			return errors.New("it did not")
		}
		return nil
	}); err != nil {
		return err
	}
	return s.complete(ctx, 3)
}

func takeBreak(ctx context.Context, s *stage) error {
	if err := s.install(ctx, 3); err != nil {
		return err
	}
	return errors.Join(s.scaleToZeroAndBack(ctx, 3), s.undisturbed())
}

// rollBack returns to a revision that shrank the cluster, takes a break, and grows again.
func rollBack(ctx context.Context, s *stage) error {
	for _, count := range []int{3, 1, 1} {
		if err := s.install(ctx, count); err != nil {
			return err
		}
	}
	if err := s.helm(ctx, "rollback", "remit"); err != nil {
		return err
	}
	if err := s.scaleToZeroAndBack(ctx, 1); err != nil {
		return err
	}
	return s.scaled(ctx, 3)
}

// rotateRootKey replaces the root key, rolls back to the first revision, and adds nodes, which need the new key to join.
func rotateRootKey(ctx context.Context, s *stage) error {
	if err := s.install(ctx, 1); err != nil {
		return err
	}
	listed, err := s.nodes()[0].remit(ctx, "admin", "key", "list", "-o", "json")
	if err != nil {
		return err
	}
	var old struct {
		Keys []struct{ ID string } `json:"api_keys"`
	}
	if err := json.Unmarshal([]byte(listed), &old); err != nil || len(old.Keys) != 1 {
		return errors.Join(err, fmt.Errorf("expected only the root key, got %s", listed))
	}
	key, err := s.nodes()[0].remit(ctx, "admin", "key", "create", "root-2", "--admin-role", "owner", "--cluster")
	if err != nil {
		return err
	}
	if err := s.api.replaceSecret(ctx, namespace, func(secret *stored) {
		secret.Data["root-key"] = base64.StdEncoding.EncodeToString([]byte(strings.TrimSpace(key)))
	}); err != nil {
		return err
	}
	if err := s.replace(ctx, "replicas=1"); err != nil {
		return err
	}
	if _, err := s.nodes()[0].remit(ctx, "admin", "key", "invalidate", old.Keys[0].ID); err != nil {
		return err
	}
	if err := s.helm(ctx, "rollback", "remit", "1", "--wait"); err != nil {
		return err
	}
	return s.install(ctx, 3)
}

// scaleToZeroAndBack ends all pods, as kubectl scale --replicas=0 does, and starts them again.
func (s *stage) scaleToZeroAndBack(ctx context.Context, count int) error {
	l, err := s.underLoad(ctx, func() error { return harness.Sleep(ctx, 2*time.Second) }) // let them write something
	if err != nil {
		return err
	}
	if err := s.api.scale(ctx, namespace, 0); err != nil {
		return err
	}
	if err := s.until(ctx, "no pod is there", func() error {
		if left := s.nodes(); len(left) > 0 {
			return fmt.Errorf("%s is there", left[0].name)
		}
		return nil
	}); err != nil {
		return err
	}
	if err := s.api.scale(ctx, namespace, count); err != nil {
		return err
	}
	if err := s.complete(ctx, count); err != nil {
		return err
	}
	s.result("they still are after a break")
	return s.until(ctx, "all grants are there", func() error { return l.verify(ctx) })
}

// certManager plays certificates that come late, and are renewed.
func certManager(ctx context.Context, s *stage) error {
	const with = "certManager.issuerRef.name=remit"
	s.issuer.delay = 10 * time.Second
	if err := s.install(ctx, 3, with); err != nil {
		return err
	}
	_, err := s.underLoad(ctx, func() error {
		if err := s.issuer.renew(s.cluster); err != nil {
			return err
		}
		if err := s.replace(ctx, "replicas=3", with); err != nil {
			return err
		}
		for _, count := range []int{5, 3, 5} { // the certificates of the last two are the old ones
			if err := s.install(ctx, count, with, "podAnnotations.release=next"); err != nil {
				return err
			}
		}
		return nil
	})
	s.result("certificates came %s late, and were renewed", s.issuer.delay)
	return err
}
