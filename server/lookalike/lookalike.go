// Package lookalike finds names that people take for each other.
package lookalike

import (
	"bytes"
	"cmp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/remit-io/remit/fsm"
)

// alike has characters that look like another one, by lower case.
var alike = func() map[rune]rune {
	characters := map[rune]rune{}
	for _, pair := range []struct{ other, same string }{
		{"авеһніјкӏморԛсѕтухԝԁ", "abehhijklmopqcstyxwd"},                                 // Cyrillic
		{"αβεηικμνορτυχζς", "abehikmvoptyxzσ"},                                           // Greek
		{"ı\u2018\u2019\u02bc\u2032\u201c\u201d", "i''''\"\""},                           // as keyboards and word processors have them
		{"\u2010\u2012\u2013\u2014\u2015\u2212", "------"},                               // hyphen, dashes and minus
		{"\u0643\u0649\u064a\u06d5\u06be\u06c1", "\u06a9\u06cc\u06cc\u0647\u0647\u0647"}, // Arabic and Persian keyboards
	} {
		same := []rune(pair.same)
		for i, r := range []rune(pair.other) {
			characters[r] = same[i]
		}
	}
	return characters
}()

// hasParts marks a character that is made of others, such as é.
const hasParts = -1

// appearance has what each of the first characters looks like, in lower case; 0 for nothing.
var appearance = sync.OnceValue(func() *[0x3000]rune {
	var all [0x3000]rune
	for i := range all {
		r := unicode.ToLower(rune(i))
		switch same, ok := alike[r]; {
		case ok:
			all[i] = same
		case norm.NFKD.PropertiesString(string(r)).Decomposition() != nil:
			all[i] = hasParts
		case unicode.IsSpace(r):
			all[i] = ' '
		case !fsm.IsInvisible(r):
			all[i] = r
		}
	}
	return &all
})

// A folder writes texts that look alike the same way: in lower case, with accents as characters of their own, with one
// width of letters, and without invisible characters and blanks behind blanks. It reuses its memory.
type folder struct {
	appearance *[0x3000]rune
	folded     []byte
	isBare     bool // whether accents are left out, too
}

func newFolder() *folder { return &folder{appearance: appearance()} }

// fold returns bytes that stand until its next call.
func (f *folder) fold(text string) []byte {
	f.folded = f.folded[:0]
	return f.extend(text)
}

// extend is fold for a text that continues the last one.
func (f *folder) extend(text string) []byte {
	for _, r := range text {
		if int(r) < len(f.appearance) && f.appearance[r] != hasParts {
			f.add(f.appearance[r])
			continue
		}
		r = unicode.ToLower(r)
		if first := r - 0xac00; 0 <= first && first < 19*21*28 { // Hangul, whose letters are computed
			f.add(0x1100 + first/(21*28))
			f.add(0x1161 + first/28%21)
			if last := first % 28; last > 0 {
				f.add(0x11a7 + last)
			}
			continue
		}
		var space [utf8.UTFMax]byte
		parts := norm.NFKD.Properties(utf8.AppendRune(space[:0], r)).Decomposition()
		if parts == nil && !fsm.IsInvisible(r) {
			f.add(r)
		}
		for len(parts) > 0 {
			part, size := utf8.DecodeRune(parts)
			if int(part) < len(f.appearance) {
				part = f.appearance[part]
			}
			f.add(part)
			parts = parts[size:]
		}
	}
	return f.folded
}

// add adds what a character looks like.
func (f *folder) add(r rune) {
	if f.isBare && r >= utf8.RuneSelf {
		if isAccent := 0x300 <= r && r < 0x370; isAccent {
			return
		}
		if r < 0x180 && bareLetters[r] != "" {
			f.folded = append(f.folded, bareLetters[r]...)
			return
		}
	}
	if n := len(f.folded); r == 0 || r == ' ' && n > 0 && f.folded[n-1] == ' ' {
		return
	}
	f.folded = utf8.AppendRune(f.folded, r)
}

// bareLetters are how people type letters that their keyboard lacks, if Unicode does not make them of others.
var bareLetters = map[rune]string{
	'ß': "ss", 'æ': "ae", 'œ': "oe", 'ø': "o", 'ł': "l", 'đ': "d", 'ð': "d", 'þ': "th", 'ħ': "h",
}

// Fold writes texts that look alike the same way, to compare them.
func Fold(text string) string { return string(newFolder().fold(text)) }

// Are reports whether two different names can be taken for each other: they differ by blanks, by case, by how accents are
// written, by letters that look alike, or by characters that cannot be seen.
func Are(a, b string) bool {
	return a != b && strings.TrimSpace(Fold(a)) == strings.TrimSpace(Fold(b))
}

// Plain returns a name, or the path of a resource, without what hides in it: blanks at its ends, or at those of a
// segment, and invisible characters that no script needs. Who pastes it seldom knows of them.
func Plain(name string) string {
	name = fsm.WithoutHidden(name)
	if !strings.HasPrefix(name, "/") {
		return strings.TrimSpace(name)
	}
	segments := strings.Split(name, "/")
	for i, segment := range segments {
		segments[i] = strings.TrimSpace(segment)
	}
	return strings.Join(segments, "/")
}

// Containing returns a search in names that takes letters which look alike for the same. A text without accents also
// finds names that have them. Blanks and quotation marks around it do not count, since people paste them with a name. It
// allocates nothing for a name.
func Containing(text string) func(name string) bool {
	if text == "" {
		return func(string) bool { return true }
	}
	wanted := []byte(Fold(cmp.Or(strings.TrimSpace(text), text)))
	if last := len(wanted) - 1; last > 1 && (wanted[0] == '\'' || wanted[0] == '"') && wanted[last] == wanted[0] {
		wanted = wanted[1:last]
	}
	names := newFolder()
	names.isBare = true
	names.isBare = bytes.Equal(names.fold(string(wanted)), wanted)
	return func(name string) bool { return bytes.Contains(names.fold(name), wanted) }
}
