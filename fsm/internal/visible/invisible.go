// Package visible says which invisible characters a name may not have. All nodes must agree, so its tables never change.
package visible

import (
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	nonJoiner   = 0x200c
	joiner      = 0x200d
	asText      = 0xfe0e // variation selectors for emoji
	asEmoji     = 0xfe0f
	keycap      = 0x20e3
	vowelBefore = 0x180e // Mongolian vowel separator

	// ra is the Bengali, Telugu and Kannada letter that keeps its form before a virama if a joiner stands between them.
	ra = "\u09b0\u0c30\u0cb0"
)

// IsInvisible reports whether a character could make two different names look the same: control
// characters, changes of direction, and characters without width.
func IsInvisible(r rune) bool { return contains(invisible, r) }

// invisible lists ranges of these characters, as of Unicode 15.0. It does not use the tables of the
// Go release, because these change: nodes of two versions could then disagree about a name. This
// list never changes. A longer one needs a new level.
var invisible = [][2]rune{
	{0x0, 0x1f}, {0x7f, 0x9f}, {0xad, 0xad}, {0x34f, 0x34f}, {0x600, 0x605}, {0x61c, 0x61c}, {0x6dd, 0x6dd}, {0x70f, 0x70f},
	{0x890, 0x891}, {0x8e2, 0x8e2}, {0x115f, 0x1160}, {0x17b4, 0x17b5}, {0x180b, 0x180f}, {0x200b, 0x200f}, {0x2028, 0x202e},
	{0x2060, 0x206f}, {0x2800, 0x2800}, {0x3164, 0x3164}, {0xfe00, 0xfe0f}, {0xfeff, 0xfeff}, {0xffa0, 0xffa0}, {0xfff0, 0xfffb},
	{0x110bd, 0x110bd}, {0x110cd, 0x110cd}, {0x13430, 0x1343f}, {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a}, {0xe0000, 0xe0fff},
}

// ChangesDirection reports whether a character changes the direction of the text behind it, or ends a line.
func ChangesDirection(r rune) bool { return contains(directions, r) }

var directions = [][2]rune{{0x61c, 0x61c}, {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2066, 0x2069}}

// DisruptsLine reports whether a character has no place in one line of text in any script: control characters, line separators, bidi
// embeddings, overrides and isolates, deprecated format characters, the byte order mark, and annotations. It is a part of level 23.
func DisruptsLine(r rune) bool { return contains(disruptive, r) }

var disruptive = [][2]rune{{0x0, 0x1f}, {0x7f, 0x9f}, {0x2028, 0x202e}, {0x2066, 0x206f}, {0xfeff, 0xfeff}, {0xfff0, 0xfffb}}

// IndexHidden returns the place of the first invisible character that nothing needs where it stands, or -1.
func IndexHidden(s string) int {
	for i, r := range s {
		if IsInvisible(r) && !isNeeded(s, i, r) {
			return i
		}
	}
	return -1
}

// WithoutHidden returns a text without the characters that only hide in it.
func WithoutHidden(s string) string {
	if IndexHidden(s) < 0 {
		return s
	}
	var b strings.Builder
	for i, r := range s {
		if !IsInvisible(r) || isNeeded(s, i, r) {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// isNeeded reports whether an invisible character changes how the text around it looks. Joiners may stand where RFC 5892
// (appendix A) allows them in domain names, and in emoji as UTS #51 has them. Variation selectors may stand behind the
// characters that have variants.
func isNeeded(s string, i int, r rune) bool {
	before, after := s[:i], s[i+utf8.RuneLen(r):]
	previous, _ := utf8.DecodeLastRuneInString(before)
	next, _ := utf8.DecodeRuneInString(after)
	switch {
	case (r == joiner || r == nonJoiner) && (contains(viramas, previous) || contains(viramas, next) && strings.ContainsRune(ra, previous)):
		return true
	case r == nonJoiner:
		return separates(before, after)
	case r == joiner:
		return contains(pictographs, next) && isPictograph(before)
	case r == asText:
		return contains(pictographs, previous)
	case r == asEmoji:
		return contains(pictographs, previous) || next == keycap && strings.ContainsRune("#*0123456789", previous)
	case 0xfe00 <= r && r <= 0xfe02, 0xe0100 <= r && r <= 0xe01ef:
		return contains(ideographs, previous)
	case 0x180b <= r && r <= 0x180d, r == 0x180f:
		return isMongolian(previous)
	case r == vowelBefore:
		return (isMongolian(previous) || 0x180b <= previous && previous <= 0x180d) && (next == 0x1820 || next == 0x1821)
	}
	return slices.ContainsFunc(flags, func(flag string) bool {
		begin := strings.LastIndex(before, flag[:4])
		return begin >= 0 && i < begin+len(flag) && strings.HasPrefix(s[begin:], flag)
	})
}

// flags are those that are spelled with invisible letters: England, Scotland and Wales.
var flags = []string{
	"\U0001f3f4\U000e0067\U000e0062\U000e0065\U000e006e\U000e0067\U000e007f",
	"\U0001f3f4\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f",
	"\U0001f3f4\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f",
}

// separates reports whether a non-joiner keeps two letters of the Arabic script apart that would be joined.
func separates(before, after string) bool {
	isMark := func(r rune) bool { return contains(arabicMarks, r) }
	previous, _ := utf8.DecodeLastRuneInString(strings.TrimRightFunc(before, isMark))
	next, _ := utf8.DecodeRuneInString(strings.TrimLeftFunc(after, isMark))
	return contains(arabicJoinsNext, previous) && contains(arabicJoins, next)
}

// isPictograph reports whether a text ends with a pictograph, which can have a skin tone and a selector.
func isPictograph(s string) bool {
	s = strings.TrimSuffix(s, string(rune(asEmoji)))
	last, size := utf8.DecodeLastRuneInString(s)
	if 0x1f3fb <= last && last <= 0x1f3ff {
		last, _ = utf8.DecodeLastRuneInString(s[:len(s)-size])
	}
	return contains(pictographs, last)
}

func isMongolian(r rune) bool { return 0x1820 <= r && r <= 0x18aa }

func contains(ranges [][2]rune, r rune) bool {
	_, found := slices.BinarySearchFunc(ranges, r, func(span [2]rune, r rune) int {
		switch {
		case r < span[0]:
			return 1
		case r > span[1]:
			return -1
		}
		return 0
	})
	return found
}

// These tables are as of Unicode 14.0. They are part of level 9, so they never change.
var (
	// viramas have the canonical combining class 9.
	viramas = [][2]rune{
		{0x94d, 0x94d}, {0x9cd, 0x9cd}, {0xa4d, 0xa4d}, {0xacd, 0xacd}, {0xb4d, 0xb4d}, {0xbcd, 0xbcd},
		{0xc4d, 0xc4d}, {0xccd, 0xccd}, {0xd3b, 0xd3c}, {0xd4d, 0xd4d}, {0xdca, 0xdca}, {0xe3a, 0xe3a},
		{0xeba, 0xeba}, {0xf84, 0xf84}, {0x1039, 0x103a}, {0x1714, 0x1715}, {0x1734, 0x1734}, {0x17d2, 0x17d2},
		{0x1a60, 0x1a60}, {0x1b44, 0x1b44}, {0x1baa, 0x1bab}, {0x1bf2, 0x1bf3}, {0x2d7f, 0x2d7f},
		{0xa806, 0xa806}, {0xa82c, 0xa82c}, {0xa8c4, 0xa8c4}, {0xa953, 0xa953}, {0xa9c0, 0xa9c0},
		{0xaaf6, 0xaaf6}, {0xabed, 0xabed}, {0x10a3f, 0x10a3f}, {0x11046, 0x11046}, {0x11070, 0x11070},
		{0x1107f, 0x1107f}, {0x110b9, 0x110b9}, {0x11133, 0x11134}, {0x111c0, 0x111c0}, {0x11235, 0x11235},
		{0x112ea, 0x112ea}, {0x1134d, 0x1134d}, {0x11442, 0x11442}, {0x114c2, 0x114c2}, {0x115bf, 0x115bf},
		{0x1163f, 0x1163f}, {0x116b6, 0x116b6}, {0x1172b, 0x1172b}, {0x11839, 0x11839}, {0x1193d, 0x1193e},
		{0x119e0, 0x119e0}, {0x11a34, 0x11a34}, {0x11a47, 0x11a47}, {0x11a99, 0x11a99}, {0x11c3f, 0x11c3f},
		{0x11d44, 0x11d45}, {0x11d97, 0x11d97},
	}

	// arabicJoinsNext are letters of the Arabic script that join the next one, and arabicJoins those that join the one
	// before. arabicMarks stand on a letter.
	arabicJoinsNext = [][2]rune{
		{0x620, 0x620}, {0x626, 0x626}, {0x628, 0x628}, {0x62a, 0x62e}, {0x633, 0x63f}, {0x641, 0x647},
		{0x649, 0x64a}, {0x66e, 0x66f}, {0x678, 0x687}, {0x69a, 0x6bf}, {0x6c1, 0x6c2}, {0x6cc, 0x6cc},
		{0x6ce, 0x6ce}, {0x6d0, 0x6d1}, {0x6fa, 0x6fc}, {0x6ff, 0x6ff}, {0x750, 0x758}, {0x75c, 0x76a},
		{0x76d, 0x770}, {0x772, 0x772}, {0x775, 0x777}, {0x77a, 0x77f}, {0x886, 0x886}, {0x889, 0x88d},
		{0x8a0, 0x8a9}, {0x8af, 0x8b0}, {0x8b3, 0x8b8}, {0x8ba, 0x8c8},
	}
	arabicJoins = [][2]rune{
		{0x620, 0x620}, {0x622, 0x63f}, {0x641, 0x64a}, {0x66e, 0x66f}, {0x671, 0x673}, {0x675, 0x6d3},
		{0x6d5, 0x6d5}, {0x6ee, 0x6ef}, {0x6fa, 0x6fc}, {0x6ff, 0x6ff}, {0x750, 0x77f}, {0x870, 0x882},
		{0x886, 0x886}, {0x889, 0x88e}, {0x8a0, 0x8ac}, {0x8ae, 0x8c8},
	}
	arabicMarks = [][2]rune{
		{0x610, 0x61a}, {0x64b, 0x65f}, {0x670, 0x670}, {0x6d6, 0x6dc}, {0x6df, 0x6e4}, {0x6e7, 0x6e8},
		{0x6ea, 0x6ed}, {0x898, 0x89f}, {0x8ca, 0x8e1}, {0x8e3, 0x8ff},
	}

	ideographs = [][2]rune{{0x3400, 0x4dbf}, {0x4e00, 0x9fff}, {0x20000, 0x3ffff}}

	// pictographs have the property Extended_Pictographic, which includes places for later emoji.
	pictographs = [][2]rune{
		{0xa9, 0xa9}, {0xae, 0xae}, {0x203c, 0x203c}, {0x2049, 0x2049}, {0x2122, 0x2122}, {0x2139, 0x2139},
		{0x2194, 0x2199}, {0x21a9, 0x21aa}, {0x231a, 0x231b}, {0x2328, 0x2328}, {0x2388, 0x2388},
		{0x23cf, 0x23cf}, {0x23e9, 0x23f3}, {0x23f8, 0x23fa}, {0x24c2, 0x24c2}, {0x25aa, 0x25ab},
		{0x25b6, 0x25b6}, {0x25c0, 0x25c0}, {0x25fb, 0x25fe}, {0x2600, 0x2605}, {0x2607, 0x2612},
		{0x2614, 0x2685}, {0x2690, 0x2705}, {0x2708, 0x2712}, {0x2714, 0x2714}, {0x2716, 0x2716},
		{0x271d, 0x271d}, {0x2721, 0x2721}, {0x2728, 0x2728}, {0x2733, 0x2734}, {0x2744, 0x2744},
		{0x2747, 0x2747}, {0x274c, 0x274c}, {0x274e, 0x274e}, {0x2753, 0x2755}, {0x2757, 0x2757},
		{0x2763, 0x2767}, {0x2795, 0x2797}, {0x27a1, 0x27a1}, {0x27b0, 0x27b0}, {0x27bf, 0x27bf},
		{0x2934, 0x2935}, {0x2b05, 0x2b07}, {0x2b1b, 0x2b1c}, {0x2b50, 0x2b50}, {0x2b55, 0x2b55},
		{0x3030, 0x3030}, {0x303d, 0x303d}, {0x3297, 0x3297}, {0x3299, 0x3299}, {0x1f000, 0x1f0ff},
		{0x1f10d, 0x1f10f}, {0x1f12f, 0x1f12f}, {0x1f16c, 0x1f171}, {0x1f17e, 0x1f17f}, {0x1f18e, 0x1f18e},
		{0x1f191, 0x1f19a}, {0x1f1ad, 0x1f1e5}, {0x1f201, 0x1f20f}, {0x1f21a, 0x1f21a}, {0x1f22f, 0x1f22f},
		{0x1f232, 0x1f23a}, {0x1f23c, 0x1f23f}, {0x1f249, 0x1f3fa}, {0x1f400, 0x1f53d}, {0x1f546, 0x1f64f},
		{0x1f680, 0x1f6ff}, {0x1f774, 0x1f77f}, {0x1f7d5, 0x1f7ff}, {0x1f80c, 0x1f80f}, {0x1f848, 0x1f84f},
		{0x1f85a, 0x1f85f}, {0x1f888, 0x1f88f}, {0x1f8ae, 0x1f8ff}, {0x1f90c, 0x1f93a}, {0x1f93c, 0x1f945},
		{0x1f947, 0x1faff}, {0x1fc00, 0x1fffd},
	}
)
