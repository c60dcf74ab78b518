package convert

import (
	"slices"

	"google.golang.org/protobuf/proto"
)

// All converts each value of a slice. It returns nil for an empty one.
func All[T, U any](values []T, convert func(T) U) []U {
	converted := slices.Grow([]U(nil), len(values))
	for _, value := range values {
		converted = append(converted, convert(value))
	}
	return converted
}

// Fitting converts as many values as one response has room for, and reports whether it left any out.
func Fitting[T any, M proto.Message](values []T, convert func(T) M) (messages []M, isCut bool) {
	bytes := 0
	for _, value := range values {
		m := convert(value)
		if bytes += proto.Size(m); bytes > MaxPageBytes {
			return messages, true
		}
		messages = append(messages, m)
	}
	return messages, false
}
