package table

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/remit-io/remit/server/lazyregexp"
)

// A style is what the look of a cell says about its value.
type style struct {
	*format
	struck bool
}

// A format is a number format. One that only writes a number as a country does, such as #,##0.00, is the zero value.
type format struct {
	hasDay, hasTime bool
	// digits is to how many a number is padded with zeros, which belong to a staff number.
	digits int
	// number and text are the format's code if it adds characters to such a value, as "EMP-"0000 does.
	number, text string
}

var plainStyle = style{format: &format{}}

func readStyles(all parts, part string) ([]style, error) {
	type reference struct{ format, font int }
	var references []reference
	var struck []bool // by font
	codes, within := map[int]string{}, ""
	err := all.list(part, func(e element) {
		number := func(name string) int { n, _ := strconv.Atoi(e.get(name)); return n }
		switch {
		case e.name == "numFmts" || e.name == "fonts" || e.name == "cellXfs" || e.name == "cellStyleXfs" || e.name == "dxfs" || e.name == "extLst":
			within = e.name
		case within == "numFmts" && e.name == "numFmt":
			codes[number("numFmtId")] = clip(e.get("formatCode"), 255) // as many as Excel allows
		case within == "fonts" && e.name == "font":
			struck = append(struck, false)
		case within == "fonts" && e.strikes() && len(struck) > 0:
			struck[len(struck)-1] = true
		case within == "cellXfs" && e.name == "xf":
			references = append(references, reference{number("numFmtId"), number("fontId")})
		}
	})
	styles, formats := make([]style, len(references)), map[int]*format{}
	for i, r := range references {
		if formats[r.format] == nil {
			formats[r.format] = parseFormat(r.format, codes[r.format])
		}
		styles[i] = style{formats[r.format], r.font >= 0 && r.font < len(struck) && struck[r.font]}
	}
	return styles, err
}

var (
	// notDate is what a format may have beside the letters of dates: texts, colours and countries.
	notDate = lazyregexp.New(`"[^"]*"|\\.|_.|\*.|\[[^\]]*\]|(?i:general|am/pm|a/p)`)
	// placeholder is one for a digit, but not of the fraction of a second.
	placeholder = lazyregexp.New(`(^|[^.,0])[0#]`)
	formatToken = lazyregexp.New(`(?s)"[^"]*"|[\\_*].|\[[^\]]*\]|(?i:general|e[+-])|.`)
	condition   = lazyregexp.New(`\[[<>=]`)
)

// parseFormat reads a format. Those that are built in have only an id (ECMA-376 part 1, 18.8.30).
func parseFormat(id int, code string) *format {
	switch {
	case code != "":
	case 14 <= id && id <= 17, 27 <= id && id <= 31, id == 36, 50 <= id && id <= 54, id == 57, id == 58:
		return &format{hasDay: true}
	case 18 <= id && id <= 22, 32 <= id && id <= 35, 45 <= id && id <= 47, id == 55, id == 56:
		return &format{hasTime: true}
	}
	f := &format{}
	letters := strings.ToLower(notDate.ReplaceAllString(code, ""))
	if first, _, _ := strings.Cut(letters, ";"); strings.Contains(first, "yy") || !placeholder.MatchString(first) {
		f.hasTime, f.hasDay = strings.ContainsAny(letters, "hs"), strings.ContainsAny(letters, "dmy")
	}
	for i, s := range sections(code) {
		switch {
		case strings.Contains(s.pattern, textMark):
			if s.addsText() {
				f.text = code
			}
		case i > 0 && !condition.MatchString(code): // for negative numbers, and zero
		case s.addsText() || i > 0 && s.zeros() != f.digits:
			f.number = code
		case i == 0:
			f.digits = s.zeros()
		}
	}
	return f
}

// What stands for the placeholders in a pattern. XML cannot have these characters.
const zeroMark, digitMark, textMark = "\x00", "\x01", "\x02"

// A section is the part of a format between semicolons.
type section struct {
	pattern string // its placeholders and its literal text
	amount  bool   // whether it has decimals, thousands, an exponent, a fraction or a percent sign
}

func sections(code string) []section {
	all := []section{{}}
	for _, token := range formatToken.FindAllString(code, -1) {
		s := &all[len(all)-1]
		switch lower := strings.ToLower(token); {
		case token == ";":
			all = append(all, section{})
		case token == "0":
			s.pattern += zeroMark
		case token == "#" || token == "?" || lower == "general":
			s.pattern += digitMark
		case token == "@":
			s.pattern += textMark
		case token == "." || token == "," || token == "%" || token == "/" && strings.Contains(code, "?/") || lower == "e+" || lower == "e-":
			s.amount = true
		case token[0] == '"':
			s.pattern += strings.Trim(token, `"`)
		case token[0] == '\\':
			s.pattern += token[1:]
		case token[0] != '[' && token[0] != '_' && token[0] != '*': // colours, countries and padding
			s.pattern += token
		}
	}
	for i := range all {
		all[i].pattern = strings.TrimFunc(all[i].pattern, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Sc, r) })
	}
	return all
}

func (s section) addsText() bool {
	marks := zeroMark + digitMark + textMark
	if s.amount {
		marks += " " // before a fraction
	}
	return strings.Trim(s.pattern, marks) != ""
}

func (s section) zeros() int {
	if s.amount {
		return 1
	}
	return max(1, strings.Count(s.pattern, zeroMark))
}

// shown returns a text or the digits of a whole number as a format shows them, or "" if that takes more than filling in.
func shown(code, value string, isText bool) string {
	all := sections(code)
	if isText {
		return strings.Replace(all[len(all)-1].pattern, textMark, value, 1)
	}
	pattern := all[0].pattern
	if all[0].amount || condition.MatchString(code) || strings.Trim(value, "0123456789") != "" {
		return ""
	}
	first, result := strings.IndexAny(pattern, zeroMark+digitMark), ""
	for i := len(pattern) - 1; i >= 0; i-- {
		switch part := pattern[i : i+1]; {
		case part != zeroMark && part != digitMark:
			result = part + result
		case value == "" && part == zeroMark:
			result = "0" + result
		case i == first:
			result = value + result
		case value != "":
			result, value = value[len(value)-1:]+result, value[:len(value)-1]
		}
	}
	return result
}
