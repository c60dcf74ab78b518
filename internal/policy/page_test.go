package policy

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

var (
	yamlBlock    = regexp.MustCompile("(?s)```yaml\n(.*?)```")
	consoleBlock = regexp.MustCompile("(?s)```console\n(.*?)```")
	shellCommand = regexp.MustCompile(`(?m)^remit ((?:diff|apply|test) .*)$`)
	argument     = regexp.MustCompile(`"[^"]*"|\S+`)
)

// What docs/guides/policy-files.md shows is right: its files have no mistakes, and its commands print what stands there.
func TestPage(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/guides/policy-files.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	s := newSession(t)
	files := yamlBlock.FindAllStringSubmatch(page, -1)
	if wrong := judge(files[2][1]); len(wrong) > 0 {
		t.Error(wrong)
	}
	path := s.write(files[0][1])
	if err := os.WriteFile(s.dir+"/tenant.yaml", []byte(files[3][1]), 0o600); err != nil {
		t.Fatal(err)
	}
	arguments := func(command string) (args []string) {
		for _, arg := range argument.FindAllString(command, -1) {
			switch arg = strings.Trim(arg, `"`); arg {
			case "policy.yaml":
				arg = path
			case "plan.json", "tenant.yaml":
				arg = s.dir + "/" + arg
			}
			args = append(args, arg)
		}
		return args
	}
	for _, block := range consoleBlock.FindAllStringSubmatch(page, -1) {
		for part := range strings.SplitSeq("\n"+block[1], "\n$ remit ") {
			command, want, _ := strings.Cut(part, "\n")
			if command == "" {
				continue
			}
			if command == "deploy" { // whose own package compares the output; the later commands need its roles
				if _, stderr, err := s.remit("apply", "-f", path); err != nil {
					t.Fatalf("%s%v", stderr, err)
				}
				continue
			}
			stdout, stderr, _ := s.remit(arguments(command)...)
			if strings.TrimSpace(stdout) != strings.TrimSpace(want) {
				t.Errorf("remit %s:\n%s%s\nthe page has:\n%s", command, stdout, stderr, want)
			}
		}
	}
	if wrong := judge(files[1][1]); len(wrong) > 0 {
		t.Error(wrong)
	}
	f, _ := read("f", []byte(files[1][1]))
	if asked, surprises, _ := f.ask(newModel(f, time.Now()), time.Now()); asked != 6 || surprises > 0 {
		t.Errorf("%d questions, with surprises %v", asked, surprises)
	}
	s.prints("3 assertions passed\n", nil, "test", "-f", s.write(files[4][1]))
	s.prints("4 assertions passed\n", nil, "test", "-f", s.write(files[5][1]))
	s.prints("2 assertions passed\n", nil, "test", "-f", s.write(files[6][1]))
	for _, typesOrHolders := range files[7:9] {
		s.prints("2 assertions passed\n", nil, "test", "-f", s.write(typesOrHolders[1]))
	}
	s.write(files[0][1])
	commands := shellCommand.FindAllStringSubmatch(page, -1)
	for _, command := range commands {
		if _, stderr, err := s.remit(arguments(command[1])...); err != nil {
			t.Errorf("remit %s: %s%v", command[1], stderr, err)
		}
	}
	if len(commands) != 4 {
		t.Errorf("the page has %d commands", len(commands))
	}
}
