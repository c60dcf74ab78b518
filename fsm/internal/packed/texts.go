package packed

import (
	"encoding/binary"
	"errors"
)

// AppendText appends a text as what it has behind its common beginning with another one. Texts in order get short so.
func AppendText(b []byte, before, text string) []byte {
	same := 0
	for same < min(len(before), len(text)) && before[same] == text[same] {
		same++
	}
	b = binary.AppendUvarint(b, uint64(same))
	b = binary.AppendUvarint(b, uint64(len(text)-same))
	return append(b, text[same:]...)
}

// Texts reads what AppendText wrote. After an error it reads nothing more.
type Texts struct {
	Rest []byte
	Room int // how many bytes the texts may still have together, since a few bytes can stand for many
	Err  error
}

var (
	errCutOff  = errors.New("the strings are truncated")
	errTooLong = errors.New("the strings are too long")
)

// Number reads what binary.AppendUvarint wrote, up to a limit.
func (t *Texts) Number(most int) int {
	n, size := binary.Uvarint(t.Rest)
	if t.Err != nil || size <= 0 || most < 0 || n > uint64(most) {
		t.fail(errCutOff)
		return 0
	}
	t.Rest = t.Rest[size:]
	return int(n)
}

// Next reads a text that was appended after another one.
func (t *Texts) Next(before string) string {
	same, rest := t.NextPieces(len(before))
	if len(rest) == 0 {
		return before[:same]
	}
	return before[:same] + string(rest)
}

// NextPieces is Next without a copy. It returns how many bytes the text shares with one of a length before it, and what follows them.
func (t *Texts) NextPieces(before int) (same int, rest []byte) {
	same = t.Number(before)
	size := t.Number(len(t.Rest))
	if size > len(t.Rest) { // the number itself took some of it
		t.fail(errCutOff)
	}
	if t.Err != nil {
		return 0, nil
	}
	if t.Room -= same + size; t.Room < 0 {
		t.fail(errTooLong)
		return 0, nil
	}
	rest, t.Rest = t.Rest[:size], t.Rest[size:]
	return same, rest
}

func (t *Texts) fail(err error) {
	if t.Err == nil {
		t.Err, t.Rest = err, nil
	}
}
