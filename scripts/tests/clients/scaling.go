package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const disposableReplicas, killedReplicas = 10, 3

// A fleet is nodes with the same ports on different loopback addresses. SDKs know them by one name.
type fleet struct {
	voters, replicas harness.Cluster[*harness.Node]
	hosts            string // the file that has the name
}

// publish rewrites the file in place, since it is mounted. Its length never changes, so no reader finds it empty.
func (f *fleet) publish(nodes ...*harness.Node) error {
	var text strings.Builder
	for _, n := range nodes {
		host, _, _ := net.SplitHostPort(n.HTTP)
		fmt.Fprintln(&text, host, nodeName)
	}
	file, err := os.OpenFile(f.hosts, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%-500s\n", text.String())
	return errors.Join(err, file.Close())
}

// scaleOut goes from no replicas to ten and back, while each SDK checks and writes. No call may fail.
func scaleOut(ctx context.Context, dir string, kinds []kind) error {
	var ports harness.Node
	if err := ports.Reserve(); err != nil {
		return err
	}
	at := func(host, address string) string { return strings.Replace(address, "127.0.0.1", host, 1) }
	f, key := &fleet{hosts: filepath.Join(dir, "fleet-hosts")}, harness.NewKey()
	if _, err := harness.Exec(ctx, "", remit, "cert", "ca", "--dir", dir); err != nil {
		return err
	}
	ca := filepath.Join(dir, "ca.pem")
	var all harness.Cluster[*harness.Node]
	for i := range nodes + disposableReplicas {
		host := fmt.Sprint("127.0.0.", 10+i)
		n := &harness.Node{
			Binary: remit, Name: host, Data: filepath.Join(dir, host), Fixed: true, HTTP: at(host, ports.HTTP), GRPC: at(host, ports.GRPC),
			Env: []string{"REMIT_REPLICA_KEY=" + key, "REMIT_TLS_CA=" + ca, "REMIT_TLS_CA_KEY=" + filepath.Join(dir, "ca-key.pem"), "REMIT_TLS_HOSTS=" + nodeName},
		}
		if err := n.Trust(ca); err != nil {
			return err
		}
		if all = append(all, n); i < nodes {
			n.Client, n.Flags = harness.NewClient(rootKey), []string{"--no-rate-limits", "--snapshot-threshold=500", "--snapshot-interval=100ms", "--trailing-logs=100"}
		} else {
			n.Flags = []string{"--disposable", "--disposable-timeout=5s", "--decision-log", n.Data + ".log"}
		}
	}
	defer all.Kill()
	f.voters, f.replicas = all[:nodes], all[nodes:]
	if err := cmp.Or(f.voters.Form(ctx), f.publish(f.voters...)); err != nil {
		return err
	}
	if err := f.fill(ctx, dir); err != nil {
		return err
	}
	puppets, err := startAll(ctx, slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.plain }), withHosts(f.hosts)...)
	if err != nil {
		return err
	}
	defer puppets.end()
	if err := puppets.play(func(p *puppet) {
		p.open(settings{URLs: []string{"https://" + at(nodeName, ports.HTTP)}, Addresses: []string{at(nodeName, ports.GRPC)}, CA: ca, Key: rootKey, Project: harness.Project})
		p.must(writeOf("grant", p.name))
	}); err != nil {
		return err
	}
	stop := harness.Load{Callers: len(puppets), Pause: 10 * time.Millisecond}.Start(ctx, func(_ context.Context, caller, i int) error {
		p, isGranted := puppets[caller], i/50%2 == 0
		if i%50 == 0 {
			p.must(writeOf(map[bool]string{true: "grant", false: "revoke"}[isGranted], p.name))
		}
		p.want(mayWrite(p.name), isGranted)
		return p.err
	})
	err = f.upAndDown(ctx, puppets)
	load, failed := stop()
	if err = errors.Join(err, failed); err == nil {
		fmt.Printf("clients: %d checks while scaling, none failed, the slowest took %s\n", len(load.Latencies), load.Max().Round(time.Millisecond))
	}
	return err
}

// fill stores enough for the replicas to need a snapshot.
func (f *fleet) fill(ctx context.Context, dir string) error {
	operator, file, rows := node(f.voters[0].ClientEnv()), filepath.Join(dir, "grants.csv"), []byte("principal,permission,resource\n")
	for range 30_000 {
		rows = fmt.Appendf(rows, "user:%s,document.write,/ws/%s\n", uuid.New(), uuid.New())
	}
	if err := cmp.Or(operator.letBobWrite(ctx), os.WriteFile(file, rows, 0o600)); err != nil {
		return err
	}
	if _, err := operator.remit(ctx, rootKey, "import", file, "--yes"); err != nil {
		return err
	}
	return harness.Until(ctx, patience, 0, "there is no snapshot", func() (bool, error) {
		if _, err := f.voters[0].Assign(ctx, uuid.NewString(), "/", []string{"document.write"}, nil); err != nil {
			return false, err
		}
		members, err := f.voters[0].Members(ctx)
		return err == nil && members[0].SnapshotIndex > 0, err
	})
}

func (f *fleet) upAndDown(ctx context.Context, puppets troupe) error {
	operator, began := f.voters[0], time.Now()
	before, err := operator.Members(ctx)
	for _, n := range f.replicas {
		n.Seeds = operator.Seeds
	}
	if err := cmp.Or(err, f.replicas.Start(ctx), f.publish(slices.Concat(f.voters, f.replicas)...)); err != nil {
		return err
	}
	ready := time.Now()
	if err := harness.Retry(ctx, time.Minute, time.Second, "the SDKs do not use all replicas", func() error {
		for _, n := range f.replicas {
			decisions, _ := os.ReadFile(n.Data + ".log")
			for _, p := range puppets {
				if !strings.Contains(string(decisions), strconv.Quote(p.name)) {
					return fmt.Errorf("%s has not asked %s", p.name, n.Name)
				}
			}
		}
		return nil
	}); err != nil {
		return err
	}
	fmt.Printf("clients: %d replicas are ready in %.1f s, and all SDKs use all of them %.0f s later\n",
		len(f.replicas), ready.Sub(began).Seconds(), time.Since(ready).Seconds())

	f.replicas[:killedReplicas].Kill()
	rest := f.replicas[killedReplicas:]
	if err := harness.Each(ctx, len(rest), len(rest), func(_ context.Context, i int) error { return rest[i].Stop() }); err != nil {
		return err
	}
	if members, err := operator.Members(ctx); err != nil || len(members) > nodes+killedReplicas {
		return errors.Join(err, fmt.Errorf("replicas have shut down without leaving: %v", members))
	}
	if _, err := f.voters.AwaitHealthy(ctx, operator.Client); err != nil {
		return err
	}
	if after, err := operator.Members(ctx); err != nil || after[0].Term != before[0].Term {
		return errors.Join(err, fmt.Errorf("the leader was disturbed: %v", after))
	}
	if usage, err := operator.CLI(ctx, "usage", "-o", "json"); err != nil || !regexp.MustCompile(`"missing_nodes":\s*\[\s*"`).MatchString(usage) {
		return errors.Join(err, fmt.Errorf("the usage stats do not say that replicas have left: %s", usage))
	}
	_, err = operator.CLI(ctx, "stop", "bob", "--yes") // no lease is left that never expires
	return cmp.Or(err, f.publish(f.voters...))
}
