package base

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// Must returns the result of a lookup that cannot fail.
func Must[T any](v T, ok bool) T {
	if !ok {
		panic("fsm: a record that was found before is gone")
	}
	return v
}

// FirstOf returns the first error that is not nil. All arguments are evaluated, so a check must not rely on those before it.
func FirstOf(errs ...*Error) *Error { return cmp.Or(errs...) }

// Any reports whether a value of a sequence matches. It stops at the first.
func Any[T any](all iter.Seq[T], matches func(T) bool) bool {
	for v := range all {
		if matches(v) {
			return true
		}
	}
	return false
}

// Where yields the values that keep accepts.
func Where[T any](all iter.Seq[T], keep func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) { all(func(v T) bool { return !keep(v) || yield(v) }) }
}

// While yields the values before the first that keep rejects.
func While[T any](all iter.Seq[T], keep func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) { all(func(v T) bool { return keep(v) && yield(v) }) }
}

// Mapped yields the result of convert for each value.
func Mapped[T, U any](all iter.Seq[T], convert func(T) U) iter.Seq[U] {
	return func(yield func(U) bool) { all(func(v T) bool { return yield(convert(v)) }) }
}

// FlatMapped concatenates the sequences that expand returns for each value.
func FlatMapped[T, U any](all iter.Seq[T], expand func(T) iter.Seq[U]) iter.Seq[U] {
	return func(yield func(U) bool) {
		for outer := range all {
			for v := range expand(outer) {
				if !yield(v) {
					return
				}
			}
		}
	}
}

// Chained concatenates sequences.
func Chained[T any](all ...iter.Seq[T]) iter.Seq[T] {
	return FlatMapped(slices.Values(all), func(values iter.Seq[T]) iter.Seq[T] { return values })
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

// KeysOf yields the keys of a sequence of pairs.
func KeysOf(entries iter.Seq2[string, string]) iter.Seq[string] {
	return func(yield func(string) bool) {
		entries(func(key, _ string) bool { return yield(key) })
	}
}

// WithPrefix yields the principals of an index that begin with a prefix, and are longer than it.
func WithPrefix(x *index.Index, prefix string) iter.Seq[string] {
	return While(x.Principals(prefix), func(principal string) bool { return strings.HasPrefix(principal, prefix) })
}
