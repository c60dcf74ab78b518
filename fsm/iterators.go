package fsm

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/index"
)

// where yields the values that keep accepts.
func where[T any](all iter.Seq[T], keep func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		for v := range all {
			if keep(v) && !yield(v) {
				return
			}
		}
	}
}

// metered yields values as long as the project's budget has so many steps for each.
func metered[T any](p *Project, steps int, all iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		all(func(v T) bool { return p.budget.Spend(steps) && yield(v) })
	}
}

// chained yields the values of one sequence after the other.
func chained[T any](all ...iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, values := range all {
			for v := range values {
				if !yield(v) {
					return
				}
			}
		}
	}
}

// take returns up to limit values, and what is left of the limit.
func take[T any](all iter.Seq[T], limit int) (list []T, left int) {
	for v := range all {
		if limit == 0 {
			break
		}
		list, limit = append(list, v), limit-1
	}
	return list, limit
}

func keysOf(entries iter.Seq2[string, string]) iter.Seq[string] {
	return func(yield func(string) bool) {
		entries(func(key, _ string) bool { return yield(key) })
	}
}

// withPrefix yields the principals of an index that begin with a prefix, and are longer than it.
func withPrefix(x *index.Index, prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		x.Principals(prefix)(func(principal string) bool { return strings.HasPrefix(principal, prefix) && yield(principal) })
	}
}
