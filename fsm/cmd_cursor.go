package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const levelOfCursors = 21

// The limits of cursors are a part of level 21.
const (
	maxCursors    = 1000
	maxCursorText = 128
	// cursorBytes does not depend on the value, so that no quota stops a consumer from delivering revocations.
	cursorBytes = 32 + 2*maxCursorText
)

// SetCursor is a compare-and-set on a named value, in which a consumer keeps its position. The empty value stands for no cursor.
// It reports no Change, so an undo never rewinds a cursor.
type SetCursor struct {
	Scope
	Name     string `msgpack:"name"`
	Expected string `msgpack:"expected,omitempty"`
	Value    string `msgpack:"value,omitempty"`
}

type cursorRecord struct {
	Name  string `msgpack:"name"`
	Value string `msgpack:"value"`
}

// RequireCursors fails if the cluster's level is too low for cursors.
func (s *State) RequireCursors() error { return s.requireLevel(levelOfCursors).orNil() }

// Cursor returns the value of a cursor, which is empty if there is none.
func (p *Project) Cursor(name string) string {
	if i, ok := p.findCursor(name); ok {
		return p.cursors[i].Value
	}
	return ""
}

func (p *Project) findCursor(name string) (int, bool) {
	return slices.BinarySearchFunc(p.cursors, name, func(r cursorRecord, name string) int { return cmp.Compare(r.Name, name) })
}

func (r cursorRecord) validate() *Error {
	for i, text := range [...]string{r.Name, r.Value} {
		if i == 0 && text == "" || len(text) > maxCursorText || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
			return cursorInvalid.with(excerpt(text), maxCursorText)
		}
	}
	return nil
}

func (c *SetCursor) apply(b *batch) Result {
	record := cursorRecord{c.Name, c.Value}
	if err := firstOf(b.requireLevel(levelOfCursors), record.validate()); err != nil {
		return failed(err)
	}
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	if actual := p.Cursor(c.Name); actual != c.Expected {
		return failed(cursorMoved.with(c.Name, actual, excerpt(c.Expected)))
	}
	return Result{Err: p.setCursor(record, func(growth Usage) *Error { return b.checkQuotas(o, growth) })}
}

// A removalGuard keeps a cursor from advancing past an unfinished removal in the same transaction. A consumer that lost the response
// could not tell that it has to continue the removal.
type removalGuard struct{ parts, unfinished int }

func (g *removalGuard) admit(body Body) *Error {
	if _, isCursor := body.(*SetCursor); isCursor && g.unfinished > 0 {
		return cursorAfterRemoval.with(g.unfinished)
	}
	return nil
}

func (g *removalGuard) add(r *Result) {
	if g.parts++; r.More && g.unfinished == 0 {
		g.unfinished = g.parts
	}
}

func (b *loader) addCursor(r *cursorRecord) error {
	p := b.project
	if i, _ := p.findCursor(r.Name); b.level < levelOfCursors || r.validate() != nil || r.Value == "" || i < len(p.cursors) || i >= maxCursors {
		return fmt.Errorf("invalid or misplaced cursor %q", excerpt(r.Name))
	}
	p.cursors, p.resourceBytes = append(p.cursors, *r), p.resourceBytes+cursorBytes
	return nil
}

// setCursor sets a cursor, or removes it if the value is empty. A new one fails if admit rejects the growth.
func (d *projectDraft) setCursor(c cursorRecord, admit func(growth Usage) *Error) *Error {
	cursors := slices.Clone(d.cursors)
	switch i, exists := d.findCursor(c.Name); {
	case exists && c.Value == "":
		cursors = slices.Delete(cursors, i, i+1)
	case exists:
		cursors[i] = c
	case c.Value == "":
	case len(cursors) >= maxCursors:
		return tooManyCursors.with(maxCursors)
	default:
		if err := admit(Usage{Bytes: cursorBytes}); err != nil {
			return err
		}
		cursors = slices.Insert(cursors, i, c)
	}
	d.resourceBytes += cursorBytes * int64(len(cursors)-len(d.cursors))
	d.cursors = cursors
	return nil
}
