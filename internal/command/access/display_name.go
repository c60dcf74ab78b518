package access

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func newNameCommand(c *api.Connection) *cobra.Command {
	var remove bool
	preview := api.Preview{Whole: true}
	cmd := &cobra.Command{
		Use:        "name RESOURCE NAME",
		SuggestFor: []string{"label", "title"},
		Short:      "Set or remove the display name of a resource",
		Long: `Sets the display name of a resource, so that people can find it without knowing its path. The name
does not have to be unique, and does not affect access. Use --remove instead of NAME to remove it.`,
		Example: `  remit resource name /ws/1/folder/3 "Salaries 2027"
  remit resource name /ws/1/folder/3 --remove`,
		Args: nameArgs("RESOURCE", &remove),
		RunE: api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, func(cmd *cobra.Command, client changesv1.ChangesServiceClient, args []string) error {
			request := &changesv1.SetDisplayNameRequest{ProjectName: c.Project, ResourceUri: args[0]}
			if !remove {
				namecheck.WarnOfPaths(c, cmd, args[0])
				request.DisplayName = fsm.CleanDisplayName(args[1], fsm.MaxLevel) // to report what is stored
			}
			changed, unchanged := namingWords(&preview, args[0], request.DisplayName)
			change := &changesv1.Change{Change: &changesv1.Change_SetDisplayName{SetDisplayName: request}}
			namecheck.WarnOfMisfits(c, cmd, change)
			if done, err := preview.Only(c, cmd, change); done || err != nil {
				return err
			}
			named, err := client.SetDisplayName(cmd.Context(), request)
			if err != nil {
				return err
			}
			if named.Changed != nil && !*named.Changed {
				return c.Say(cmd, named, "%s: nothing changed", unchanged)
			}
			return c.Say(cmd, named, "%s", changed)
		})),
	}
	cmd.Flags().BoolVar(&remove, "remove", false, "remove the display name")
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	return cmd
}

// nameArgs accepts what gets a display name, and the name unless it is removed.
func nameArgs(what string, remove *bool) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case *remove && len(args) > 1:
			return cli.Usagef("--remove replaces NAME: omit %s", cli.Name(args[1]))
		case *remove:
			return cli.ExactArgs(what)(cmd, args)
		case len(args) == 2 && args[1] == "":
			return cli.Usagef("NAME must not be empty: to remove the display name, use --remove instead")
		}
		return cli.ExactArgs(what, "NAME")(cmd, args)
	}
}

// namingWords sets the deed of a preview, and returns what to say if the display name changes and if it does not. An empty name removes it.
func namingWords(preview *api.Preview, of, name string) (changed, unchanged string) {
	if of = cli.Name(of); name == "" {
		preview.Deed = "remove the display name of " + of
		return "removed the display name of " + of, of + " has no display name"
	}
	preview.Deed = fmt.Sprintf("set the display name of %s to %s", of, cli.Name(name))
	return preview.Deed, of + " already has this display name"
}

func newFindCommand(c *api.Connection) *cobra.Command {
	var (
		on    cli.Resource
		fresh api.Freshness
	)
	cmd := &cobra.Command{
		Use:        "find TEXT",
		SuggestFor: []string{"search"},
		Short:      "Find resources by display name",
		Long: `Lists up to 10 resources whose display name contains the text, ignoring case. It finds only resources
whose grants you are allowed to read.`,
		Example: `  remit resource find salaries
  remit resource find salaries --on /ws/1`,
		Args: cli.ExactArgs("TEXT"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, api.OfProject(c, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			text, err := searchWithin(args[0], string(on))
			if err != nil {
				return err
			}
			all, err := client.Search(cmd.Context(), &accessv1.SearchRequest{ProjectName: c.Project, Search: text, Consistency: fresh.Consistency, Token: fresh.Token})
			if err != nil {
				return err
			}
			if all.GetMore() {
				defer cmd.PrintErrln("note: more resources may match: use a longer text, or search one subtree with --on")
			}
			return c.Print(cmd, &accessv1.DescribeResourcesResponse{Resources: all.GetNamedResources(), Token: all.GetToken()}, func() error {
				return api.Table[*accessv1.Resource]{
					Header: []string{"RESOURCE", "NAME", "PARENTS"}, Row: resourceRow,
					Nothing: fmt.Sprintf("Found no display name that contains %s.", cli.Name(args[0])),
				}.Print(cmd, all.GetNamedResources())
			})
		})),
	}
	cmd.Flags().Var(&on, "on", "search only this resource and those below it")
	fresh.AddFlags(cmd)
	return cmd
}

func resourceRow(r *accessv1.Resource) []string {
	parents := cli.CellList(r.GetParentUris())
	if len(r.GetLimitedLinks()) > 0 {
		describe := func(link *permissionsv1.Link) string { return cli.Cell(link.GetParentUri()) + api.LinkTerms(link) }
		parents = strings.Join(cli.Map(api.LinksOf(r), describe), ", ")
	}
	return []string{cli.Cell(r.GetResourceUri()), cli.Cell(shortName(r.GetDisplayName())), parents}
}

// shortName shortens a display name, since the longest one sets the width of every row. JSON has all of it.
func shortName(name string) string {
	const most = 256
	if runes := []rune(name); len(runes) > most {
		return string(runes[:most]) + "…"
	}
	return name
}

// searchWithin returns the search string for a display name in a subtree, which may be empty.
func searchWithin(text, on string) (string, error) {
	if on == "" || on == "/" {
		if strings.HasPrefix(text, "/") { // Search treats it as a path
			return "", cli.Usagef("%s is a path: use remit resource show, or search for a display name without the leading slash", cli.Name(text))
		}
		return text, nil
	}
	if _, err := index.ParseURI(on); err != nil {
		return "", cli.Usagef("--on: %v", err)
	}
	if _, scope := index.SplitScopedName(text + "@" + on); scope != on {
		return "", cli.Usagef("cannot search for %s on %s: omit --on", cli.Name(text), cli.Name(on))
	}
	return text + "@" + on, nil
}
