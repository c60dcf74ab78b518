package lookalike

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// A Sorted yields names in bytewise order, starting after the given text.
type Sorted func(after string) iter.Seq[string]

// behind sorts a prefix after all names that have it, because no name contains this byte.
const behind = "\xff"

func (s Sorted) first(after string) (name string, ok bool) {
	for name := range s(after) {
		return name, true
	}
	return "", false
}

// Alike yields the name itself, if it is among the names, and all that look like it. As soon as the beginning of a name looks different,
// it skips all names that begin so. Among a million UUIDs, it therefore reads fewer than 100. It calls goesOn with each that it reads,
// and ends when that returns false.
func (s Sorted) Alike(name string, goesOn func(read string) bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		wanted := []byte(strings.TrimSpace(Fold(name)))
		names := newFolder()
		other, ok := s.first("")
		for ok && goesOn(other) {
			after := other
			if beginning, differs := names.differentBeginning(other, wanted); differs {
				after = beginning + behind
			} else if bytes.Equal(bytes.TrimSpace(names.fold(other)), wanted) && !yield(other) {
				return
			}
			other, ok = s.first(after)
		}
	}
}

// AlikeChildren is Alike for the segment that follows a parent, among paths. It returns each such child once, in order.
func (s Sorted) AlikeChildren(parent, segment string, goesOn func(read string) bool) (children []string) {
	prefix := strings.TrimSuffix(parent, "/") + "/"
	wanted := []byte(strings.TrimSpace(Fold(segment)))
	names := newFolder()
	path, ok := s.first(prefix)
	for ok && strings.HasPrefix(path, prefix) && goesOn(path) {
		other, _, isBelow := strings.Cut(path[len(prefix):], "/")
		after := prefix + other
		if isBelow {
			after += "/" + behind
		}
		if beginning, differs := names.differentBeginning(other, wanted); differs {
			after = prefix + beginning + behind
		} else if bytes.Equal(bytes.TrimSpace(names.fold(other)), wanted) {
			children = append(children, prefix+other)
		}
		path, ok = s.first(after)
	}
	slices.Sort(children) // a child can come twice: /a, /a-b, /a/c
	return slices.Compact(children)
}

// differentBeginning returns the shortest beginning of a name with which no name can look like the wanted one, which is folded.
func (f *folder) differentBeginning(name string, wanted []byte) (beginning string, differs bool) {
	f.folded = f.folded[:0]
	for end := 0; end < len(name); {
		_, size := utf8.DecodeRuneInString(name[end:])
		folded := f.extend(name[end : end+size])
		end += size
		if !bytes.HasPrefix(wanted, bytes.TrimSpace(folded)) {
			return name[:end], true
		}
	}
	return "", false
}

// maxSharedBytes is the longest beginning by which ByBeginning orders names.
const maxSharedBytes = 64

// ByBeginning yields the names that have the first byte of one of some texts. Those that share the longest beginning with a text come
// first, so a search for a typo can end early. It can yield a name once for each text.
func (s Sorted) ByBeginning(texts ...string) iter.Seq[string] {
	return func(yield func(string) bool) {
		done := map[string]bool{} // beginnings whose names have all been yielded
		for size := maxSharedBytes; size > 0; size-- {
			for _, text := range texts {
				if size > len(text) || done[text[:size]] {
					continue
				}
				if !s.yieldWithPrefix(text[:size], done, yield) {
					return
				}
				done[text[:size]] = true
			}
		}
	}
}

// yieldWithPrefix yields the names with a prefix, unless the prefix and their next byte are done. It reports whether to continue.
func (s Sorted) yieldWithPrefix(prefix string, done map[string]bool, yield func(string) bool) bool {
	for after := JustBefore(prefix); after != ""; {
		names := s(after)
		after = ""
		for name := range names {
			if !strings.HasPrefix(name, prefix) {
				break
			}
			if len(name) > len(prefix) && done[name[:len(prefix)+1]] {
				after = name[:len(prefix)+1] + behind
				break
			}
			if !yield(name) {
				return false
			}
		}
	}
	return true
}

// JustBefore returns what sorts before a text, and after all names that do.
func JustBefore(text string) string {
	if text == "" {
		return ""
	}
	last := len(text) - 1
	return text[:last] + string([]byte{text[last] - 1}) + behind
}

const (
	// typedCharacters are those that EarlyTypos inserts.
	typedCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-_.:"
	// earlyBytes covers a prefix such as "customer:", and enough of what follows to tell millions of names apart.
	earlyBytes = 16
)

// EarlyTypos yields the texts that one typo near the beginning turns into the name, if its first character is right. ByBeginning comes to
// those last.
func EarlyTypos(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := 1; i < min(len(name), earlyBytes); i++ {
			before, typed, after := name[:i], name[i:i+1], name[i+1:]
			if !yield(before+after) || after != "" && !yield(before+after[:1]+typed+after[1:]) {
				return
			}
			for c := range strings.SplitSeq(typedCharacters, "") {
				if !yield(before+c+after) || !yield(before+c+typed+after) {
					return
				}
			}
		}
	}
}
