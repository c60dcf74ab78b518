package basetest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A Refusal is an expected error: its problem, and values that it must have.
type Refusal struct {
	Problem string // its name
	values  []string
}

// Because returns the refusal of a problem with at least these values.
func Because(p *base.Problem, values ...any) Refusal {
	r := Refusal{Problem: reflect.ValueOf(p).Elem().FieldByName("name").String()}
	for _, v := range values {
		r.values = append(r.values, fmt.Sprint(v))
	}
	return r
}

func (r Refusal) String() string { return fmt.Sprintf("%s %q", r.Problem, r.values) }

// Is reports whether this is the reason of the error.
func (r Refusal) Is(err error) bool {
	var e *base.Error
	if !errors.As(err, &e) || e == nil {
		return false
	}
	got := base.RecordOfError(e, 0)
	return got.Problem == r.Problem && !slices.ContainsFunc(r.values, func(v string) bool { return !slices.Contains(got.Values, v) })
}

// CheckMessage fails if a message cannot be printed or is too long.
func CheckMessage(t testing.TB, err *base.Error) {
	t.Helper()
	if m := err.Message; m == "" || len(m) > 2000 || !utf8.ValidString(m) || strings.ContainsFunc(m, func(r rune) bool { return !strconv.IsPrint(r) }) {
		t.Errorf("the message %q is not fit to print", m)
	}
}
