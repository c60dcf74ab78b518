package main

import (
	"errors"
	"io"
	"net"
	"sync"
)

// A gate is an address by which clients reach one address of a node. It can hide what the node answers,
// or be shut.
type gate struct {
	listener net.Listener
	node     string

	mu     sync.Mutex
	hides  bool
	isShut bool
	conns  []net.Conn
	told   int // bytes of answers
}

func newGate(address, node string) (*gate, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	g := &gate{listener: listener, node: node}
	go g.accept()
	return g, nil
}

// hide lets requests pass, and no answers any more.
func (g *gate) hide() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hides = true
}

// bytesTold returns how much clients have heard of the node.
func (g *gate) bytesTold() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.told
}

// shut ends all connections, and lets nobody connect again.
func (g *gate) shut() {
	g.listener.Close()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isShut = true
	for _, conn := range g.conns {
		conn.Close()
	}
}

func (g *gate) accept() {
	for {
		client, err := g.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		node, err := net.Dial("tcp", g.node)
		if err != nil {
			client.Close()
			continue
		}
		if !g.keep(client, node) {
			return
		}
		go join(node, client)
		go join(client, answers{node, g})
	}
}

// keep remembers connections for shut, which closes them.
func (g *gate) keep(conns ...net.Conn) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.conns = append(g.conns, conns...)
	if g.isShut {
		for _, conn := range conns {
			conn.Close()
		}
	}
	return !g.isShut
}

// join copies until one side ends, and then ends the other.
func join(to net.Conn, from io.ReadCloser) {
	_, _ = io.Copy(to, from)
	to.Close()
	from.Close()
}

// answers are what a node sends. Those that are hidden are read and dropped.
type answers struct {
	net.Conn
	gate *gate
}

func (a answers) Read(b []byte) (int, error) {
	n, err := a.Conn.Read(b)
	a.gate.mu.Lock()
	defer a.gate.mu.Unlock()
	if a.gate.hides {
		n = 0
	}
	a.gate.told += n
	return n, err
}
