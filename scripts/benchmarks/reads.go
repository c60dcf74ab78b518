package main

// The blank imports add their services to the registry.
import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	_ "github.com/remit-io/remit/proto/mappings/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	_ "github.com/remit-io/remit/proto/permio/permissions/v1"
	"github.com/remit-io/remit/proto/registry"
	_ "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A readProject is a node with a measured workspace among others of size 1.
type readProject struct {
	measured workspace
	tenants  int
	items    int // in each list of a request

	node      *harness.Node
	tenantKey string
	steps     float64 // that the node had spent after the last measurement
}

// measureReads shows how the cost of each read grows with ten times the tenants, a tenant ten times as large, and ten times the input.
func measureReads(ctx context.Context, s settings) error {
	projects := []*readProject{
		{measured: workspace{size: 1}, tenants: fewTenants},
		{measured: workspace{size: 1}, tenants: 10 * fewTenants},
		{measured: workspace{size: 4}, tenants: 10},
		{measured: workspace{size: 40}, tenants: 10},
	}
	if s.smoke {
		for _, p := range projects {
			p.measured.size, p.tenants = 1, 2
		}
	}
	for _, p := range projects {
		c, err := s.startCluster(ctx, layout{flags: withoutSnapshots})
		if err != nil {
			return err
		}
		defer c.stop()
		p.node = c.leader
		if err := p.populate(ctx); err != nil {
			return err
		}
	}
	var failures []error
	for _, confined := range []bool{false, true} {
		calls, key := slices.Concat(tenantReads, projectReads), "the owner's key"
		if confined {
			calls, key = tenantReads, "the tenant's key"
		}
		fmt.Printf("With %s: the cost among %d tenants, and the ratios for ten times the tenants and ten times the size.\n\n", key, fewTenants)
		failures = append(failures, s.compareReads(ctx, calls, confined, projects))
	}
	fmt.Print("With lists of 10 items in the largest tenant, and the ratios for 100.\n\n")
	failures = append(failures, s.compareInputs(ctx, projects[len(projects)-1]))
	return errors.Join(failures...)
}

// chosen returns the calls that -calls selects. By default, a smoke test makes only one.
func (s settings) chosen(calls []readCall) []readCall {
	if s.smoke && s.calls.String() == "" {
		return calls[:1]
	}
	return slices.DeleteFunc(slices.Clone(calls), func(c readCall) bool { return !s.calls.MatchString(c.name) })
}

func (s settings) compareReads(ctx context.Context, calls []readCall, confined bool, projects []*readProject) error {
	var rows []*row
	var failures []error
	for _, call := range s.chosen(calls) {
		costs, err := measureRead(ctx, call, confined, projects...)
		if err != nil { // such as a read that exceeds its budget
			failures = append(failures, err)
			if ctx.Err() != nil {
				break
			}
			continue
		}
		all := slices.Concat(costs[0].metrics(), costs[1].ratios("tenants", costs[0]), costs[3].ratios("size", costs[2]))
		all = append(all, metric{"steps in the largest", costs[3].steps})
		rows = append(rows, &row{name: call.name, rounds: []metrics{all}})
		progress("%s: %.0f steps in the largest tenant", call.name, costs[3].steps)
	}
	if len(rows) > 0 {
		printTable(rows)
	}
	return errors.Join(failures...)
}

func (s settings) compareInputs(ctx context.Context, p *readProject) error {
	var rows []*row
	for _, call := range s.chosen(inputReads) {
		var costs []readCost
		for _, p.items = range []int{10, 100} {
			cost, err := measureRead(ctx, call, false, p)
			if err != nil {
				return err
			}
			costs = append(costs, cost...)
		}
		rows = append(rows, &row{name: call.name, rounds: []metrics{slices.Concat(costs[0].metrics(), costs[1].ratios("input", costs[0]))}})
	}
	if len(rows) > 0 {
		printTable(rows)
	}
	return nil
}

// populate creates the workspaces, the measured one first, and a key that may manage and audit only that one.
func (p *readProject) populate(ctx context.Context) error {
	progress("creating %d tenants, one of size %d", p.tenants, p.measured.size)
	changes := slices.Concat(sharedRecords(), p.measured.records())
	for number := 1; number < p.tenants; number++ {
		changes = append(changes, workspace{number: number, size: 1}.records()...)
	}
	if err := changes.apply(ctx, p.node); err != nil {
		return err
	}
	id, secret, err := p.node.CreateKey(ctx, "tenant")
	if err != nil {
		return err
	}
	p.tenantKey = secret
	me, err := p.node.Organisations().WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	if err != nil {
		return err
	}
	admin, root := p.node.In(fsm.BuiltInProject), "/organisation/"+me.GetOrganisation().GetId()
	tenant := root + "/project/" + project + "/resource" + p.measured.path()
	_, onTenant := admin.Assign(ctx, "key:"+id, tenant, []string{"audit.get"}, []string{fsm.RoleEditor})
	_, onPermissions := admin.Assign(ctx, "key:"+id, root+"/permission", []string{"permission.get"}, nil)
	_, onRoles := admin.Assign(ctx, "key:"+id, root+"/role", []string{"role.get"}, nil)
	_, err = p.newSteps(ctx)
	return errors.Join(onTenant, onPermissions, onRoles, err)
}

// newSteps returns the steps that the node has spent since the last call.
func (p *readProject) newSteps(ctx context.Context) (float64, error) {
	now, err := workOf(ctx, p.node)
	spent := now.steps - p.steps
	p.steps = now.steps
	return spent, err
}

// A readCost is that of all pages. The time is the shortest of several, which other processes disturb least.
type readCost struct {
	steps, bytes float64
	time         time.Duration
}

func (c readCost) metrics() metrics {
	return metrics{{"steps", c.steps}, {"ms", milliseconds(c.time)}, {"bytes", c.bytes}}
}

func (c readCost) ratios(axis string, base readCost) (all metrics) {
	for i, m := range c.metrics() {
		const least = 0.01 // so that two calls without steps have a ratio of 1
		all = append(all, metric{axis + ": " + m.name, max(m.value, least) / max(base.metrics()[i].value, least)})
	}
	return all
}

// measureRead makes a call in each project in turn. It repeats that unless it is slow.
func measureRead(ctx context.Context, call readCall, confined bool, projects ...*readProject) ([]readCost, error) {
	const maxRounds, enough = 9, time.Second
	costs, rounds := make([]readCost, len(projects)), 0
	errs := make([]error, len(projects))
	var failure error
	for started := time.Now(); rounds < maxRounds && time.Since(started) < enough && failure == nil; rounds++ {
		for i, p := range projects {
			cost, err := p.read(ctx, call, confined)
			if err != nil {
				failure = fmt.Errorf("%s, among %d tenants, of size %d: %w", call.name, p.tenants, p.measured.size, err)
			}
			if rounds == 0 || cost.time < costs[i].time {
				costs[i] = cost
			}
		}
	}
	var scrapes sync.WaitGroup // each waits for a second
	for i, p := range projects {
		scrapes.Go(func() {
			costs[i].steps, errs[i] = p.newSteps(ctx)
			costs[i].steps /= float64(rounds)
		})
	}
	scrapes.Wait()
	return costs, errors.Join(append(errs, failure)...)
}

// readPatience ends a list that would hold up the whole section.
const readPatience = 10 * time.Second

// read reads all pages of a call.
func (p *readProject) read(ctx context.Context, call readCall, confined bool) (cost readCost, err error) {
	client := p.node.Client
	if confined {
		client = client.As(p.tenantKey)
	}
	found, err := registry.Files.FindDescriptorByName(protoreflect.FullName(call.method))
	if err != nil {
		return cost, err
	}
	method := found.(protoreflect.MethodDescriptor)
	request, response := newMessage(method.Input()), newMessage(method.Output())
	fields := strings.TrimSuffix(fmt.Sprintf(`"project_name": %q, %s`, project, p.measured.fill(call.request, p.items)), ", ")
	if err := protojson.Unmarshal([]byte("{"+fields+"}"), request); err != nil {
		return cost, err
	}
	ctx, cancel := context.WithTimeout(ctx, readPatience)
	defer cancel()
	started := time.Now()
	bytes, err := allPages(func(page *paginationv1.PaginationRequest) (int, paged, error) {
		if field := method.Input().Fields().ByName("pagination"); field != nil {
			request.ProtoReflect().Set(field, protoreflect.ValueOfMessage(page.ProtoReflect()))
		}
		err := client.Invoke(ctx, fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name()), request, response)
		next, isPaged := response.(paged)
		if !isPaged {
			next = lastPage{}
		}
		return proto.Size(response), next, err
	})
	return readCost{bytes: float64(bytes), time: time.Since(started)}, err
}

type lastPage struct{}

func (lastPage) GetPagination() *paginationv1.PaginationResponse { return nil }

func newMessage(d protoreflect.MessageDescriptor) proto.Message {
	kind, err := registry.Types.FindMessageByName(d.FullName())
	if err != nil {
		panic(err) // the registry has the messages of its methods
	}
	return kind.New().Interface()
}
