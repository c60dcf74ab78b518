package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func newPrincipalNameCommand(c *api.Connection) *cobra.Command {
	var remove bool
	preview := api.Preview{Whole: true}
	cmd := &cobra.Command{
		Use:        "name PRINCIPAL NAME",
		SuggestFor: []string{"label", "rename"},
		Short:      "Set or remove the display name of a principal",
		Long: `Sets the display name of a principal, so that people can find it without knowing its ID. The name
does not have to be unique, and does not affect access. Use --remove instead of NAME to remove it.
Groups and API keys cannot have one.`,
		Example: `  remit principal name user:7 "Dana Scully"
  remit principal name user:7 --remove`,
		Args: nameArgs("PRINCIPAL", &remove),
		RunE: api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, func(cmd *cobra.Command, client changesv1.ChangesServiceClient, args []string) error {
			request := &changesv1.SetPrincipalNameRequest{ProjectName: c.Project, PrincipalId: args[0]}
			if !remove {
				request.DisplayName = fsm.CleanDisplayName(args[1], fsm.MaxLevel) // to report what is stored
			}
			changed, unchanged := namingWords(&preview, args[0], request.DisplayName)
			if done, err := preview.Only(c, cmd, &changesv1.Change{Change: &changesv1.Change_SetPrincipalName{SetPrincipalName: request}}); done || err != nil {
				return err
			}
			named, err := client.SetPrincipalName(cmd.Context(), request)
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

func newPrincipalFindCommand(c *api.Connection) *cobra.Command {
	var fresh api.Freshness
	cmd := &cobra.Command{
		Use:        "find TEXT",
		SuggestFor: []string{"search"},
		Short:      "Find principals by display name or ID",
		Long: `Lists up to 10 principals whose display name contains the text, and up to 10 whose ID does, ignoring
case. Requires permission to list principals, which the viewer admin role has.`,
		Example: `  remit principal find dana
  remit principal find dana -o json`,
		Args: cli.ExactArgs("TEXT"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, api.OfProject(c, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			if strings.HasPrefix(args[0], "/") { // Search treats it as a path
				return cli.Usagef("%s is a path: search for a name without the leading slash", cli.Name(args[0]))
			}
			all, err := client.Search(cmd.Context(), &accessv1.SearchRequest{ProjectName: c.Project, Search: args[0], Consistency: fresh.Consistency, Token: fresh.Token})
			if err != nil {
				return err
			}
			found := all.GetNamedPrincipals()
			for _, id := range all.GetPrincipals() {
				if !slices.ContainsFunc(found, func(p *accessv1.NamedPrincipal) bool { return p.GetPrincipalId() == id }) {
					found = append(found, &accessv1.NamedPrincipal{PrincipalId: id})
				}
			}
			if len(found) == 0 { // Search omits what the key may not read: say so instead of "none"
				if _, err := c.ReadPrincipalNames(cmd.Context(), fresh, "anybody"); err != nil {
					return err
				}
			}
			if all.GetMore() {
				defer cmd.PrintErrln("note: more principals may match: use a longer text")
			}
			return c.Print(cmd, &accessv1.DescribePrincipalsResponse{Principals: found, Token: all.GetToken()}, func() error {
				return api.Table[*accessv1.NamedPrincipal]{
					Header: []string{"PRINCIPAL", "NAME"}, Nothing: fmt.Sprintf("Found no principal whose display name or ID contains %s.", cli.Name(args[0])),
					Row: func(p *accessv1.NamedPrincipal) []string {
						return []string{cli.Cell(p.GetPrincipalId()), cli.Cell(shortName(p.GetDisplayName()))}
					},
				}.Print(cmd, found)
			})
		})),
	}
	fresh.AddFlags(cmd)
	return cmd
}

// mistakenForID names the principals whose display name has the words of an unknown ID. It is empty if there are none, or the key may not
// read them.
func mistakenForID(c *api.Connection, cmd *cobra.Command, id string) string {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	found, _ := c.Access().Search(ctx, &accessv1.SearchRequest{ProjectName: c.Project, Search: id, NamedPrincipalsOnly: true})
	words := func(text string) string { return " " + strings.ToLower(text) + " " }
	var meant []string
	for _, p := range found.GetNamedPrincipals() {
		if p.GetPrincipalId() == id {
			return ""
		}
		if strings.Contains(words(p.GetDisplayName()), words(id)) {
			meant = append(meant, withName(cli.Name(p.GetPrincipalId()), p.GetDisplayName()))
		}
	}
	if len(meant) == 0 {
		return ""
	}
	return "a check takes an ID, not a display name: did you mean " + strings.Join(meant, " or ") + "?"
}

// nameCell is the cell of a NAME column, which a table omits if nobody has a display name.
func nameCell(name string) string {
	if name == "" {
		return ""
	}
	return cli.Cell(shortName(name))
}

// withName adds the display name of a principal or resource, if it has one.
func withName(id, name string) string {
	if name == "" {
		return id
	}
	return id + " (" + cli.Name(shortName(name)) + ")"
}

// principalName returns the display name that goes with a principal's removal from the project.
func (r *removal) principalName(c *api.Connection, cmd *cobra.Command) string {
	principal := r.change.GetRemovePrincipal().GetPrincipalId()
	if c.Output == cli.AsJSON {
		return ""
	}
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	names, _ := c.ReadPrincipalNames(ctx, latest, principal)
	return names[principal]
}

// nameLines say what a removal does to the display name. The verb is such as "would remove".
func nameLines(verb, name string) []string {
	if name == "" {
		return nil
	}
	return []string{verb + " the display name " + cli.Name(name)}
}
