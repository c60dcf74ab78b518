package main

import (
	"fmt"
	"slices"
	"time"
)

// cut returns a weather in which nothing gets through between some pairs of nodes. Clients still reach all.
func cut(nodes []*node, isCut func(from, to int) bool) *weather {
	w := &weather{}
	for i, from := range nodes {
		for j, to := range nodes {
			if i != j && isCut(i, j) {
				w[from.host][to.host].loss = 1
			}
		}
	}
	return w
}

// partition has one of the shapes that are known to confuse elections, or any other.
func (e *episode) partition() (string, error) {
	nodes := e.permanentVictims()
	count := len(nodes)
	shapes := []struct {
		name  string
		isCut func(from, to int) bool
	}{
		{"two halves", func(from, to int) bool { return from < count/2 != (to < count/2) }},
		{"two halves, with the last as a bridge", func(from, to int) bool { return from < count/2 != (to < count/2) && max(from, to) < count-1 }},
		{"a chain", func(from, to int) bool { return max(from-to, to-from) > 1 }},
		{"a ring", func(from, to int) bool { return (from+1)%count != to && (to+1)%count != from }},
		{"a star around the last", func(from, to int) bool { return max(from, to) < count-1 }},
		{"each alone", func(int, int) bool { return true }},
		{"any links, one way each", func(int, int) bool { return e.random.IntN(3) == 0 }},
	}
	for {
		shape := pick(e.random, shapes)
		if w := cut(nodes, shape.isCut); *w != (weather{}) { // a ring of three is whole
			what := fmt.Sprintf("%s: %s", shape.name, names(nodes))
			for _, replica := range e.disposable { // they are no part of the shape, which is about votes
				neighbour := pick(e.random, nodes)
				w.placeBeside(replica, neighbour)
				what += fmt.Sprintf("; %s is with %s", replica.Name, neighbour.Name)
			}
			e.afterwards(e.network.impose(w))
			return what, nil
		}
	}
}

// placeBeside gives a node the links of another.
func (w *weather) placeBeside(n, other *node) {
	w[n.host] = w[other.host]
	for from := range w {
		w[from][n.host] = w[from][other.host]
	}
}

// isolation takes one node from the others, in one direction or both.
func (e *episode) isolation() (string, error) {
	nodes, how := e.victims(), pick(e.random, []string{"is alone", "is alone", "is not heard", "hears nobody"})
	e.afterwards(e.network.impose(cut(nodes, func(from, to int) bool {
		return from == 0 && how != "hears nobody" || to == 0 && how != "is not heard"
	})))
	return nodes[0].Name + " " + how, nil
}

// spoil returns a weather in which all links of some nodes are bad, also those to the clients.
func spoil(nodes []*node, bad link) *weather {
	w := &weather{}
	for from := range hosts {
		for to := range hosts {
			if slices.ContainsFunc(nodes, func(n *node) bool { return n.host == from || n.host == to }) {
				w[from][to] = bad
			}
		}
	}
	return w
}

func (e *episode) loss() (string, error) {
	nodes, percent := e.some(), pick(e.random, []int{2, 10, 30, 60})
	e.afterwards(e.network.impose(spoil(nodes, link{loss: float64(percent) / 100})))
	return fmt.Sprintf("%d %% of the packets of %s", percent, names(nodes)), nil
}

func (e *episode) delay() (string, error) {
	nodes := e.some()
	bad := link{delay: e.between(0, pick(e.random, []time.Duration{50 * time.Millisecond, time.Second})), jitter: e.between(0, 200*time.Millisecond)}
	e.afterwards(e.network.impose(spoil(nodes, bad)))
	return fmt.Sprintf("%s and up to %s more for %s", bad.delay, bad.jitter, names(nodes)), nil
}
