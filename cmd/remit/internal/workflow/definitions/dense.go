package definitions

import (
	"bytes"
	"slices"

	"go.yaml.in/yaml/v4"
)

// The YAML library builds the whole tree before the reader sees any of it, at about 200 bytes a node. An ordinary policy file has a node
// for every 10 bytes or so, and "[a,a,a…" has one for every two. So the beginning of a file that is that dense is read by itself first.

// denseNodes is about how many nodes the largest ordinary file has.
const denseNodes = 1 << 20

// beginsNode reports whether a byte may begin a node.
func beginsNode(b byte) bool {
	return b == ',' || b == '\n' || b == ':' || b == '[' || b == '{' || b == '-' || b == '?'
}

// earlyMistakes returns the mistakes at the beginning of a text with very many nodes. Without any, it has to be read as a whole.
func earlyMistakes(text []byte) mistakes {
	var ends []int // of a short beginning, and a longer one
	nodes, next := 0, denseNodes/64
	for i, b := range text {
		if beginsNode(b) {
			if nodes++; nodes >= next && len(ends) < 2 && (b == ',' || b == '\n') {
				ends, next = append(ends, i), 8*next
			}
		}
	}
	if nodes <= denseNodes {
		return nil
	}
	// The scanner also keeps every token of a list in brackets that could still turn out to be a key.
	isCostly := nodes > len(text)/5 || bytes.Count(text, []byte(",")) > denseNodes/2
	for _, end := range ends {
		if wrong := mistakesBefore(text, end); wrong.isFull() || len(wrong) > 0 && isCostly {
			return wrong
		}
	}
	return nil
}

// mistakesBefore reads a text up to a comma or a line break, and returns those mistakes that the rest cannot make right.
func mistakesBefore(text []byte, end int) mistakes {
	r := &reader{file: newFile("")}
	root := r.parse(closed(text[:end]))
	if root == nil || root.Kind == yaml.ScalarNode { // the cut may be the cause
		return nil
	}
	r.cut = lastNodes(root)
	r.root(root)
	last := at(r.cut[len(r.cut)-1])
	return slices.DeleteFunc(r.mistakes, func(m mistake) bool { return m.at == last })
}

// closed appends the brackets that are open at the end of a text. It takes those in quotes for real, too: the result is no YAML then.
func closed(text []byte) []byte {
	var open []byte
	for _, b := range text {
		switch {
		case b == '[':
			open = append(open, ']')
		case b == '{':
			open = append(open, '}')
		case len(open) > 0 && b == open[len(open)-1]:
			open = open[:len(open)-1]
		}
	}
	slices.Reverse(open)
	return slices.Concat(text, open)
}

// lastNodes returns the nodes that reach the end of a text.
func lastNodes(n *yaml.Node) (all []*yaml.Node) {
	for ; len(n.Content) > 0; n = n.Content[len(n.Content)-1] {
		all = append(all, n)
	}
	return append(all, n)
}
