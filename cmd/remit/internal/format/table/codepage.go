package table

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

const usualCodePages = "windows-1252, windows-1250, windows-1251, macintosh and cp850"

// A codePage is one in which spreadsheets save text that is not Unicode. Bytes do not say which: fc is ü in one, and ь in another.
type codePage struct {
	name    string
	charmap *charmap.Charmap
	// common pages are plausible also if the text has only symbols and single letters outside ASCII. The others need a word.
	common bool
	// old pages have symbols where Windows has letters. So they are plausible only without a symbol next to a letter.
	old bool
}

var codePages = []codePage{
	{name: "windows-1252", charmap: charmap.Windows1252, common: true},
	{name: "windows-1250", charmap: charmap.Windows1250, common: true},
	{name: "windows-1254", charmap: charmap.Windows1254, common: true},
	{name: "windows-1251", charmap: charmap.Windows1251},
	{name: "windows-1253", charmap: charmap.Windows1253},
	{name: "windows-1255", charmap: charmap.Windows1255},
	{name: "macintosh", charmap: charmap.Macintosh, old: true},
	{name: "cp850", charmap: charmap.CodePage850, old: true},
}

// A class says where a character can stand in ordinary text.
type class uint8

const (
	letter class = 1 << iota
	lower
	upper
	foreign // a letter that is not Latin
	symbol  // anywhere but inside a word
	stray   // nowhere
)

func classOf(r rune) class {
	switch {
	case r < utf8.RuneSelf && !unicode.IsLetter(r), strings.ContainsRune("’´–—·\u00a0", r):
		return 0
	case strings.ContainsRune("€£¥₪§©®™°²³…•«»“”„‘¿¡±×µºª½¼¾№", r):
		return symbol
	case !unicode.IsLetter(r) || strings.ContainsRune("ˆˇƒﬁﬂ", r):
		return stray
	}
	c := letter
	if !unicode.Is(unicode.Latin, r) {
		c |= foreign
	}
	switch {
	case r == 'ß': // also stands among capitals
	case unicode.IsUpper(r):
		c |= upper
	case unicode.IsLower(r):
		c |= lower
	}
	return c
}

// maxJudged is how many bytes outside ASCII can rule a code page out. Those that remain must still agree on all of them.
const maxJudged = 4 << 20

// rate reports whether a text reads like words in a code page. If it does, doubt is whether a word has four accented letters in a
// row, as text in another script has when it is read as Latin.
func (p codePage) rate(text []byte) (plausible, doubt bool) {
	var classes [256]class
	for b := range classes {
		classes[b] = classOf(p.charmap.DecodeByte(byte(b)))
	}
	at := func(i int) class {
		if i < 0 || i >= len(text) {
			return 0
		}
		return classes[text[i]]
	}
	plausible = p.common
	run, left := 0, maxJudged
	for i, b := range text {
		if b < utf8.RuneSelf {
			run = 0
			continue
		}
		if left--; left < 0 {
			break
		}
		before, c, after := at(i-1), classes[b], at(i+1)
		switch {
		case c == stray,
			c == symbol && (before&after&letter != 0 || p.old && (before|after)&letter != 0),
			c&before&letter != 0 && (c^before)&foreign != 0,
			c&after&letter != 0 && (c^after)&foreign != 0,
			c&upper != 0 && before&lower != 0,                                      // ZoÎ
			c&upper != 0 && before&letter != 0 && after&lower != 0,                 // MŸller
			c&before&after&upper != 0 && at(i-2)&letter == 0 && at(i+2)&lower != 0, // OÆBrien
			c&lower != 0 && after&upper != 0 && (before&lower == 0 || p.old):       // OíBrien, but not ZoëMiller
			return false, false
		}
		if run++; c&(letter|foreign) != letter {
			run = 0
		}
		plausible, doubt = plausible || c&(before|after)&letter != 0, doubt || run >= 4
	}
	return plausible, doubt
}

// inferCodePage returns the code page of a text that is not UTF-8, if all plausible ones read it in the same way.
func inferCodePage(text []byte) (name, note string, err error) {
	var places []int // of the first of each byte that is not UTF-8
	var seen [256]bool
	valid, invalid := 0, 0
	for i := 0; i < len(text); i++ {
		if text[i] < utf8.RuneSelf {
			continue
		}
		if _, size := utf8.DecodeRune(text[i:]); size > 1 {
			valid, i = valid+1, i+size-1
		} else if invalid++; !seen[text[i]] {
			seen[text[i]], places = true, append(places, i)
		}
	}
	at := places[0]
	if valid >= invalid || bytes.HasPrefix(text, []byte("\ufeff")) {
		return "", "", wrong("line %d has an invalid UTF-8 byte in %q, although the file uses UTF-8 elsewhere: retype that value, and save the file as UTF-8",
			lineAt(text, at), wordAt(text, at))
	}
	var pages []codePage
	unsure := valid > 0 // it may be two files in one
	for _, page := range codePages {
		if page.name == "cp850" && !slices.Contains(seen[0x80:0xa6], true) { // where it has the letters of Western Europe
			continue
		}
		if plausible, doubt := page.rate(text); plausible {
			pages, unsure = append(pages, page), unsure || doubt
		}
	}
	if len(pages) == 0 {
		return "", "", unclear("encoding", "line %d is not UTF-8, and none of the common encodings (%s) matches the whole file: it contains %q",
			lineAt(text, at), usualCodePages, wordAt(text, at))
	}
	for _, place := range places {
		differs := func(p codePage) bool {
			return p.charmap.DecodeByte(text[place]) != pages[0].charmap.DecodeByte(text[place])
		}
		if slices.ContainsFunc(pages, differs) {
			at, unsure = place, true
			break
		}
	}
	var words, readings []string
	for _, page := range pages {
		word, _ := page.charmap.NewDecoder().Bytes(wordAt(text, at))
		if !slices.Contains(words, string(word)) {
			words, readings = append(words, string(word)), append(readings, fmt.Sprintf("%s in %s", word, page.name))
		}
	}
	if unsure {
		return "", "", unclear("encoding", "line %d is not UTF-8, and its encoding is ambiguous: it reads %s", lineAt(text, at), strings.Join(readings, ", "))
	}
	name = pages[0].name
	return name, fmt.Sprintf("the file is not UTF-8, and is read as %s: line %d contains %s; if that is wrong, use --encoding", name, lineAt(text, at), words[0]), nil
}

func lineAt(text []byte, at int) int {
	count := func(lineBreak string) int { return bytes.Count(text[:at], []byte(lineBreak)) }
	return count("\n") + count("\r") - count("\r\n") + 1
}

// wordAt returns the word around a byte.
func wordAt(text []byte, at int) []byte {
	const ends, most = "\n\r\t,;|\" ", 30
	from, to := at, at
	for from > max(0, at-most) && strings.IndexByte(ends, text[from-1]) < 0 {
		from--
	}
	for to < min(len(text), at+most) && strings.IndexByte(ends, text[to]) < 0 {
		to++
	}
	return text[from:to]
}
