package lint

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

// A finding is something stored that needs a review.
type finding struct {
	Project string `json:"project"`
	Check   string `json:"check"`
	// Subject is the kind and name of what is stored, such as "role editor".
	Subject string `json:"subject"`
	// Problem says what it allows today.
	Problem string `json:"problem"`
	// Fix says what to do.
	Fix string `json:"fix"`
}

// A deniedCheck is one that the key may not run in a project.
type deniedCheck struct {
	Project string `json:"project"`
	Check   string `json:"check"`
	Error   string `json:"error"`
}

type report struct {
	Findings []finding     `json:"findings"`
	Denied   []deniedCheck `json:"denied"`
}

// print returns cli.ErrFindings if there are any.
func (r report) print(cmd *cobra.Command, format cli.Format) error {
	var err error
	if format == cli.AsJSON {
		err = cli.WriteIndented(cmd.OutOrStdout(), r)
	} else {
		err = r.printText(cmd)
	}
	if err == nil && len(r.Findings) > 0 {
		return cli.ErrFindings
	}
	return err
}

func (r report) printText(cmd *cobra.Command) error {
	for _, f := range r.Findings {
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s: %s (%s)\n  %s\n  Fix: %s\n",
			cli.Name(f.Project), cli.Printable(f.Subject), f.Check, cli.Printable(f.Problem), cli.Printable(f.Fix))
		if err != nil {
			return err
		}
	}
	for _, d := range r.Denied {
		cmd.PrintErrf("Not checked: %s in project %s: %s\n", d.Check, cli.Name(d.Project), cli.Printable(d.Error))
	}
	if len(r.Findings) == 0 {
		cmd.PrintErrln("No findings.")
	}
	return nil
}
