package databases

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxSteps keeps the runbooks from growing.
var maxSteps = map[string]int{"Lose all disks": 7, "Recover from a survivor": 3, "Restore an earlier time": 3, "Tenants with a mapping": 3}

// An action is a command in a runbook, or the words with which it asks for something else.
type action string

const (
	stopSurvivor action = "systemctl stop remit"
	repeatByHand action = "Repeat by hand"
	restoreRows  action = "Restore the tenant's rows"
)

// A runbookStep is the actions of a numbered step.
type runbookStep []action

var (
	stepPattern   = regexp.MustCompile(`(?m)^\d+\. .*(\n+ .*)*`)
	actionPattern = regexp.MustCompile("(?m)(?:^ +|`)(remit [^`\n]+)|(" + string(stopSurvivor+"|"+repeatByHand+"|"+restoreRows) + ")")
)

// readRunbook returns the numbered steps in a section of a page.
func readRunbook(t *testing.T, page, heading string) (steps []runbookStep) {
	text, err := os.ReadFile(operationsPages + page + ".md")
	must(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, paragraph := range stepPattern.FindAllString(section, -1) {
		var step runbookStep
		for _, match := range actionPattern.FindAllStringSubmatch(paragraph, -1) {
			step = append(step, action(match[1]+match[2]))
		}
		if len(step) == 0 && !strings.Contains(paragraph, "Continue with steps 2 to 7") {
			t.Fatalf("%q has a step that the test does not understand: %s", heading, paragraph)
		}
		steps = append(steps, step)
	}
	if len(steps) == 0 || len(steps) > maxSteps[heading] {
		t.Fatalf("%q has %d steps", heading, len(steps))
	}
	return steps
}

func (a action) runs(command string) bool {
	return strings.HasPrefix(string(a)+" ", "remit "+command+" ")
}

func (a action) awaitsRelay() bool { return a.runs("sync status") }

// isEssential reports whether checks may stay unavailable, and later commands may fail, without the action.
func (a action) isEssential() bool {
	isByHand := a == repeatByHand || a == restoreRows
	return !isByHand && !a.awaitsRelay() && !a.runs("join") && !a.runs("recover --dry-run")
}

func (a action) asksForConfirmation() bool {
	return slices.ContainsFunc([]string{"recover", "snapshot restore", "restore", "undo"}, a.runs) && !a.runs("recover snapshot")
}
