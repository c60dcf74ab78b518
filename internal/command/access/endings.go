package access

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// shownExtensions is how many commands a list of ends proposes.
const shownExtensions = 10

// listEndings lists what ends by a time, the next first, and how to extend it.
func listEndings(
	c *api.Connection, cmd *cobra.Command, client accessv1.AccessServiceClient, by cli.End, list *api.Listing,
) error {
	all, err := api.Collect(cmd.Context(), list, client.ListEndings, &accessv1.ListEndingsRequest{
		ProjectName: c.Project, Within: by.String(),
	})
	if err != nil {
		return err
	}
	return c.Print(cmd, all, func() error {
		var commands []string
		until := twiceAsFar(time.Until(by.Time))
		table := api.Table[*ending]{
			Header:  []string{"UNTIL", "PRINCIPAL", "WHAT"},
			Nothing: fmt.Sprintf("Nothing in project %s expires before %s.", cli.Name(c.Project), &by),
			Row: func(e *ending) []string {
				what, extend := e.describe(c, until)
				if extend != "" {
					commands = append(commands, extend)
				}
				return []string{cli.Until(e.GetUntil()), cli.Principal(e, cli.Cell), what}
			},
		}
		if err := table.Print(cmd, together(all.GetEndings())); err != nil || len(commands) == 0 {
			return err
		}
		commands = commands[:min(len(commands), shownExtensions)]
		cmd.PrintErrln("hint: to extend access, run:\n  " + strings.Join(commands, "\n  "))
		return nil
	})
}

// twiceAsFar is an end behind all that ends within some time, as flags take it: 14d for what ends within 7d.
func twiceAsFar(within time.Duration) string {
	const day, year = 24 * time.Hour, 365 * 24 * time.Hour
	end := max(2*min(within, year).Round(time.Hour), time.Hour)
	if end%day == 0 {
		return fmt.Sprintf("%dd", end/day)
	}
	return fmt.Sprintf("%dh", end/time.Hour)
}

// An ending is something that ends, with all rights of a grant that end together.
type ending struct {
	*accessv1.Ending
	rights rights
}

// together joins the permissions and roles of a grant that end together: they follow each other.
func together(all []*accessv1.Ending) (joined []*ending) {
	for _, e := range all {
		var last *ending
		if len(joined) > 0 {
			last = joined[len(joined)-1]
		}
		if last == nil || e.GetResourceUri() == "" || e.GetResourceUri() != last.GetResourceUri() ||
			e.GetPrincipalId() != last.GetPrincipalId() || e.GetEveryone() != last.GetEveryone() || !proto.Equal(e.GetUntil(), last.GetUntil()) {
			last = &ending{e, rights{on: cli.Resource(e.GetResourceUri())}}
			joined = append(joined, last)
		}
		if e.GetRole() != nil {
			last.rights.roles = append(last.rights.roles, e.GetRole().GetName())
		}
		if e.GetPermission() != nil {
			last.rights.permissions = append(last.rights.permissions, e.GetPermission().GetName())
		}
	}
	return joined
}

// describe says what ends, and with which command it lasts longer. A key has none: there can only be a new one.
func (e *ending) describe(c *api.Connection, until string) (what, extend string) {
	switch {
	case e.GetLink() != nil:
		link := e.GetLink()
		flags := append([]string{"--to", link.GetParentUri()}, limitsOf(link).flags()...)
		flags = append(flags, "--until", until, "--keep-other-links")
		return api.DescribeLink(link), c.Command("resource link", []string{link.GetResourceUri()}, flags...)
	case e.GetGroup() != "":
		return "member of " + cli.Name(e.GetGroup()), c.Command("group add", []string{e.GetGroup(), e.GetPrincipalId()}, "--until", until)
	case e.GetKeyName() != "":
		return "key " + cli.Name(e.GetKeyName()), ""
	}
	who := &subject{e.GetPrincipalId(), e.GetEveryone()}
	return fmt.Sprintf("%s on %s", e.rights.names(), cli.Name(c.Shown(e.GetResourceUri()))),
		c.Command("grant", who.names(), who.flags(e.rights.flags(c, "--until", until)...)...)
}
