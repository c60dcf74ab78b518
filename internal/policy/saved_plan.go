package policy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A savedPlan is a plan as JSON: in a file for remit apply, and as the answer of remit diff for programs.
type savedPlan struct {
	Version int    `json:"remit_plan"`
	Project string `json:"project"`
	// Compared is the revision token of the state that was compared. If anything of it has changed that the changes are about, they
	// are not made.
	Compared string            `json:"compared"`
	Lines    []string          `json:"lines"`
	Changes  []json.RawMessage `json:"changes"` // each a change of changes.v1
	// OnlyAdds says that no change takes access away.
	OnlyAdds bool `json:"only_adds,omitempty"`
}

const planVersion = 1

const newPlanAdvice = "create a new plan and have it reviewed: remit diff -f FILE --out PLAN"

// writeJSON writes a plan in the form in which it is saved.
func (p *plan) writeJSON(to io.Writer) (err error) {
	saved := savedPlan{planVersion, p.project, p.token, append([]string{}, p.lines...), make([]json.RawMessage, len(p.changes)), p.onlyAdds && len(p.changes) > 0}
	for i, change := range p.changes {
		if saved.Changes[i], err = (protojson.MarshalOptions{UseProtoNames: true}).Marshal(change); err != nil {
			return err
		}
	}
	return cli.WriteIndented(to, saved)
}

// write puts a plan into a file that only its owner can change.
func (p *plan) write(path string) error {
	var text bytes.Buffer
	if err := p.writeJSON(&text); err != nil {
		return err
	}
	if err := os.WriteFile(path, text.Bytes(), 0o600); err != nil {
		return &cli.Failure{Message: fmt.Sprintf("cannot write the plan: %v", err), Cause: err}
	}
	return nil
}

// isPlan reports whether a text is a plan.
func isPlan(text string) bool {
	var saved savedPlan
	return strings.HasPrefix(text, "{") && json.Unmarshal([]byte(text), &saved) == nil && saved.Version != 0
}

func readPlan(cmd *cobra.Command, path string) (*plan, error) {
	text, err := cli.ReadTextFile(cmd, path, maxPlan)
	if err != nil {
		return nil, err
	}
	var saved savedPlan
	if err := json.Unmarshal([]byte(text), &saved); err != nil || saved.Version == 0 {
		return nil, &cli.Failure{Message: cli.Name(path) + " is not a plan saved by remit diff --out", Hint: "use remit apply -f FILE to apply a policy file"}
	}
	if saved.Version != planVersion || saved.Project == "" || saved.Compared == "" {
		return nil, &cli.Failure{Message: cli.Name(path) + " is a plan from another version of remit", Hint: newPlanAdvice}
	}
	p := &plan{project: saved.Project, token: saved.Compared, lines: saved.Lines, isSaved: true, onlyAdds: saved.OnlyAdds}
	for _, text := range saved.Changes {
		change := &changesv1.Change{}
		if err := protojson.Unmarshal(text, change); err != nil { // an unknown field must not be dropped
			return nil, &cli.Failure{Message: fmt.Sprintf("%s contains a change that this version does not support: %v", cli.Name(path), err), Cause: err}
		}
		p.changes = append(p.changes, change)
	}
	return p, p.requireOneCall()
}

// requireOneCall fails if a plan could not be made as a whole or not at all.
func (p *plan) requireOneCall() error {
	if FitsOneCall(p.changes) {
		return nil
	}
	return &cli.Failure{
		Message: cli.Count(len(p.changes), "change") + " are too many for a plan, which is applied in one request",
		Hint:    "remit apply -f FILE applies them in several requests, without a plan; --max-deletions N limits what it deletes",
	}
}
