package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// The main thread stays with main, so that no other goroutine takes it into the network of a node.
func init() { runtime.LockOSThread() }

const (
	// clients is the host of this program, behind those of the nodes.
	clients = machines
	hosts   = machines + 1
	mtu     = 9000
)

// address is that of a host. No route leads out of the namespaces.
func address(host int) string { return fmt.Sprint("10.77.0.", host+1) }

// A link says what happens to the packets from one host to another.
type link struct {
	loss          float64 // 1 for all
	delay, jitter time.Duration
}

// A weather says that for all pairs of hosts.
type weather [hosts][hosts]link

// A network carries each IP packet between the hosts, which are namespaces with one tun device each. So it needs no
// firewall and no netem, and can treat each direction of each pair in its own way.
type network struct {
	spaces, devices [hosts]*os.File

	mu       sync.Mutex
	weathers []*weather // that hold now
}

// newNetwork connects this program, which has to be in a namespace of its own, with new ones for the nodes.
func newNetwork() (*network, error) {
	n := &network{}
	for host := range hosts {
		err := harness.OnThread(func() (err error) {
			if host != clients {
				if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
					return err
				}
			}
			if n.spaces[host], err = os.Open("/proc/thread-self/ns/net"); err == nil {
				n.devices[host], err = connect(host)
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("the network of %s: %w", address(host), err)
		}
	}
	for host := range hosts {
		go n.carry(host)
	}
	return n, nil
}

// connect gives the namespace of the calling thread its device and its address.
func connect(host int) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	request, _ := unix.NewIfreq("torture")
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, err
	}
	_, err = harness.Exec(context.Background(), "", "sh", "-c", fmt.Sprintf(
		"PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && ip address add %s/24 dev torture && ip link set torture mtu %d up", address(host), mtu))
	return os.NewFile(uintptr(fd), "tun"), err
}

// enter moves the calling thread into the network of a host.
func (n *network) enter(host int) error {
	return unix.Setns(int(n.spaces[host].Fd()), unix.CLONE_NEWNET)
}

// carry passes on what a host sends.
func (n *network) carry(from int) {
	const version, lastOfDestination = 0, 19 // bytes of an IP header
	buffer := make([]byte, mtu)
	for {
		size, err := n.devices[from].Read(buffer)
		if err != nil {
			panic(err)
		}
		to := int(buffer[lastOfDestination]) - 1
		if buffer[version]>>4 != 4 || to < 0 || to >= hosts {
			continue
		}
		switch delay, lost := n.fate(from, to); {
		case lost:
		case delay == 0:
			_, _ = n.devices[to].Write(buffer[:size]) // networks lose packets
		default:
			packet := slices.Clone(buffer[:size])
			time.AfterFunc(delay, func() { _, _ = n.devices[to].Write(packet) })
		}
	}
}

// fate draws what happens to one packet. With jitter, packets overtake each other.
func (n *network) fate(from, to int) (delay time.Duration, lost bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.weathers {
		l := w[from][to]
		lost = lost || rand.Float64() < l.loss
		delay += l.delay + rand.N(l.jitter+1)
	}
	return delay, lost
}

// impose lets a weather hold beside the others, until the function is called that it returns.
func (n *network) impose(w *weather) (lift func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.weathers = append(n.weathers, w)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.weathers = slices.DeleteFunc(n.weathers, func(other *weather) bool { return other == w })
	}
}
