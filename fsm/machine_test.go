package fsm

import (
	"bytes"
	"encoding/binary"
	"flag"
	"runtime/debug"
	"testing"
)

// TestMain lets the heap grow: tests allocate much and keep little, so the garbage collector
// would take a fifth of their time. Benchmarks measure it as it is.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(800)
	}
	m.Run()
}

// productionScope is that of every machine's project.
var productionScope = Scope{Organisation: ID{1}, Project: ID{2}}

// A machine is a store that a test drives like Raft does.
type machine struct {
	t     testing.TB
	store *Store
	index uint64
	scope Scope
}

func newMachine(t testing.TB) *machine { return newMachineAt(t, MaxLevel) }

func newMachineAt(t testing.TB, level uint32) *machine {
	m := &machine{t: t, store: newStore(t), scope: productionScope}
	m.must(&Init{ID{9}, ID{8}, [32]byte{7}, level, nil, *machineInit(m.scope)})
	return m
}

// machineInit returns the first organisation of every machine.
func machineInit(scope Scope) *CreateOrganisation {
	return &CreateOrganisation{
		Organisation: scope.Organisation, Name: BootstrapOrganisation, BuiltIn: remitID,
		Project: scope.Project, ProjectName: "production", Key: rootID, KeyName: "root", KeyHash: [32]byte{4},
	}
}

func newStore(t testing.TB) *Store {
	return NewStore(func(err error) { t.Errorf("halted: %v", err) })
}

// byCluster returns a command of the cluster itself, which needs no rights.
func byCluster(body Body) *Command { return &Command{Envelope{Time: 1}, body} }

// by returns a command of a key. Each of the rights that it requires is a permission and a URI.
func by(key ID, body Body, requires ...[2]string) *Command {
	c := &Command{Envelope{Key: key, Caller: KeyPrincipal(key), Time: 1}, body}
	for _, r := range requires {
		c.Envelope.Requires = append(c.Envelope.Requires, Requirement{r[0], r[1], []string{""}})
	}
	return c
}

func (m *machine) log(c *Command) LogEntry {
	m.t.Helper()
	m.index++
	fresh := *c // the same command again is a new request
	if c.Envelope.Request == (ID{}) {
		binary.BigEndian.PutUint64(fresh.Envelope.Request[:], m.index)
	}
	data, err := fresh.Encode()
	if err != nil {
		m.t.Fatal(err)
	}
	return LogEntry{Index: m.index, Command: data}
}

func (m *machine) apply(bodies ...Body) []Result {
	m.t.Helper()
	var commands []*Command
	for _, b := range bodies {
		commands = append(commands, byCluster(b))
	}
	return m.play(commands...)
}

// play applies commands in one batch.
func (m *machine) play(commands ...*Command) []Result {
	m.t.Helper()
	var logs []LogEntry
	for _, c := range commands {
		logs = append(logs, m.log(c))
	}
	var results []Result
	for _, r := range m.store.ApplyBatch(logs) {
		results = append(results, *r)
	}
	return results
}

// must applies one command that has to succeed.
func (m *machine) must(body Body) Result {
	m.t.Helper()
	r := m.apply(body)[0]
	if r.Err != nil {
		m.t.Fatalf("%T: %v", body, r.Err)
	}
	return r
}

func (m *machine) project() *Project {
	o, _ := m.store.State().Organisation(m.scope.Organisation)
	p, _ := o.Project("production")
	return p
}

// restart replaces the store by a new one that reads a snapshot of the state.
func (m *machine) restart() {
	m.t.Helper()
	var b bytes.Buffer
	if err := m.store.State().WriteSnapshot(&b); err != nil {
		m.t.Fatal(err)
	}
	state, err := ReadSnapshot(&b)
	if err != nil {
		m.t.Fatal(err)
	}
	m.store = newStore(m.t)
	m.store.publish(state)
}

func nthID(kind byte, i int) ID { return ID{kind, byte(i), byte(i >> 8), byte(i >> 16)} }

// mustAll applies commands that have to succeed, in one batch.
func (m *machine) mustAll(n int, body func(i int) Body) {
	m.t.Helper()
	bodies := make([]Body, n)
	for i := range bodies {
		bodies[i] = body(i)
	}
	for i, r := range m.apply(bodies...) {
		if r.Err != nil {
			m.t.Fatalf("%T %d: %v", bodies[i], i, r.Err)
		}
	}
}
