package frameworks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/remit-io/remit/scripts/framework/freeport"
)

const (
	cpuRounds      = 50
	cpuConnections = 3 // as many as an application's pool has
	// These are for each connection.
	warmUpRequests    = 150
	requestsPerSample = 10
)

// A comparedRoute has a path for HTTP, and a method for gRPC.
type comparedRoute struct{ name, path, method string }

// comparisons have a hand-written route first, and then those with the SDK that give the same response.
var comparisons = [][]comparedRoute{
	{
		{"one row, by hand", "/ws/1/by-hand/1", "ShowByHand"},
		{"one row", "/ws/1/checked/1", "Checked"},
		{"one row, with a guard", guardedRoute, "Guarded"},
	},
	{{"a list, by hand", "/ws/1/by-hand", "ListByHand"}, {"a list", listRoute, "List"}},
}

// TestRouteCPU prints the CPU time of an application's process for a request, with the SDK and by hand.
func TestRouteCPU(t *testing.T) {
	pattern := os.Getenv("REMIT_MEASURE_FRAMEWORKS")
	if pattern == "" {
		t.Skip("run make measure-routes")
	}
	applications := selectApplications(t, pattern)
	r := startRig(t)
	for _, a := range applications {
		t.Run(a.name, func(t *testing.T) {
			grpcAddress, err := freeport.Addr()
			must(t, err)
			s := r.startServers(t, []application{a}, "GRPC_ADDRESS="+grpcAddress)[0]
			send := httpSender(s.address)
			if a.name == "go-grpc" { // its HTTP front would count on both sides
				send = grpcSender(t, grpcAddress)
			}
			for _, routes := range comparisons {
				s.compareCPU(t, send, routes)
			}
		})
	}
}

// A sender returns the body of a member's successful request.
type sender func(comparedRoute) (string, error)

func httpSender(address string) sender {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: cpuConnections}}
	return func(route comparedRoute) (string, error) {
		request, err := http.NewRequest(http.MethodGet, "http://"+address+route.path, nil)
		if err != nil {
			return "", err
		}
		request.Header.Set("X-User", member)
		received, err := client.Do(request)
		if err != nil {
			return "", err
		}
		defer received.Body.Close()
		if received.StatusCode != http.StatusOK {
			return "", fmt.Errorf("%s: got %s", route.path, received.Status)
		}
		body, err := io.ReadAll(received.Body)
		return string(body), err
	}
}

func grpcSender(t *testing.T, address string) sender {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	ctx := metadata.AppendToOutgoingContext(context.Background(), "user", member)
	return func(route comparedRoute) (string, error) {
		body := new(wrapperspb.StringValue)
		err := conn.Invoke(ctx, "/Pages/"+route.method, &errdetails.ResourceInfo{Owner: "1", ResourceName: "1"}, body)
		return body.Value, err
	}
}

// compareCPU prints each route's mean time, and its ratio to the first route's. The turns are short, because a machine's speed drifts.
func (s server) compareCPU(t *testing.T, send sender, routes []comparedRoute) {
	expected, err := send(routes[0])
	must(t, err)
	repeat := func(route comparedRoute, count int) {
		errs := concurrently(cpuConnections, func(int) error {
			for range count {
				body, err := send(route)
				if err != nil || body != expected {
					return errors.Join(err, fmt.Errorf("%s: got %q, want %q", route.name, body, expected))
				}
			}
			return nil
		})
		must(t, errors.Join(errs...))
	}
	for _, route := range routes {
		repeat(route, warmUpRequests)
	}
	used := make([]time.Duration, len(routes))
	for range cpuRounds {
		for _, i := range rand.Perm(len(routes)) { // a route pays for the garbage of the one before it
			began := s.cpu(t)
			repeat(routes[i], requestsPerSample)
			used[i] += s.cpu(t) - began
		}
	}
	var table strings.Builder
	for i, route := range routes {
		mean := used[i] / (cpuRounds * cpuConnections * requestsPerSample)
		fmt.Fprintf(&table, "\n%-24s %6d µs %5.2f", route.name, mean.Microseconds(), float64(used[i])/float64(used[0]))
	}
	t.Log(table.String())
}

// cpu reads the clock of clock_getcpuclockid, because /proc has steps of 10 ms.
func (s server) cpu(t *testing.T) time.Duration {
	const schedulerClock = 2
	var used unix.Timespec
	must(t, unix.ClockGettime(int32(^s.process.Cmd.Process.Pid<<3|schedulerClock), &used))
	return time.Duration(used.Nano())
}
