package table

import (
	"bytes"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/remit-io/remit/cluster/textfile"
)

// decode returns a text as UTF-8, and keeps the encoding in which Extract is to write.
func (t *Table) decode(content []byte, name string) (string, error) {
	if t.encoding = name; name != "" {
		return decodeAs(content, name)
	}
	t.encoding = "utf-8" // also for an inferred code page: a few of the rows may not be enough to infer it again
	switch {
	case bytes.HasPrefix(content, []byte("\xff\xfe")):
		t.encoding = "utf-16le"
	case bytes.HasPrefix(content, []byte("\xfe\xff")):
		t.encoding = "utf-16be"
	case bytes.IndexByte(content, 0) < 0 && !utf8.Valid(content):
		page, note, err := inferCodePage(content)
		if err != nil {
			return "", err
		}
		t.Notes = append(t.Notes, note)
		return decodeAs(content, page)
	}
	text, err := collect(func() io.Reader { return textfile.NewReader(bytes.NewReader(content)) })
	if at := strings.IndexByte(text, 0); at >= 0 {
		return "", unclear("encoding", "line %d contains a null byte: the file is damaged, binary, or UTF-16 without a byte order mark (utf-16le from Windows, or utf-16be)",
			lineBreaks(text[:at])+1)
	}
	return text, err
}

// collect reads a text twice, first for its size: a buffer that grows would take several times as much memory.
func collect(open func() io.Reader) (string, error) {
	size, err := io.Copy(io.Discard, open())
	if err != nil {
		return "", err
	}
	var text strings.Builder
	text.Grow(int(size))
	_, err = io.Copy(&text, open())
	return text.String(), err
}

func lookUp(name string) (encoding.Encoding, error) {
	if strings.EqualFold(name, "cp850") { // Excel's "CSV (MS-DOS)", which browsers do not know
		return charmap.CodePage850, nil
	}
	return htmlindex.Get(name)
}

func decodeAs(content []byte, name string) (string, error) {
	known, err := lookUp(name)
	if err != nil {
		return "", unclear("encoding", "unknown encoding %s: common ones are utf-8, utf-16le, %s", name, usualCodePages)
	}
	text, err := collect(func() io.Reader {
		return transform.NewReader(bytes.NewReader(content), unicode.BOMOverride(known.NewDecoder()))
	})
	if at := strings.IndexRune(text, utf8.RuneError); at >= 0 {
		return "", unclear("encoding", "line %d is not valid %s", lineBreaks(text[:at])+1, name)
	}
	return text, err
}

// encode writes a text in the encoding of a file, with a mark where spreadsheets need it.
func encode(text, name string) ([]byte, error) {
	known, err := lookUp(name)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(name, "utf-") {
		text = "\ufeff" + text
	}
	return encoding.ReplaceUnsupported(known.NewEncoder()).Bytes([]byte(text))
}
