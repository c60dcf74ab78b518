package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	nodeAddress = "10.244.0.1" // the node, as pods see it
	dnsAddress  = "10.96.0.10"
	bridge      = "pods"
)

// The main thread stays with main, so that no other goroutine takes it into the network of a pod: what the kernel
// knows of a process is that of its main thread.
func init() { runtime.LockOSThread() }

// A network is that of a pod: a namespace with one address.
type network struct {
	space   *os.File
	address string
}

// ip runs lines of the program ip in the network that the calling thread is in.
func ip(lines ...string) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n"))
	_, err := harness.Run(cmd)
	return err
}

// newNetwork makes a network with the number-th address that there ever was.
func newNetwork(number int) (*network, error) {
	n := &network{address: fmt.Sprintf("10.244.%d.%d", 1+number/200, 10+number%200)}
	err := harness.OnThread(func() (err error) {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return err
		}
		if n.space, err = os.Open("/proc/thread-self/ns/net"); err != nil {
			return err
		}
		// This program is process 1 of its namespace.
		return ip(
			fmt.Sprintf("link add eth0 type veth peer name pod%d netns 1", number),
			"link set lo up",
			"address add "+n.address+"/16 dev eth0",
			"link set eth0 up",
			"route add default via "+nodeAddress)
	})
	if err != nil {
		return nil, err
	}
	return n, ip(fmt.Sprintf("link set pod%d master %s up", number, bridge))
}

// enter moves the calling thread into the network.
func (n *network) enter() error { return unix.Setns(int(n.space.Fd()), unix.CLONE_NEWNET) }

func (n *network) remove() { n.space.Close() }

// disconnect cuts the pod off from everything else.
func (n *network) disconnect() error {
	return harness.OnThread(func() error {
		if err := n.enter(); err != nil {
			return err
		}
		return ip("link set eth0 down")
	})
}
