package login

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// naming is the value of a flag that says whether principals have the externalId of what is pushed, or its name.
type naming bool

func (n naming) String() string {
	if n {
		return "external-id"
	}
	return "name"
}

func (n *naming) Type() string { return "attribute" }

func (n *naming) Set(text string) error {
	if text != "name" && text != "external-id" {
		return errors.New("must be name or external-id")
	}
	*n = text == "external-id"
	return nil
}

func newSCIMCommand(c *api.Connection) *cobra.Command {
	var (
		usersBy, groupsBy naming
		off               bool
	)
	cmd := &cobra.Command{
		Use:   "scim NAME",
		Short: "Create the API key for SCIM provisioning",
		Long: `Creates the API key that an identity provider uses to provision users and groups through SCIM. The
secret is printed to standard output and is shown only once. The new key replaces any existing SCIM
key of the provider.

From then on, only provisioned, active users can call the API, and only provisioned groups apply. No
one can sign in until the provider has provisioned them, including you, so keep an API key with the
owner admin role available.

--users-by selects the SCIM attribute that matches a token's subject claim: userName or externalId.
--groups-by selects the attribute that names groups in grants: displayName or externalId. If you run
the command again, both settings are kept unless you specify them.

--off invalidates the key and goes back to taking users and groups from tokens. Before you use
--off, or change --users-by or --groups-by, the provider must delete everything it has provisioned.

Requires the owner admin role.`,
		Example: `  remit login scim corp
  remit login scim corp --users-by external-id --groups-by external-id`,
		Args: cli.ExactArgs("NAME"),
		RunE: dialled(c, api.RestartOnConflict(func(cmd *cobra.Command, client identityv1.IdentityServiceClient, args []string) error {
			before, token, err := find(cmd, client, args[0])
			if err != nil {
				return err
			}
			if before == nil {
				return &cli.Failure{Message: "provider " + cli.Name(args[0]) + " does not exist", Hint: "list the providers with remit login list"}
			}
			provider := settingsOf(before)
			if cmd.Flags().Changed("users-by") {
				provider.UsersByExternalId = bool(usersBy)
			}
			if cmd.Flags().Changed("groups-by") {
				provider.GroupsByExternalId = bool(groupsBy)
			}
			if off {
				return endSCIM(c, cmd, client, provider, token)
			}
			return replaceKey(c, cmd, client, provider, token)
		})),
	}
	cmd.Flags().Var(&usersBy, "users-by", "user attribute that matches the subject claim: name or external-id")
	cmd.Flags().Var(&groupsBy, "groups-by", "group attribute that names groups in grants: name or external-id")
	cmd.Flags().BoolVar(&off, "off", false, "turn off provisioning and invalidate the key; the provider must delete its users and groups first")
	c.AddReasonFlags(cmd)
	return cmd
}

func replaceKey(c *api.Connection, cmd *cobra.Command, client identityv1.IdentityServiceClient, provider *identityv1.Provider, readAt string) error {
	keys := organisationv1.NewOrganisationServiceClient(c.Node())
	created, err := keys.CreateAPIKey(cmd.Context(), &organisationv1.CreateAPIKeyRequest{ProjectName: api.AdminProject, Name: "scim-" + provider.GetName()})
	if err != nil {
		return err
	}
	former, key, name := provider.GetScimKeyId(), created.GetApiKey(), cli.Name(provider.GetName())
	provider.ScimKeyId = key.GetId()
	if _, err := client.ConfigureProvider(cmd.Context(), &identityv1.ConfigureProviderRequest{Provider: provider, UnchangedSince: readAt}); err != nil {
		retireKey(c, cmd, key.GetId()) // nobody has seen its secret
		return err
	}
	retireKey(c, cmd, former)
	next := "From now on, only users that " + name + " has provisioned can sign in."
	if former != "" {
		next = "The previous key can no longer provision."
	}
	return c.Print(cmd, created, func() error {
		return cli.PrintSecret(cmd, key.GetKey(), fmt.Sprintf("created SCIM key %s (%s) for provider %s", cli.Name(key.GetName()), key.GetId(), name),
			cli.Command("admin key invalidate", []string{key.GetId()}),
			"At the provider, set it as the bearer token, with the base URL https://HOST/scim/v2, where HOST is the REST address of your nodes.", next)
	})
}

func endSCIM(c *api.Connection, cmd *cobra.Command, client identityv1.IdentityServiceClient, provider *identityv1.Provider, readAt string) error {
	former := provider.GetScimKeyId()
	provider.ScimKeyId = ""
	configured, err := client.ConfigureProvider(cmd.Context(), &identityv1.ConfigureProviderRequest{Provider: provider, UnchangedSince: readAt})
	if err != nil {
		return err
	}
	retireKey(c, cmd, former)
	return c.Say(cmd, configured, "%s", "SCIM is off for provider "+cli.Name(provider.GetName())+": users and groups now come from its tokens")
}

// retireKey invalidates a key that no provider names any more. It cannot push in any case, so a failure is only a warning.
func retireKey(c *api.Connection, cmd *cobra.Command, id string) {
	if id == "" {
		return
	}
	keys := organisationv1.NewOrganisationServiceClient(c.Node())
	_, err := keys.InvalidateAPIKey(cmd.Context(), &organisationv1.InvalidateAPIKeyRequest{ProjectName: api.AdminProject, Id: id})
	if err != nil && status.Code(err) != codes.NotFound {
		cmd.PrintErrf("warning: cannot invalidate the unused SCIM key (%v): run %s\n", err, cli.Command("admin key invalidate", []string{id}))
	}
}
