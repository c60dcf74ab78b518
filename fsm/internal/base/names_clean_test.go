package base

import (
	"strings"
	"testing"
)

const womanAtLaptop = "👩🏽\u200d💻"

var displayNameCases = []struct{ name, in, want, wantBelow string }{
	{"valid", " Q3  plan \ufffd", " Q3  plan \ufffd", " Q3  plan \ufffd"},
	{"line breaks and tabs", "a\r\nb\tc\u2028d\u0085e\n", "a b c d e ", "a b c d e "},
	{"controls and overrides", "\ufeffa\x00\x1b\u202eb\u2066c\xff", "abc", "abc"},
	{"nothing left", "\x00\n\u202e", "", ""},
	{"soft hyphen", "Ge\u00adhalt", "Ge\u00adhalt", "Gehalt"},
	{"direction marks", "שכר\u200f (Q3)\u200e", "שכר\u200f (Q3)\u200e", "שכר (Q3)"},
	{"Thai word break", "เงิน\u200bเดือน", "เงิน\u200bเดือน", "เงินเดือน"},
	{"Persian", "نامه\u200cها\n", "نامه\u200cها ", "نامه\u200cها "},
	{"Mongolian", "ᠬᠠᠷ\u180eᠠ\u202fᠶᠢᠨ", "ᠬᠠᠷ\u180eᠠ\u202fᠶᠢᠨ", "ᠬᠠᠷ\u180eᠠ\u202fᠶᠢᠨ"},
	{"255 Thai characters", strings.Repeat("ที่", 255), strings.Repeat("ที่", 255), strings.Repeat("ที่", 28)},
	{"255 emoji", strings.Repeat(womanAtLaptop, 255), strings.Repeat(womanAtLaptop, 255), strings.Repeat(womanAtLaptop, 17)},
	{"cut before a mark", strings.Repeat("कि", 700), strings.Repeat("कि", 682), strings.Repeat("कि", 42)},
	{"cut in an emoji", "123456" + strings.Repeat(womanAtLaptop, 300), "123456" + strings.Repeat(womanAtLaptop, 272), "123456" + strings.Repeat(womanAtLaptop, 16)},
	{"endless sequence", "a" + strings.Repeat("\u0301", 3000), "a" + strings.Repeat("\u0301", 2047), "a" + strings.Repeat("\u0301", 127)},
}

func TestCleanDisplayName(t *testing.T) {
	for _, c := range displayNameCases {
		for level, want := range map[uint32]string{LevelOfLongNames: c.want, LevelOfLongNames - 1: c.wantBelow} {
			if got := CleanDisplayName(c.in, level); got != want {
				t.Errorf("%s at level %d: got %q, want %q", c.name, level, got, want)
			}
		}
	}
}

func TestCleanReasonAndDescription(t *testing.T) {
	const in = "a\r\nb\tc\x00\u200f\rd\xff"
	if got := CleanReason(in); got != "a\nb\tc\nd" {
		t.Errorf("reason: %q", got)
	}
	if got := CleanDescription(in); got != "a\nb\tc\u200f\nd" {
		t.Errorf("description: %q", got)
	}
}

// FuzzClean checks that cleaned text is valid, and that valid text is unchanged. So cleaning is idempotent.
func FuzzClean(f *testing.F) {
	for _, c := range displayNameCases {
		f.Add(c.in, uint8(0))
	}
	f.Add("ه\u200cه\u00ad🏴\U000e0067", uint8(200))
	f.Fuzz(func(t *testing.T, s string, repeat uint8) {
		s = strings.Repeat(s, 1+int(repeat))
		check := func(what string, clean func(string) string, validate func(string) *Error) {
			got := clean(s)
			if err := validate(got); err != nil && got != "" {
				t.Errorf("%s %q: %v", what, s, err)
			}
			if validate(s) == nil && got != s || clean(got) != got {
				t.Errorf("valid %s changed: %q, %q, %q", what, s, got, clean(got))
			}
		}
		check("reason", CleanReason, func(s string) *Error { return ValidateOrigin(s, "", MaxLevel) })
		check("description", CleanDescription, ValidateDescription)
		for _, level := range []uint32{LevelOfLongNames - 1, LevelOfLongNames} {
			check("display name", func(s string) string { return CleanDisplayName(s, level) }, func(s string) *Error { return ValidateDisplayNameAt(s, level) })
		}
		if old := CleanDisplayName(s, LevelOfLongNames-1); CleanDisplayName(old, LevelOfLongNames) != old {
			t.Errorf("%q is not valid after the upgrade", old)
		}
	})
}
