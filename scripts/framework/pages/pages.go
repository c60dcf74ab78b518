// Package pages reads the examples of the docs, runs their commands, and compares what these print.
package pages

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// A Block is a fenced block of a page.
type Block struct {
	Language string
	page     string
	line     int // of its first line within the fence
	Lines    []string
}

// At says where one of the block's lines is.
func (b Block) At(i int) string { return fmt.Sprintf("%s:%d", b.page, b.line+i) }

// Blocks returns the fenced blocks.
func Blocks(page, text string) []Block {
	var (
		blocks []Block
		open   *Block
	)
	for i, line := range strings.Split(text, "\n") {
		language, fence := strings.CutPrefix(line, "```")
		switch {
		case fence && open != nil:
			blocks, open = append(blocks, *open), nil
		case fence:
			open = &Block{Language: language, page: page, line: i + 2}
		case open != nil:
			open.Lines = append(open.Lines, line)
		}
	}
	return blocks
}

// A Step is one command and what it prints.
type Step struct {
	At      string // page and line
	Command string
	Output  string
}

// indent begins the further lines of a command.
const indent = "    "

// Steps returns the commands of the console blocks.
func Steps(blocks []Block) ([]Step, error) {
	var steps []Step
	for _, b := range blocks {
		if b.Language != "console" {
			continue
		}
		var s *Step
		for i, line := range b.Lines {
			command, isCommand := strings.CutPrefix(line, "$ ")
			switch {
			case isCommand:
				steps = append(steps, Step{At: b.At(i), Command: command})
				s = &steps[len(steps)-1]
			case s == nil:
				return nil, fmt.Errorf("%s: a console block starts with a command: $ …", b.At(i))
			case s.Output == "" && strings.HasPrefix(line, indent):
				s.Command += "\n" + line
			default:
				s.Output += line + "\n"
			}
		}
	}
	if len(steps) == 0 {
		return nil, errors.New("there are no commands in console blocks")
	}
	return steps, nil
}

// Run lets bash run commands in one session, from a file that it writes, and returns what each has printed.
func Run(bash *exec.Cmd, file string, commands []string) ([]string, error) {
	const end = "\x01" // behind each command's output
	script := "exec 2>&1\n"
	for _, command := range commands {
		// The exit code is the next command's to ask for.
		script += command + "\n" + `status=$?; printf '\001'; (exit $status)` + "\n"
	}
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		return nil, err
	}
	// Into a file: what the session leaves running would keep a pipe open.
	printed, err := os.Create(file + ".out")
	if err != nil {
		return nil, err
	}
	defer printed.Close()
	bash.Args, bash.Stdout, bash.Stderr = append(bash.Args, file), printed, printed
	err = bash.Run()
	output, readErr := os.ReadFile(printed.Name())
	if readErr != nil {
		return nil, readErr
	}
	outputs := strings.Split(string(output), end)
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) || len(outputs) != len(commands)+1 {
		return nil, fmt.Errorf("the commands do not run to their end: %v\n%s", err, output)
	}
	return outputs, nil
}

// varying is what differs from run to run.
var varying = []struct {
	pattern     *regexp.Regexp
	placeholder string
}{
	{regexp.MustCompile(`\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b`), "<id>"},
	{regexp.MustCompile(`("token": ?)"[^"]+"`), `$1"<token>"`},
	{regexp.MustCompile(`\bremit_[0-9A-Za-z_-]{43}(\W|$)`), "<secret>$1"},
	{regexp.MustCompile(`\b[0-9a-f]{64}\b`), "<digest>"},
	{regexp.MustCompile(`\brevision \d+\b`), "revision <n>"},
	{regexp.MustCompile(`\bin \d+\.\d+ s\b`), "in <time>"},
	{regexp.MustCompile(`\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{3})?Z`), "<time>"},
	{regexp.MustCompile(`\b(node|start) \d\b`), "$1 <n>"},
}

func withPlaceholders(text string) string {
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.placeholder)
	}
	return text
}

// Compare fails unless the steps have printed what their pages show.
func Compare(steps []Step, printed []string) error {
	var errs []error
	for i, s := range steps {
		if diff := Difference(s.Output, printed[i]); diff != "" {
			errs = append(errs, fmt.Errorf("%s: $ %s\nprints something else (- the page, + now):\n%s", s.At, s.Command, diff))
		}
	}
	return errors.Join(errs...)
}

// Difference compares two texts line by line, but for what varies; empty if they
// are the same.
func Difference(want, got string) string {
	want, got = withPlaceholders(want), withPlaceholders(got)
	if want == got {
		return ""
	}
	wanted, printed := strings.SplitAfter(want, "\n"), strings.SplitAfter(got, "\n")
	var diff strings.Builder
	for i := range max(len(wanted), len(printed)) {
		var w, p string
		if i < len(wanted) {
			w = wanted[i]
		}
		if i < len(printed) {
			p = printed[i]
		}
		if w == p {
			mark(&diff, "  ", w)
			continue
		}
		mark(&diff, "- ", w)
		mark(&diff, "+ ", p)
	}
	return diff.String()
}

func mark(diff *strings.Builder, sign, line string) {
	if line != "" {
		fmt.Fprintf(diff, "    %s%s\n", sign, strings.TrimSuffix(line, "\n"))
	}
}
