package databases

import (
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// cookbookStep matches a code block with its language, or a table row with the arguments and the result of a check.
var cookbookStep = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$|^\\| `([^\n]+)` \\| ([^\n]+) \\|$")

// sectionsWithoutExample are the cookbook's only sections that need no checks.
var sectionsWithoutExample = map[string]bool{"Better Auth": true, "Other shapes": true}

// TestMappingCookbook follows each section of the cookbook, with a database, a node and a relay of its own.
func TestMappingCookbook(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/guides/mapping-cookbook.md")
	must(t, err)
	sections := strings.Split(string(page), "\n## ")
	policy := cookbookStep.FindStringSubmatch(sections[0])[2]
	pg := newPostgres(t, memoryDir(t), "fsync=off")

	var all sync.WaitGroup // they mostly wait, so more run at once than -parallel allows
	defer all.Wait()
	running := make(chan struct{}, 5)
	for _, section := range sections[1:] {
		title, text, _ := strings.Cut(section, "\n")
		if sectionsWithoutExample[title] {
			continue
		}
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(title, func(t *testing.T) { newMappingRig(t, pg, startRemit(t).node).followCookbook(policy, text) })
		})
	}
}

// followCookbook runs a section's SQL, installs its mapping and runs its checks, in the order of the page. The text blocks must have
// exactly the warnings of remit sync status.
func (s *mappingRig) followCookbook(policy, section string) {
	policyFile := s.file(policy)
	s.prints("applied", "apply --yes -f "+policyFile)
	checks := 0
	warnings := ""
	for _, step := range cookbookStep.FindAllStringSubmatch(section, -1) {
		language, code, arguments, result := step[1], step[2], step[3], step[4]
		switch language {
		case "sql":
			s.exec(code)
		case "yaml":
			s.validatesCleanly(s.file(code), policyFile)
			s.install(code)
			s.relay()
		case "text":
			warnings += code
		case "":
			s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
			if got := s.checkResult(arguments); got != result {
				s.t.Errorf("remit check %s: got %s, want %s", arguments, got, result)
			}
			checks++
		default:
			s.t.Fatalf("cannot test a %s block", language)
		}
	}
	if rows := strings.Count(section, "\n| ") - strings.Count(section, "\n| Check |"); checks == 0 || checks != rows {
		s.t.Fatalf("ran %d checks for %d table rows", checks, rows)
	}
	s.eventually(func() error {
		status := s.prints("", "sync status --check")
		if got := warningsIn(status); got != warnings {
			return fmt.Errorf("want the warnings %q, got %s", warnings, status)
		}
		return nil
	})
}

func (s *mappingRig) validatesCleanly(mappingFile, policyFile string) {
	s.t.Helper()
	if out := s.prints("is valid", "sync validate --mapping "+mappingFile+" --policy "+policyFile); warningsIn(out) != "" {
		s.t.Error(out)
	}
}

func warningsIn(output string) string {
	return strings.Join(regexp.MustCompile(`(?m)^.*warning.*\n`).FindAllString(output, -1), "")
}

// checkResult runs remit check with arguments that can have double quotes, and returns "allowed", "denied" or the error.
func (s *mappingRig) checkResult(arguments string) string {
	s.t.Helper()
	reader := csv.NewReader(strings.NewReader(arguments))
	reader.Comma = ' '
	words, err := reader.Read()
	must(s.t, err)
	command := s.command(s.t.Context(), "check --consistent")
	command.Args = append(command.Args, words...)
	out, err := command.CombinedOutput()
	if err == nil {
		return "allowed"
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		return "denied"
	}
	return fmt.Sprintf("%v: %s", err, out)
}
