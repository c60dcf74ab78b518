// Package fsmtest builds states by commands, for the external tests of fsm's layers. The tests inside package fsm cannot import it, and
// have a driver of their own.
package fsmtest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
)

// ID is fsm.ID.
type ID = fsm.ID

// These are the records of NewFixture.
var (
	ReadID   = ID{10} // permissions doc.read, doc.write, doc.share
	WriteID  = ID{11}
	ShareID  = ID{12}
	EditorID = ID{20} // role of doc.read and doc.write
	ViewerID = ID{21} // role of doc.read
	NewID    = ID{99} // used by no record
)

// A Machine is a store that a test drives like Raft does.
type Machine struct {
	*fsm.Store
	T     testing.TB
	Scope fsm.Scope // of the project "production"
}

// NewMachine returns a new cluster at the highest level.
func NewMachine(t testing.TB) *Machine { return NewMachineAt(t, fsm.MaxLevel) }

// NewMachineAt returns a new cluster, with one organisation and an empty project.
func NewMachineAt(t testing.TB, level uint32) *Machine {
	m := &Machine{newStore(t), t, fsm.Scope{Organisation: ID{1}, Project: ID{2}}}
	m.Must(&fsm.Init{Cluster: ID{9}, Epoch: ID{8}, Secret: [32]byte{7}, Level: level, CreateOrganisation: fsm.CreateOrganisation{
		Organisation: m.Scope.Organisation, Name: fsm.BootstrapOrganisation, BuiltIn: ID{5},
		Project: m.Scope.Project, ProjectName: "production", Key: ID{3}, KeyName: "root", KeyHash: [32]byte{4},
	}})
	return m
}

func newStore(t testing.TB) *fsm.Store {
	return fsm.NewStore(func(err error) { t.Errorf("halted: %v", err) })
}

// NewFixture is NewFixtureAt for the highest level.
func NewFixture(t testing.TB) *Machine { return NewFixtureAt(t, fsm.MaxLevel) }

// NewFixtureAt returns a machine with some permissions, roles and grants. usr_1 is an editor on /project/456 and may share there. usr_2
// views the documents of every project.
func NewFixtureAt(t testing.TB, level uint32) *Machine {
	m := NewMachineAt(t, level)
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ReadID, Name: "doc.read", Description: "Read"})
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: WriteID, Name: "doc.write"})
	m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ShareID, Name: "doc.share"})
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: EditorID, Name: "editor", Description: "Edits", Permissions: []ID{ReadID, WriteID}})
	m.Must(&fsm.PutRole{Scope: m.Scope, ID: ViewerID, Name: "viewer", Permissions: []ID{ReadID}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "usr_1", URI: "/project/456", Permissions: []ID{ShareID}, Roles: []ID{EditorID}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "usr_2", URI: "/project/*/documents", Roles: []ID{ViewerID}})
	return m
}

// ByCluster returns a command of the cluster itself, which needs no admin permissions.
func ByCluster(body fsm.Body) *fsm.Command {
	return &fsm.Command{Envelope: fsm.Envelope{Time: 1}, Body: body}
}

// Play applies commands in one batch, each as a new request.
func (m *Machine) Play(commands ...*fsm.Command) []*fsm.Result {
	m.T.Helper()
	var entries []fsm.LogEntry
	for i, c := range commands {
		index, fresh := m.Revision()+uint64(i+1), *c
		binary.BigEndian.PutUint64(fresh.Envelope.Request[:], index)
		data, err := fresh.Encode()
		if err != nil {
			m.T.Fatal(err)
		}
		entries = append(entries, fsm.LogEntry{Index: index, Command: data})
	}
	return m.ApplyBatch(entries)
}

// Apply is Play for commands of the cluster itself.
func (m *Machine) Apply(bodies ...fsm.Body) []*fsm.Result {
	m.T.Helper()
	var commands []*fsm.Command
	for _, b := range bodies {
		commands = append(commands, ByCluster(b))
	}
	return m.Play(commands...)
}

// Must applies commands that have to succeed, in one batch, and returns the last result.
func (m *Machine) Must(bodies ...fsm.Body) (last *fsm.Result) {
	m.T.Helper()
	for i, r := range m.Apply(bodies...) {
		if last = r; r.Err != nil {
			m.T.Fatalf("command %d, a %T: %v", i, bodies[i], r.Err)
		}
	}
	return last
}

// Organisation returns the current version of the machine's organisation.
func (m *Machine) Organisation() *fsm.Organisation {
	return base.Must(m.State().Organisation(m.Scope.Organisation))
}

// Project returns the current version of the machine's project.
func (m *Machine) Project() *fsm.Project { return base.Must(m.Organisation().Project("production")) }

// Restart replaces the store by a new one that reads a snapshot of the state.
func (m *Machine) Restart() {
	m.T.Helper()
	var b bytes.Buffer
	store := newStore(m.T)
	if err := errors.Join(m.State().WriteSnapshot(&b), store.Restore(&b)); err != nil {
		m.T.Fatal(err)
	}
	m.Store = store
}

// Pick returns a random element.
func Pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }
