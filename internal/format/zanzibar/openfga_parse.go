package zanzibar

import (
	"fmt"
	"strings"
	"time"

	"github.com/antlr4-go/antlr/v4"
	fga "github.com/openfga/language/pkg/go/gen"
)

// This uses only the parser that is generated from OpenFGA's grammar. Its package transformer imports all of OpenFGA's API, whose
// initialisation would take a third of the time in which any command starts. A test compares the two.

// Limits on one file in OpenFGA's language. Its parser has none, and takes cubic time on some texts, such as a long run of empty lines.
const (
	maxModelBytes = 1 << 20 // an OpenFGA server takes 256 KiB by default
	maxDepth      = 50      // of parentheses
)

// maxParseTime is many times what the largest valid file takes. It is a variable for tests.
var maxParseTime = 20 * time.Second

// A parsedFile is a model or a module without syntax errors.
type parsedFile struct {
	fga.IMainContext
	start place
}

func (f parsedFile) isModule() bool { return f.ModuleHeader() != nil }

func (f parsedFile) at(token antlr.Token) place {
	return place{f.start.file, f.start.line + token.GetLine() - 1}
}

// parseDSL parses a model or a module.
func parseDSL(start place, text string) parsedFile {
	if len(text) > maxModelBytes {
		start.failf("the model is larger than %d MiB: split it into modules", maxModelBytes>>20)
	}
	text = strings.ReplaceAll(text, "\r\n", newline) // the parser is much slower on empty lines of Windows
	code := codeOf(start, text)
	var first firstSyntaxError
	done := make(chan fga.IMainContext, 1)
	go func() { // which cannot be cancelled, and ends with the command
		defer func() {
			if cause := recover(); cause != nil {
				first.note(1, fmt.Sprintf("OpenFGA's parser failed (%v): check it with fga model validate", cause))
				close(done)
			}
		}()
		done <- runParser(code, &first)
	}()
	parsed := parsedFile{start: start}
	select {
	case parsed.IMainContext = <-done:
	case <-time.After(maxParseTime):
		start.failf("the model takes more than %s to parse: shorten its longest conditions, and runs of empty lines or comments", maxParseTime)
	}
	if first.message != "" {
		first.fail(start, text)
	}
	return parsed
}

// codeOf removes the comments, for which the grammar relies on its callers. It fails if a line is nested too deeply to be parsed.
func codeOf(at place, text string) string {
	lines := strings.Split(text, newline)
	for i, line := range lines {
		code, _, _ := strings.Cut(" "+line, " #")
		if depthOf(code) > maxDepth {
			place{at.file, at.line + i}.failf("parentheses are nested too deeply")
		}
		lines[i] = strings.TrimPrefix(strings.TrimRight(code, " "), " ")
	}
	return strings.TrimRight(strings.Join(lines, newline), newline)
}

func depthOf(code string) (deepest int) {
	depth := 0
	for _, r := range code {
		switch r {
		case '(':
			depth++
			deepest = max(deepest, depth)
		case ')':
			depth = max(0, depth-1)
		}
	}
	return deepest
}

func runParser(code string, errors antlr.ErrorListener) fga.IMainContext {
	lexer := fga.NewOpenFGALexer(antlr.NewInputStream(code))
	parser := fga.NewOpenFGAParser(antlr.NewCommonTokenStream(lexer, antlr.TokenDefaultChannel))
	for _, recognizer := range []antlr.Recognizer{lexer, parser} {
		recognizer.RemoveErrorListeners()
		recognizer.AddErrorListener(errors)
	}
	return parser.Main()
}

type firstSyntaxError struct {
	antlr.DefaultErrorListener
	line    int
	message string
}

// SyntaxError implements antlr.ErrorListener.
func (e *firstSyntaxError) SyntaxError(_ antlr.Recognizer, _ any, line, _ int, message string, _ antlr.RecognitionException) {
	e.note(line, message)
}

func (e *firstSyntaxError) note(line int, message string) {
	if e.message == "" {
		e.line = line
		e.message = message
	}
}

// fail quotes the line, because the parser's message often names only a space, or a character that cannot be seen.
func (e *firstSyntaxError) fail(at place, text string) {
	lines := strings.Split(text, newline)
	index := min(e.line, len(lines)) - 1
	at.line += index
	message, _, _ := strings.Cut(e.message, newline)
	at.failf("invalid model: %s; the line is %q", excerpt(message), excerpt(strings.Trim(lines[index], blanks)))
}
