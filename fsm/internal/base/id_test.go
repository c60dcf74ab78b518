package base_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func TestID(t *testing.T) {
	id, ok := base.ParseID(idText)
	if !ok || id != (base.ID{0x01, 0x23, 0xab, 0xcd, 0, 0, 0x40, 0, 0x80, 0, 0, 0, 0, 0, 0xff, 0xff}) {
		t.Errorf("ParseID(%q) = %v, %v", idText, id, ok)
	}
	if got := id.String(); got != idText {
		t.Errorf("String() = %q, want %q", got, idText)
	}
	if got := (base.ID{}).String(); got != "00000000-0000-0000-0000-000000000000" {
		t.Errorf("the zero ID is %q", got)
	}
	for _, bad := range []string{
		"", "a", idText[:35], idText + "0", " " + idText[1:],
		strings.ToUpper(idText), strings.ReplaceAll(idText, "-", ""), "{" + idText + "}",
		strings.Replace(idText, "-", "0", 1), strings.ReplaceAll(idText, "-", "_"),
		"0123abcg" + idText[8:], "0123abc\u00e9" + idText[9:], "-123abcd" + idText[8:],
		"0123abc-d0000-4000-8000-00000000ffff"[:36], "urn:uuid:" + idText,
	} {
		if id, ok := base.ParseID(bad); ok || id != (base.ID{}) {
			t.Errorf("ParseID(%q) = %v, %v", bad, id, ok)
		}
	}
	for i := range idText {
		if _, ok := base.ParseID(idText[:i] + "x" + idText[i+1:]); ok {
			t.Errorf("an id with an x at %d is accepted", i)
		}
	}
}
