package project

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// The limits of cursors are part of level 21.
const (
	maxCursors    = 1000 // below level 28
	maxCursorText = 128
	// cursorBytes does not depend on the value, so that no quota stops a consumer from delivering revocations.
	cursorBytes = 32 + 2*maxCursorText
)

// A CursorRecord is a named cursor with its value.
type CursorRecord struct {
	Name  string `msgpack:"name"`
	Value string `msgpack:"value"`
}

// Cursor returns the value of a cursor, which is empty if there is none.
func (p *Project) Cursor(name string) string {
	c, _ := p.cursors.Get(name)
	return c.Value
}

func (p *Project) hasRoomForCursor(level uint32) bool {
	return level >= base.LevelOfTenantLimits || p.cursors.Len() < maxCursors
}

// Validate fails unless the name and the value are short, printable ASCII. Only the value may be empty.
func (r CursorRecord) Validate(level uint32) *Error {
	if level >= base.LevelOfClaims {
		r.Name = strings.TrimPrefix(r.Name, claimPrefix)
	}
	for i, text := range [...]string{r.Name, r.Value} {
		if i == 0 && text == "" || len(text) > maxCursorText || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
			return base.CursorInvalid.With(base.Excerpt(text), maxCursorText)
		}
	}
	return nil
}

// validateStored is Validate for a snapshot, which also has the cursors that only apply sets.
func (r CursorRecord) validateStored(level uint32) *Error {
	if level >= base.LevelOfMappings && IsClaim(r.Name) {
		r.Name = strings.TrimSuffix(r.Name, OtherPlacerSuffix)
	}
	return r.Validate(level)
}

// SetCursor sets a cursor, or removes it if the value is empty. A new one fails if admit rejects the growth.
func (d *Draft) SetCursor(c CursorRecord, level uint32, admit func(growth Usage) *Error) *Error {
	if d.Cursor(c.Name) == "" && c.Value != "" && (!IsClaim(c.Name) || d.cursors.Len() >= freeClaims) {
		if !d.hasRoomForCursor(level) {
			return base.TooManyCursors.With(maxCursors)
		}
		if err := admit(Usage{Bytes: cursorBytes}); err != nil {
			return err
		}
	}
	cursors := d.cursors.Copy()
	if c.Value == "" {
		cursors.Delete(c.Name)
	} else {
		cursors.Set(c.Name, c)
	}
	d.resourceBytes += cursorBytes * int64(cursors.Len()-d.cursors.Len())
	d.cursors = cursors
	return nil
}

// CursorNames yields the names of the project's cursors, in order.
func (p *Project) CursorNames() iter.Seq[string] {
	return base.Mapped(p.cursors.From(""), func(c CursorRecord) string { return c.Name })
}
