package base

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/codec"
)

// ErrUpgrade marks a command or snapshot that a later version wrote. A node must not skip it, or its state would diverge from the others.
var ErrUpgrade = codec.ErrUpgrade

// A Code classifies an error. The numbers are gRPC status codes.
type Code uint8

// The codes that this package uses.
const (
	CodeInvalidArgument    Code = 3
	CodeNotFound           Code = 5
	CodeAlreadyExists      Code = 6
	CodePermissionDenied   Code = 7
	CodeResourceExhausted  Code = 8
	CodeFailedPrecondition Code = 9
	CodeUnavailable        Code = 14
	CodeUnauthenticated    Code = 16
)

// An Error says what is wrong, with which value, and how to fix it. As the result of a command it is the same on every node.
type Error struct {
	Code    Code
	Message string // as this version words it
	problem *Problem
	values  []string // in the order of problem.values
	part    int      // the number of the change that failed in a transaction; otherwise 0
}

// Error returns the message, after the number of the failed change if it was part of a transaction.
func (e *Error) Error() string {
	if e.part > 0 {
		return fmt.Sprintf("change %d: %s", e.part, e.Message)
	}
	return e.Message
}

// OrNil returns the error as an interface, which is nil if the pointer is.
func OrNil(e *Error) error {
	if e == nil {
		return nil
	}
	return e
}

// PartNumber is the key in Metadata for the number of the change that failed in a transaction.
const PartNumber = "change"

// Reason returns the stable name of the error, such as PERMISSION_NOT_FOUND, for applications to branch on. It is empty for an error from
// an idempotency record that predates level 4.
func (e *Error) Reason() string {
	if e.problem == nil {
		return ""
	}
	return e.problem.reason()
}

// NamesChanged is the reason for changes that conflict with a concurrent write, which created the same names or changed the same records.
// They may succeed if they are validated again.
const NamesChanged = "NAMES_CHANGED"

// maxMetadataBytes limits one value of Metadata. gRPC sends them in headers.
const maxMetadataBytes = 1024

// Metadata returns the values that the error is about, by name. They are valid UTF-8 and of limited
// length.
func (e *Error) Metadata() map[string]string {
	metadata := make(map[string]string, len(e.values))
	for i, v := range e.values {
		metadata[e.problem.values[i]] = strings.ToValidUTF8(cut(InWords(v), maxMetadataBytes), "\ufffd")
	}
	if e.part > 0 {
		metadata[PartNumber] = fmt.Sprint(e.part)
	}
	return metadata
}

// SetPart records which change of a transaction failed, counting from 1.
func SetPart(e *Error, part int) { e.part = part }

// HiddenValue replaces a value that the caller may not read.
const HiddenValue = "(hidden)"

// HideValues returns a copy of the error with the named values redacted.
func HideValues(e *Error, names ...string) *Error {
	values := slices.Clone(e.values)
	for i, name := range e.problem.values {
		if slices.Contains(names, name) {
			values[i] = HiddenValue
		}
	}
	return e.problem.message(values)
}

// A Problem is the template of an error. From level 4 on, the state stores its name, code and values, so these never change.
type Problem struct {
	name   string // the reason; followed by "." and more where one reason has several messages
	code   Code
	values []string // their names
	format func(values []string) string
	// formerly formats the message that levels below LevelOfReasons store; nil if it is the current one.
	formerly func(values []string) string
}

// reworded sets the message that old levels store, which never changes.
func (p *Problem) reworded(formerly string) { p.formerly = formatOf(formerly) }

func (p *Problem) reason() string {
	reason, _, _ := strings.Cut(p.name, ".")
	return reason
}

// problems has every problem by its name.
var problems = map[string]*Problem{}

// newProblem registers a problem. The format gets the values as strings.
func newProblem(name string, code Code, format string, values ...string) *Problem {
	return addProblem(&Problem{name: name, code: code, values: values, format: formatOf(format)})
}

func formatOf(format string) func(values []string) string {
	return func(values []string) string {
		args := make([]any, len(values))
		for i, v := range values {
			args[i] = InWords(v)
		}
		return fmt.Sprintf(format, args...)
	}
}

func addProblem(p *Problem) *Problem {
	problems[p.name] = p
	return p
}

// With returns the error for these values. There must be one for each name.
func (p *Problem) With(values ...any) *Error {
	var texts []string
	for _, v := range values {
		texts = append(texts, fmt.Sprint(v))
	}
	return p.message(texts)
}

// message returns the error with the message of this version.
func (p *Problem) message(values []string) *Error {
	return &Error{Code: p.code, Message: p.format(values), problem: p, values: values}
}

// Excerpt truncates a value for use in a message.
func Excerpt(s string) string { return cut(s, 256) }

func cut(s string, limit int) string {
	if len(s) <= limit {
		return strings.Clone(s) // s may point into the whole command
	}
	return strings.ToValidUTF8(s[:limit], "") + "…"
}

// A Reason describes what Error.Reason returns, for documentation.
type Reason struct {
	Name   string
	Code   Code
	Values []string // the names that Error.Metadata may have
}

// Reasons returns all reasons of this package, sorted by name.
func Reasons() []Reason {
	var all []Reason
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		p := problems[name]
		if reason := p.reason(); len(all) == 0 || all[len(all)-1].Name != reason {
			all = append(all, Reason{Name: reason, Code: p.code})
		}
		last := &all[len(all)-1]
		for _, v := range p.values {
			if !slices.Contains(last.Values, v) {
				last.Values = append(last.Values, v)
			}
		}
	}
	return all
}

// maxStoredBytes limits the message or the values of an error in the state.
const maxStoredBytes = 512

// StoredError returns the error in the form that the state stores. It is truncated, since it may quote what the client sent.
func StoredError(e *Error, level uint32) *Error {
	switch {
	case e == nil:
		return nil
	case level < LevelOfReasons && e.problem != nil && e.problem.formerly != nil:
		return &Error{Code: e.Code, Message: cut(e.problem.formerly(e.values), maxStoredBytes)}
	case level < LevelOfReasons || e.problem == nil:
		return &Error{Code: e.Code, Message: cut(e.Message, maxStoredBytes)}
	}
	values, room := slices.Clone(e.values), maxStoredBytes
	for i, v := range values {
		values[i] = cut(v, room)
		room = max(0, room-len(v))
	}
	return &Error{Code: e.Code, problem: e.problem, values: values, part: e.part}
}

// WithMessage returns a stored error with its message.
func WithMessage(e *Error) *Error {
	if e == nil || e.problem == nil {
		return e
	}
	err := e.problem.message(e.values)
	err.part = e.part
	return err
}

// DigestParts returns the fields of a stored error that go into the digest of a state.
func DigestParts(err *Error) [][]byte {
	parts := [][]byte{{byte(err.Code)}, []byte(err.Message)}
	if err.problem != nil {
		parts = append(parts, []byte(err.problem.name))
		for _, v := range err.values {
			parts = append(parts, []byte(v))
		}
		if err.part > 0 {
			parts = append(parts, Number64(int64(err.part)))
		}
	}
	return parts
}

// A FailedRecord is a stored error in a snapshot. It has either a message, or a problem with its values.
type FailedRecord struct {
	Request int      `msgpack:"request"` // its index among the requests of the snapshot record
	Code    Code     `msgpack:"code"`
	Message string   `msgpack:"message"`
	Problem string   `msgpack:"problem,omitempty"` // from level 4 on
	Values  []string `msgpack:"values,omitempty"`
	Part    int      `msgpack:"part,omitempty"` // the change that failed in a transaction; from level 10 on
}

// RecordOfError returns the record of a stored error.
func RecordOfError(e *Error, request int) FailedRecord {
	r := FailedRecord{Request: request, Code: e.Code, Message: e.Message, Values: e.values, Part: e.part}
	if e.problem != nil {
		r.Problem = e.problem.name
	}
	return r
}

// Error returns the stored error of a record.
func (r *FailedRecord) Error(level uint32) (*Error, error) {
	size, most := len(r.Message), maxStoredBytes+len("…")
	for _, v := range r.Values {
		size, most = size+len(v), most+len("…")
	}
	if r.Code == 0 || r.Code == CodeUnavailable || size > most {
		return nil, fmt.Errorf("invalid code %d or size of %d bytes", r.Code, size)
	}
	if r.Problem == "" && len(r.Values) == 0 {
		return &Error{Code: r.Code, Message: r.Message}, nil
	}
	p, ok := problems[r.Problem]
	switch {
	case level < LevelOfReasons:
		return nil, fmt.Errorf("level %d stores only messages", level)
	case !ok:
		return nil, fmt.Errorf("unknown problem %q: %w", r.Problem, ErrUpgrade)
	case p.code != r.Code || len(p.values) != len(r.Values) || r.Message != "":
		return nil, fmt.Errorf("problem %q has the wrong code or values, or an unexpected message", r.Problem)
	}
	if r.Part < 0 || r.Part > 0 && level < LevelOfTransactions {
		return nil, fmt.Errorf("level %d does not support part number %d", level, r.Part)
	}
	return &Error{Code: r.Code, problem: p, values: r.Values, part: r.Part}, nil
}
