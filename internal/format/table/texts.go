package table

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/remit-io/remit/server/lazyregexp"
)

// A text is a string of a workbook.
type text struct {
	value  string
	struck bool // whether a part of it is struck through
}

// A textReader joins the runs of a string, without the phonetic ones, which say how to pronounce it.
type textReader struct {
	value                               []byte
	inText, phonetic, runStruck, struck bool
}

func (r *textReader) start(e element) {
	switch {
	case e.name == "t":
		r.inText = !r.phonetic
	case e.name == "rPh":
		r.phonetic = true
	case e.strikes():
		r.runStruck = true
	}
}

func (r *textReader) text(part []byte) {
	if r.inText {
		r.value, r.struck = append(r.value, part...), r.struck || r.runStruck && len(bytes.TrimSpace(part)) > 0
	}
}

func (r *textReader) end(name string) {
	switch name {
	case "t":
		r.inText = false
	case "rPh":
		r.phonetic = false
	case "r":
		r.runStruck = false
	}
}

// take returns the string, and begins the next one.
func (r *textReader) take() text {
	read := text{trim(unescape(string(r.value))), r.struck}
	*r = textReader{value: r.value[:0]}
	return read
}

// readTexts reads the strings to which cells refer by number.
func readTexts(all parts, part string) (texts []text, err error) {
	var r textReader
	err = all.walk(part, visitor{
		start: func(e element) error { r.start(e); return nil },
		text:  r.text,
		end: func(name string) error {
			if r.end(name); name != "si" {
				return nil
			}
			if texts = append(texts, r.take()); len(texts) > maxTexts { // kept in memory, however short they are
				return wrong("the file has more than %d distinct strings: split it into several files", maxTexts)
			}
			return nil
		},
	})
	return texts, err
}

// escape matches one code unit, or a surrogate with the unit that follows it.
var escape = lazyregexp.New(`_x(?:[Dd][89A-Fa-f][[:xdigit:]]{2}__x)?[[:xdigit:]]{4}_`)

// unescape replaces escapes such as _x000D_, which stand for UTF-16 code units that XML cannot have.
func unescape(value string) string {
	if !strings.Contains(value, "_x") {
		return value
	}
	unit := func(text string) rune { n, _ := strconv.ParseUint(text[2:6], 16, 16); return rune(n) }
	return escape.ReplaceAllStringFunc(value, func(found string) string {
		if second := found[len("_x000D_"):]; second != "" {
			return string(utf16.DecodeRune(unit(found), unit(second)))
		}
		return string(unit(found))
	})
}
