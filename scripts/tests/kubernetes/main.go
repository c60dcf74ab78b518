// Kubernetes runs the Helm chart on this machine, with real nodes, real Helm and a real control plane. It stands in for the rest of
// Kubernetes: the kubelet, which runs each pod in a network of its own, and DNS and kube-proxy, which learn of changes late.
//
// Run it as root in the repository's root, on Linux:
//
//	make test-kubernetes
//	make test-kubernetes KUBERNETES="-only grow,upgrade -v"
//
// The tests of this package, which make test-helm runs, use the same control plane without nodes, and need no root.
//
// All of it happens in namespaces that end with the program.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/script"
)

// dir is where a scenario keeps everything: in memory, and seen by its own processes only. What this machine has
// there does not matter to them.
const dir = "/media"

// insideCommand is the argument with which this program plays, in namespaces of its own.
const insideCommand = "inside"

func main() {
	if len(os.Args) == 3 && os.Args[1] == containerCommand {
		err := becomeContainer(os.Args[2])
		fmt.Fprintln(os.Stderr, "the container cannot start:", err)
		os.Exit(128)
	}
	inside := len(os.Args) > 1 && os.Args[1] == insideCommand
	if inside {
		os.Args = slices.Delete(os.Args, 1, 2)
	}
	var o options
	flag.StringVar(&o.remit, "remit", "", "the `program` remit, built without cgo; by default that of this tree")
	flag.StringVar(&o.helm, "helm", "helm", "the Helm `binary`")
	flag.StringVar(&o.chart, "chart", "scripts/release/chart", "the `folder` of the chart")
	flag.StringVar(&o.only, "only", "", "the `scenarios` to play, separated by commas: "+script.Names(scenarios, scenarioName))
	flag.IntVar(&o.parallel, "parallel", 3, "how many scenarios to play at a time")
	smoke := flag.Bool("smoke", false, "a short run: a few scenarios")
	flag.BoolVar(&o.verbose, "v", false, "say what happens")
	flag.Parse()
	if o.only == "" && *smoke {
		o.only = brief
	}
	run := o.enter
	if inside {
		run = o.play
	}
	script.Main("kubernetes", run)
}

type options struct {
	remit, helm, chart, only string
	parallel                 int
	verbose                  bool
}

// enter plays all scenarios.
func (o options) enter(ctx context.Context) error {
	if os.Geteuid() != 0 {
		return errors.New("only root can make the networks of the pods")
	}
	chosen, err := script.Choose("scenario", o.only, scenarios, scenarioName)
	if err != nil {
		return err
	}
	if o.remit == "" {
		o.remit = "bin/kubernetes/remit"
		// As a release does: it needs nothing else in its image.
		build := harness.Command(ctx, []string{"CGO_ENABLED=0", "GOFLAGS=-trimpath"}, harness.GoTool(), "build", "-o", o.remit, "./cmd/remit")
		if _, err := harness.Run(build); err != nil {
			return err
		}
	}
	errs := make([]error, len(chosen))
	err = harness.Each(ctx, o.parallel, len(chosen), func(ctx context.Context, i int) error {
		errs[i] = o.spawn(ctx, chosen[i]) // the others go on
		return nil
	})
	return errors.Join(append(errs, err)...)
}

// spawn runs this program for one scenario, in namespaces of its own. When that process ends, so does all that it
// started, and its networks and mounts are gone.
func (o options) spawn(ctx context.Context, one scenario) error {
	args := []string{insideCommand, "-remit", o.remit, "-helm", o.helm, "-chart", o.chart, "-only", one.name, fmt.Sprintf("-v=%t", o.verbose)}
	cmd := exec.CommandContext(ctx, "/proc/self/exe", args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWUTS,
		Pdeathsig:  syscall.SIGKILL,
		Setpgid:    true, // Ctrl-C is for this process alone
	}
	p, err := harness.Start(cmd)
	if err != nil {
		return err
	}
	if <-p.Exited; p.Err != nil {
		return fmt.Errorf("%s: %w", one.name, p.Err)
	}
	return nil
}

// play plays one scenario, as process 1 of the new namespaces.
func (o options) play(ctx context.Context) error {
	if err := errors.Join(
		unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""),
		unix.Mount("proc", "/proc", "proc", 0, ""),
		unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"),
	); err != nil {
		return err
	}
	if err := ip(
		"link set lo up",
		"address add "+dnsAddress+"/32 dev lo",
		"link add "+bridge+" type bridge",
		"address add "+nodeAddress+"/16 dev "+bridge,
		"link set "+bridge+" up"); err != nil {
		return err
	}
	// This program looks up names as a pod does.
	if err := errors.Join(
		os.WriteFile(filepath.Join(dir, "resolv.conf"), []byte(resolvConf), 0o644),
		unix.Mount(filepath.Join(dir, "resolv.conf"), "/etc/resolv.conf", "", unix.MS_BIND, ""),
	); err != nil {
		return err
	}
	image, err := unpack(o.remit, filepath.Join(dir, "image"))
	if err != nil {
		return err
	}
	chosen, err := script.Choose("scenario", o.only, scenarios, scenarioName)
	if err != nil {
		return err
	}
	api, err := startControlPlane(ctx, filepath.Join(dir, "control-plane"))
	if err != nil {
		return err
	}
	defer api.stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := newCluster(ctx, api, dir, image)
	if err != nil {
		return err
	}
	c.verbose = o.verbose
	s := &stage{cluster: c, helmBinary: o.helm, chart: o.chart}
	if err := s.play(ctx, chosen[0]); err != nil {
		return err
	}
	fmt.Printf("%-12s %4.0f s  %s\n", chosen[0].name, time.Since(c.began).Seconds(), strings.Join(s.results, "; "))
	return nil
}
