package access

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// explainCheck says whether a principal has a permission on a resource, and why. For a denial, that is the node's cause.
func explainCheck(c *api.Connection, cmd *cobra.Command, asked *question, request *accessv1.ExplainRequest, inDetail bool) error {
	request.ProjectName = c.Project
	answer, err := c.Access().Explain(cmd.Context(), request)
	if err != nil {
		return err
	}
	namecheck.WarnOfMisfit(cmd, answer.GetTypeError().GetMessage())
	lines := []string{word(answer.GetAllowed())}
	if c.Output != cli.AsJSON {
		e := &explainer{
			c: c, cmd: cmd, asked: asked, request: request, answer: answer,
			missing: asked.Row.Missing(c, cmd, request.GetResourceUri(), answer.GetOmitted()),
			names:   c.PeekAtPrincipalNames(cmd.Context(), asked.principal, string(asked.Actor)),
		}
		lines = append(lines, e.lines(inDetail)...)
	}
	err = c.Say(cmd, answer, "%s", strings.Join(lines, "\n  "))
	if err == nil && !answer.GetAllowed() {
		return cli.ErrDenied
	}
	return err
}

// An explainer prints an explanation.
type explainer struct {
	c       *api.Connection
	cmd     *cobra.Command
	asked   *question
	request *accessv1.ExplainRequest
	answer  *accessv1.ExplainResponse
	missing *checkflags.Dependencies
	names   map[string]string // of principals
}

func (e *explainer) lines(inDetail bool) (lines []string) {
	cause := e.answer.GetCause()
	if cause != nil {
		lines = append(causeLines(cause), e.remedyLines(cause)...)
	}
	if len(e.missing.OfRow) > 0 {
		lines = append(lines, "this "+e.missing.String())
	}
	if cause == nil || inDetail {
		lines = append(lines, e.detailLines()...)
	}
	if e.answer.GetRedacted() || e.answer.GetActor().GetRedacted() {
		lines = append(lines, "this explanation omits "+api.Unreadable)
	}
	if cause != nil && !inDetail {
		lines = append(lines, "for the full explanation, add --details")
	}
	return lines
}

// label names a subject with its display name.
func (e *explainer) label(who *subject) string { return withName(who.String(), e.names[who.principal]) }

func causeLines(cause *accessv1.DenialCause) []string {
	if cause == nil {
		return nil
	}
	lines := []string{cli.Printable(cause.GetMessage())}
	// The message of an expiry has its time, and nobody made that change.
	if event := cause.GetFacts().GetEvent(); event != nil && !strings.HasSuffix(cause.GetCode(), "_EXPIRED") {
		lines = append(lines, "changed "+when(event))
	}
	if cause.GetAdvice() != "" {
		lines = append(lines, cli.Printable(cause.GetAdvice()))
	}
	return lines
}

// remedyLines turn the node's remedy into a command.
func (e *explainer) remedyLines(cause *accessv1.DenialCause) []string {
	c, facts := e.c, cause.GetFacts()
	who := &subject{principal: facts.GetPrincipalId(), everyone: facts.GetEveryone()}
	if cause.GetCode() == "UNKNOWN_PRINCIPAL" {
		if hint := mistakenForID(c, e.cmd, who.principal); hint != "" {
			return []string{hint}
		}
	}
	if unmet := facts.GetCondition(); unmet != nil && unmet.Value == nil && !e.isOfRow(unmet.GetName()) {
		return []string{"to send it: add --value " + unmet.GetName() + "=..."}
	}
	switch remedy := cause.GetRemedy(); {
	case remedy == "START":
		return []string{"to lift the stop: " + startCommand(c, who, facts)}
	case len(e.missing.OfRow) > 0: // the access may exist already
	case remedy == "CHANGE_ROW" && who.everyone:
		return []string{"to change that: add or change a row in the tables that the mapping follows"}
	case remedy == "CHANGE_ROW":
		return []string{"to change that: add or change a row in the tables that the mapping follows; " + c.Command("sync why", who.names()) + " lists them"}
	case remedy == "GRANT":
		flags := who.flags("--permission", facts.GetPermission(), "--on", c.Shown(facts.GetResourceUri()))
		return []string{"to grant it: " + c.Command("grant", who.names(), flags...)}
	}
	return nil
}

// isOfRow reports whether a value comes from a column, so that --value is the wrong way to send it.
func (e *explainer) isOfRow(value string) bool {
	return slices.Contains(e.missing.OfRow, value) || e.asked.Row.ColumnOf(e.request.GetResourceUri(), value) != ""
}

// startCommand lifts a stop for the lacking permission. Any others that it has can stay stopped.
func startCommand(c *api.Connection, who *subject, facts *accessv1.CauseFacts) string {
	stop := facts.GetStop()
	if stop == nil {
		return c.Command("start", who.names())
	}
	stopped := &subject{principal: stop.GetPrincipalId(), everyone: stop.GetEveryone()}
	flags := stopped.flags("--on", stop.GetResourceUri())
	if len(stop.GetPermissions()) > 0 {
		flags = append(flags, "--permission", facts.GetPermission())
	}
	return c.Command("start", stopped.names(), flags...)
}

func sourceLines(c *api.Connection, answer *accessv1.ExplainResponse) (lines []string) {
	for _, s := range answer.GetSources() {
		lines = append(lines, "by "+sources.Describe(c, s))
		if s.GetGranted() != nil {
			lines[len(lines)-1] += ", granted " + when(s.GetGranted())
		}
	}
	if answer.GetMoreSources() {
		lines = append(lines, "and more")
	}
	return append(lines, metLines(c, answer)...)
}

// when says when something happened, by whom and why, as far as that is known.
func when(event *historyv1.Event) string {
	text := cli.Instant(event.GetTime())
	if event.GetPerson() != "" {
		text += " by " + cli.Person(event.GetPerson(), event.GetKeyName())
	} else if key := cmp.Or(event.GetKeyName(), event.GetKeyId()); key != "" {
		text += " with key " + cli.Name(key)
	}
	if event.GetOnBehalfOf() != "" {
		text += " for " + cli.Name(event.GetOnBehalfOf())
	}
	if event.GetReason() != "" {
		text += ": " + cli.Printable(event.GetReason())
	}
	return text
}
