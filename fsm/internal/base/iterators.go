package base

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/index"
)

// Where yields the values that keep accepts.
func Where[T any](all iter.Seq[T], keep func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		for v := range all {
			if keep(v) && !yield(v) {
				return
			}
		}
	}
}

// Chained yields the values of one sequence after the other.
func Chained[T any](all ...iter.Seq[T]) iter.Seq[T] {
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

// Take returns up to limit values, and what is left of the limit.
func Take[T any](all iter.Seq[T], limit int) (list []T, left int) {
	for v := range all {
		if limit == 0 {
			break
		}
		list, limit = append(list, v), limit-1
	}
	return list, limit
}

func KeysOf(entries iter.Seq2[string, string]) iter.Seq[string] {
	return func(yield func(string) bool) {
		entries(func(key, _ string) bool { return yield(key) })
	}
}

// WithPrefix yields the principals of an index that begin with a prefix, and are longer than it.
func WithPrefix(x *index.Index, prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		x.Principals(prefix)(func(principal string) bool { return strings.HasPrefix(principal, prefix) && yield(principal) })
	}
}
