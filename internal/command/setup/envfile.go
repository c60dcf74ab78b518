package setup

import (
	"regexp"
	"strings"
)

// An envFile is the text of remit.env or client.env. Its methods keep what an operator has edited: comments, quotes and line endings.
type envFile string

// quotedPart matches a part of a value that is quoted or escaped.
const quotedPart = `'[^']*'|"(?:[^"\\]|\\[\s\S])*"|\\\r?[\s\S]`

var (
	quotedParts = regexp.MustCompile(quotedPart)
	escapes     = regexp.MustCompile("\\\\([\\\\\"$`])")
)

// assignment matches the lines that set a variable. Its groups are the text before the value, the value, and the rest of the line.
func assignment(name string) *regexp.Regexp {
	const before, after = `[ \t]*(?:export[ \t]+)?`, `(?:[ \t]+#[^\r\n]*|[ \t]*)\r?`
	return regexp.MustCompile(`(?m)^(` + before + name + `[ \t]*=[ \t]*)((?:` + quotedPart + `|[^\r\n])*?)(` + after + `)$`)
}

// get returns the value of a variable, or "" if it is not set. The last assignment wins, as in systemd and shells.
func (f envFile) get(name string) string {
	matches := assignment(name).FindAllStringSubmatch(string(f), -1)
	if len(matches) == 0 {
		return ""
	}
	return quotedParts.ReplaceAllStringFunc(matches[len(matches)-1][2], unquote)
}

func unquote(part string) string {
	switch part[0] {
	case '\'':
		return part[1 : len(part)-1]
	case '"':
		return escapes.ReplaceAllString(part[1:len(part)-1], "$1")
	}
	return strings.Trim(part[1:], "\r\n")
}

// set replaces every assignment of a variable, or appends one.
func (f envFile) set(name, value string) envFile {
	pattern := assignment(name)
	text := string(f)
	if pattern.MatchString(text) {
		return envFile(pattern.ReplaceAllStringFunc(text, func(line string) string {
			match := pattern.FindStringSubmatch(line)
			return match[1] + quoteLike(match[2], value) + match[3]
		}))
	}
	newline := "\n"
	if strings.Contains(text, "\r\n") {
		newline = "\r\n"
	}
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += newline
	}
	return envFile(text + name + "=" + envValue(value) + newline)
}

// quoteLike gives a value the quotes of the previous one, unless it needs quotes of its own.
func quoteLike(previous, value string) string {
	written := envValue(value)
	wasQuoted := strings.HasPrefix(previous, `"`) || strings.HasPrefix(previous, "'")
	if wasQuoted && written == value {
		return previous[:1] + value + previous[:1]
	}
	return written
}
