package login

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// find returns a provider as it is now, or nil, and the revision token of that read.
func find(cmd *cobra.Command, client identityv1.IdentityServiceClient, name string) (_ *identityv1.Provider, token string, _ error) {
	all, err := client.ListProviders(cmd.Context(), &identityv1.ListProvidersRequest{Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	for _, provider := range all.GetProviders() {
		if provider.GetName() == name {
			return provider, all.GetToken(), nil
		}
	}
	return nil, all.GetToken(), err
}

func newListCommand(c *api.Connection) *cobra.Command {
	var fresh api.Freshness
	cmd := &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"get", "show"},
		Short:      "List identity providers and their settings",
		Long:       "Lists your organisation's identity providers, with all settings except the client secret.",
		Example: `  remit login list
  remit login list -o json`,
		Args: cli.ExactArgs(),
		RunE: dialled(c, func(cmd *cobra.Command, client identityv1.IdentityServiceClient, _ []string) error {
			all, err := client.ListProviders(cmd.Context(), &identityv1.ListProvidersRequest{Consistency: fresh.Consistency, Token: fresh.Token})
			if err != nil {
				return err
			}
			return c.Print(cmd, all, func() error {
				if len(all.GetProviders()) == 0 {
					cmd.PrintErrln("No identity providers. Add one with remit login configure.")
				}
				for i, provider := range all.GetProviders() {
					if i > 0 {
						fmt.Fprintln(cmd.OutOrStdout())
					}
					if err := cli.WriteFields(cmd.OutOrStdout(), fieldsOf(provider)...); err != nil {
						return err
					}
				}
				return nil
			})
		}),
	}
	fresh.AddFlags(cmd)
	return cmd
}

// fieldsOf has the settings that are set.
func fieldsOf(p *identityv1.Provider) (fields []cli.Field) {
	add := func(label string, values ...string) { fields = append(fields, cli.Optional(label, values...)) }
	client := p.GetClientId()
	if p.GetHasClientSecret() {
		client += ", with a secret"
	}
	add("Name", p.GetName())
	add("Issuer", p.GetIssuer())
	add("Client", client)
	add("CLI client", p.GetCliClientId())
	add("Audiences", p.GetAudiences()...)
	add("Scopes", p.GetScopes()...)
	add("Subject claim", cmp.Or(p.GetSubjectClaim(), "sub"))
	add("Name claim", p.GetNameClaim())
	add("Groups claim", p.GetGroupsClaim())
	add("Required claims", p.GetRequiredClaims()...)
	if p.GetScimKeyId() != "" {
		add("SCIM key", p.GetScimKeyId())
		add("SCIM users", fmt.Sprintf("%d, by %s", p.GetUsers(), naming(p.GetUsersByExternalId())))
		add("SCIM groups", fmt.Sprintf("%d, by %s", p.GetGroups(), naming(p.GetGroupsByExternalId())))
	}
	return fields
}

func newDeleteCommand(c *api.Connection) *cobra.Command {
	var confirmation cli.Confirmation
	cmd := &cobra.Command{
		Use:        "delete NAME",
		SuggestFor: []string{"remove"},
		Short:      "Delete an identity provider and the grants of its users and groups",
		Long: `Deletes an identity provider. Its tokens are rejected from then on, its SCIM key is invalidated, and
all grants to its users and groups are removed from all projects. remit undo cannot restore the
provider. Deleting a provider that does not exist is not an error.

The command asks for confirmation; use --yes in scripts. It requires the owner admin role. Run it
with an API key: if you are signed in through this provider, you lose your own admin permissions
partway through.`,
		Example: `  remit login delete corp
  remit login delete corp --yes --reason "we have moved to another"`,
		Args: cli.ExactArgs("NAME"),
		RunE: dialled(c, func(cmd *cobra.Command, client identityv1.IdentityServiceClient, args []string) error {
			name := cli.Name(args[0])
			provider, _, err := find(cmd, client, args[0])
			if err != nil {
				return err
			}
			if err := confirmation.Ask(cmd, "provider "+name+", and all grants to its users and groups in every project"); err != nil {
				return err
			}
			deleted := &identityv1.DeleteProviderResponse{More: true}
			for calls := 0; deleted.GetMore(); calls++ {
				if deleted, err = client.DeleteProvider(cmd.Context(), &identityv1.DeleteProviderRequest{Name: args[0]}); err != nil && calls > 0 {
					return fmt.Errorf("provider %s was only partially deleted; run this command again: %w", name, err)
				} else if err != nil {
					return err
				}
			}
			retireKey(c, cmd, provider.GetScimKeyId())
			done := "deleted provider " + name
			if provider == nil {
				done = "provider " + name + " did not exist"
			}
			return c.Say(cmd, deleted, "%s", done)
		}),
	}
	c.AddReasonFlags(cmd)
	confirmation.AddFlag(cmd)
	return cmd
}
