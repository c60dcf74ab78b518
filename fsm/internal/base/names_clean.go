package base

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm/internal/visible"
)

// Labels are cleaned before a command enters the log, never in Apply, so the rules here may change. Identifiers are never cleaned: two
// of them could become one.

// CleanDisplayName returns what a cluster at the level can store of a display name. Line breaks and tabs become spaces, other invalid
// characters are dropped, and a long name is truncated. A valid name is returned unchanged. The result is empty if nothing is left.
func CleanDisplayName(s string, level uint32) string {
	if ValidateDisplayNameAt(s, level) == nil {
		return s
	}
	s = cleanText(s, MaxDisplayNameBytes, visible.DisruptsLine, ' ')
	// Whether these levels accept an invisible character depends on its neighbors, which each pass can remove.
	for level < LevelOfLongNames && s != "" && ValidateDisplayNameAt(s, level) != nil {
		s = truncate(visible.WithoutHidden(s), MaxNameBytes)
	}
	if strings.Trim(s, " ") == "" {
		return ""
	}
	return s
}

// CleanReason drops the characters that the reason of a change cannot contain, and truncates it. A valid reason is returned unchanged.
func CleanReason(s string) string { return cleanText(s, MaxNameBytes, isInvalidInReason, '\n') }

// CleanDescription drops the characters that a description cannot contain, and truncates it. A valid description is returned unchanged.
func CleanDescription(s string) string {
	return cleanText(s, MaxDescriptionBytes, isInvalidInDescription, '\n')
}

// cleanText replaces the invalid characters that separate words, drops the others, and truncates the result.
func cleanText(s string, limit int, isInvalid func(rune) bool, separator rune) string {
	s = strings.ReplaceAll(strings.ToValidUTF8(s, ""), "\r\n", "\n")
	return truncate(strings.Map(func(r rune) rune {
		switch {
		case !isInvalid(r):
			return r
		case unicode.IsSpace(r):
			return separator
		}
		return -1
	}, s), limit)
}

// truncate shortens valid UTF-8 to at most limit bytes. It keeps combining sequences and joined emoji whole, unless one is implausibly long.
func truncate(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	for !utf8.RuneStart(s[limit]) {
		limit--
	}
	const joiner, longestSequence = 0x200d, 64
	for end := limit; end > limit-longestSequence; {
		previous, size := utf8.DecodeLastRuneInString(s[:end])
		next, _ := utf8.DecodeRuneInString(s[end:])
		isSkinTone, isTag := 0x1f3fb <= next && next <= 0x1f3ff, 0xe0020 <= next && next <= 0xe007f
		if previous != joiner && next != joiner && !unicode.IsMark(next) && !isSkinTone && !isTag {
			return s[:end]
		}
		end -= size
	}
	return s[:limit]
}
