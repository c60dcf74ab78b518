package base_test

import (
	"strings"
	"testing"
	"unicode"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/index"
)

var because = basetest.Because

// A textCase is a text that has to be refused.
type textCase struct {
	text string
	want basetest.Refusal
}

func testTexts(t *testing.T, validate func(string) *base.Error, valid []string, refused []textCase) {
	t.Helper()
	for _, text := range valid {
		if err := validate(text); err != nil {
			t.Errorf("%q is refused: %v", text, err)
		}
	}
	for _, c := range refused {
		err := validate(c.text)
		if !c.want.Is(err) {
			t.Errorf("%q comes to %v, want %v", c.text, err, c.want)
			continue
		}
		basetest.CheckMessage(t, err)
	}
}

func before9(validate func(string, uint32) *base.Error) func(string) *base.Error {
	return func(s string) *base.Error { return validate(s, base.LevelOfJoiners-1) }
}

const idText = "0123abcd-0000-4000-8000-00000000ffff"

func TestValidatePermissionName(t *testing.T) {
	testTexts(t, base.ValidatePermissionName, []string{
		"a",
		"7",
		"document.read",
		"Document_read:v2-beta",
		"a._:-",
		"users", // only exact names are reserved
		"check.it",
		strings.Repeat("x", base.MaxNameBytes),
		strings.ToUpper(idText), // ids are lower-case
	}, []textCase{
		{"", because(base.PermissionNameEmpty)},
		{strings.Repeat("x", base.MaxNameBytes+1), because(base.NameTooLong, 257, 256)},
		{strings.Repeat("ü", 10_000), because(base.NameTooLong, 20000, 256)},
		{".read", because(base.PermissionNameWrong)},
		{"_a", because(base.PermissionNameWrong)},
		{":a", because(base.PermissionNameWrong)},
		{"-a", because(base.PermissionNameWrong)},
		{"a b", because(base.PermissionNameWrong)},
		{"a/b", because(base.PermissionNameWrong)},
		{"a*", because(base.PermissionNameWrong)},
		{"*", because(base.PermissionNameWrong)},
		{"a\x00", because(base.PermissionNameWrong)},
		{"a\n", because(base.PermissionNameWrong)},
		{"größe", because(base.PermissionNameWrong)},
		{"a\xff", because(base.PermissionNameWrong)},
		{"ａ", because(base.PermissionNameWrong)}, // full width
		{"a\u200b", because(base.PermissionNameWrong)},
		{idText, because(base.NameLikeID)},
		{"assign", because(base.PermissionNameReserved)},
		{"assignments", because(base.PermissionNameReserved)},
		{"check", because(base.PermissionNameReserved)},
		{"principals", because(base.PermissionNameReserved)},
		{"revoke", because(base.PermissionNameReserved)},
		{"user", because(base.PermissionNameReserved)},
	})
}

// invisibleTexts are refused in all names.
var invisibleTexts = []textCase{
	{"a\x00b", because(base.NameInvisible, "U+0000")},
	{"a\tb", because(base.NameInvisible, "U+0009")},
	{"\n", because(base.NameInvisible, "U+000A")},
	{"\x1b[31m", because(base.NameInvisible, "U+001B")},
	{"a\x7f", because(base.NameInvisible, "U+007F")},
	{"a\u0080", because(base.NameInvisible, "U+0080")},
	{"a\u0085b", because(base.NameInvisible, "U+0085")},
	{"\u009f", because(base.NameInvisible, "U+009F")},
	{"a\u00adb", because(base.NameInvisible, "U+00AD")}, // soft hyphen
	{"a\u034fb", because(base.NameInvisible, "U+034F")}, // combining grapheme joiner
	{"a\u061cb", because(base.NameInvisible, "U+061C")}, // Arabic letter mark
	{"\u115f", because(base.NameInvisible, "U+115F")},   // Hangul fillers
	{"\u1160", because(base.NameInvisible, "U+1160")},
	{"\u3164", because(base.NameInvisible, "U+3164")},
	{"\uffa0", because(base.NameInvisible, "U+FFA0")},
	{"a\u180eb", because(base.NameInvisible, "U+180E")}, // Mongolian vowel separator
	{"a\u200bb", because(base.NameInvisible, "U+200B")}, // zero-width space, non-joiner, joiner
	{"a\u200cb", because(base.NameInvisible, "U+200C")},
	{"a\u200db", because(base.NameInvisible, "U+200D")},
	{"a\u200eb", because(base.NameInvisible, "U+200E")}, // direction marks
	{"a\u200fb", because(base.NameInvisible, "U+200F")},
	{"a\u2028b", because(base.NameInvisible, "U+2028")}, // line and paragraph separator
	{"a\u2029b", because(base.NameInvisible, "U+2029")},
	{"a\u202ab", because(base.NameInvisible, "U+202A")}, // embeddings and overrides
	{"a\u202eb", because(base.NameInvisible, "U+202E")},
	{"a\u2060b", because(base.NameInvisible, "U+2060")}, // word joiner
	{"a\u2066b", because(base.NameInvisible, "U+2066")}, // isolates
	{"a\u2069b", because(base.NameInvisible, "U+2069")},
	{"\u2800", because(base.NameInvisible, "U+2800")}, // Braille blank
	{"a\ufe0f", because(base.NameInvisible, "U+FE0F")},
	{"a\ufeffb", because(base.NameInvisible, "U+FEFF")}, // byte order mark
	{"a\U000e0001", because(base.NameInvisible, "U+E0001")},
	{"a\U000e0100", because(base.NameInvisible, "U+E0100")},
	{"a\x80", because(base.NameNotUTF8)},
	{"a\xc0\xaf", because(base.NameNotUTF8)},
	{"\xed\xa0\x80", because(base.NameNotUTF8)},
	{"caf\xe9", because(base.NameNotUTF8)},
}

func TestValidateRoleName(t *testing.T) {
	testTexts(t, before9(base.ValidateRoleName), []string{
		"document_editor",
		"Document Editor (EU)",
		"Prüfer/役割 😀",
		"e\u0301",
		"*",
		"check",
		strings.Repeat("x", base.MaxNameBytes),
		strings.Repeat("ü", base.MaxNameBytes/2),
	}, append([]textCase{
		{"", because(base.NameEmpty, "role name")},
		{strings.Repeat("x", base.MaxNameBytes+1), because(base.NameTooLong, 257, 256)},
		{strings.Repeat("ü", base.MaxNameBytes/2) + "x", because(base.NameTooLong, 257, 256)},
		{strings.Repeat("文", 1<<18), because(base.NameTooLong, 256)},
		{idText, because(base.NameLikeID)},
	}, invisibleTexts...))
}

func TestValidatePrincipal(t *testing.T) {
	testTexts(t, before9(base.ValidatePrincipal), []string{
		"usr_123",
		"service:ci",
		"user:default/guest",
		"Zoë",
		" ",
		idText,
		strings.Repeat("x", base.MaxNameBytes),
	}, append([]textCase{
		{"", because(base.NameEmpty, "principal")},
		{strings.Repeat("x", base.MaxNameBytes+1), because(base.NameTooLong, 257, 256)},
	}, invisibleTexts...))
}

func TestValidateDescription(t *testing.T) {
	testTexts(t, base.ValidateDescription, []string{
		"",
		"May read\nand\twrite \u200d …",
		strings.Repeat("x", base.MaxDescriptionBytes),
	}, []textCase{
		{strings.Repeat("x", base.MaxDescriptionBytes+1), because(base.DescriptionTooLong, 1025, 1024)},
		{"caf\xe9", because(base.DescriptionNotUTF8)},
		{"a\x01b", because(base.DescriptionControl, "U+0001")},
		{"a\rb", because(base.DescriptionControl, "U+000D")},
	})
}

// TestInvisibleCharacters: names have no characters without width.
func TestInvisibleCharacters(t *testing.T) {
	for _, r := range "\u00ad\u17b4\u2065\u200b\u2060\u3164\ufe0f\ufeff\ufff0\U000e0080\U000e0100" {
		if err := base.ValidatePrincipal("usr"+string(r)+"_1", base.MaxLevel); err == nil {
			t.Errorf("%U is in a principal", r)
		}
	}
}

// TestInvisible compares the list with the tables of the Go release, if that has the same version
// of Unicode.
func TestInvisible(t *testing.T) {
	if unicode.Version != "15.0.0" {
		t.Skipf("the toolchain has Unicode %s", unicode.Version)
	}
	for r := rune(0); r <= unicode.MaxRune+1; r++ {
		want := unicode.IsControl(r) || r == '\u2800' || unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp,
			unicode.Bidi_Control, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
		if base.IsInvisible(r) != want || index.IsControl(r) != unicode.IsControl(r) {
			t.Errorf("%U is invisible: %v, want %v; a control character: %v", r, base.IsInvisible(r), want, index.IsControl(r))
		}
	}
}

// TestIsPlainASCII tries every byte at every offset of a word, and behind it.
func TestIsPlainASCII(t *testing.T) {
	for _, other := range []string{" ", "~"} {
		for at := range 11 {
			for c := range 256 {
				s := []byte(strings.Repeat(other, 11))
				s[at] = byte(c)
				if got := base.IsPlainASCII(string(s)); got != (c >= 0x20 && c < 0x7f) {
					t.Fatalf("isPlainASCII(%q) = %v", s, got)
				}
			}
		}
	}
}

// TestProjectNames: a name fits into a path, and can be written in one way only.
func TestProjectNames(t *testing.T) {
	testTexts(t, base.ValidateProjectName, []string{
		"a",
		"0",
		"staging-2",
		"a-",
		"remit2",
		strings.Repeat("a", 63),
	}, []textCase{
		{strings.Repeat("a", 64), because(base.ProjectNameWrong, 63)},
		{strings.Repeat("ü", 5000), because(base.ProjectNameWrong, 63)},
		{"", because(base.ProjectNameWrong, 63)},
		{"-a", because(base.ProjectNameWrong, 63)},
		{"A", because(base.ProjectNameWrong, 63)},
		{"a_b", because(base.ProjectNameWrong, 63)},
		{"a.b", because(base.ProjectNameWrong, 63)},
		{"..", because(base.ProjectNameWrong, 63)},
		{"a/b", because(base.ProjectNameWrong, 63)},
		{"a%2Fb", because(base.ProjectNameWrong, 63)},
		{"*", because(base.ProjectNameWrong, 63)},
		{"a\x00", because(base.ProjectNameWrong, 63)},
		{"a\u200b", because(base.ProjectNameWrong, 63)},
		{"remit", because(base.ProjectNameReserved)},
	})
	testTexts(t, before9(base.ValidateOrganisationName), []string{
		"acme",
		"Bücher & Söhne",
	}, append([]textCase{
		{"", because(base.NameEmpty, "organisation name")},
		{strings.Repeat("x", 257), because(base.NameTooLong, 256)},
	}, invisibleTexts...))
	testTexts(t, before9(base.ValidateKeyName), []string{
		"ci",
		"a/b",
	}, append([]textCase{
		{"", because(base.NameEmpty, "key name")},
		{strings.Repeat("x", 257), because(base.NameTooLong, 256)},
	}, invisibleTexts...))
}
