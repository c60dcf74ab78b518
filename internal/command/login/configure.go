package login

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	"github.com/remit-io/remit/proto/reason"
)

// maxSecret is how many bytes a file with a client's secret may have.
const maxSecret = 16 << 10

// texts are the settings of a provider that have one value, by their flags.
var texts = []struct {
	flag, usage string
	of          func(*identityv1.Provider) *string
}{
	{"issuer", "issuer `URL`, as in the iss claim of the provider's tokens", func(p *identityv1.Provider) *string { return &p.Issuer }},
	{"client-id", "client `id` for signing in to the console", func(p *identityv1.Provider) *string { return &p.ClientId }},
	{"cli-client-id", "`id` of the public client for remit login; defaults to --client-id", func(p *identityv1.Provider) *string { return &p.CliClientId }},
	{"cli-client-secret", "client secret `text` that Google requires for the public client; anyone can read it", func(p *identityv1.Provider) *string { return &p.CliClientSecret }},
	{"subject-claim", "`claim` with the user's immutable ID; defaults to sub, but Entra requires oid", func(p *identityv1.Provider) *string { return &p.SubjectClaim }},
	{"name-claim", "`claim` with the user's display name; defaults to email, preferred_username or name", func(p *identityv1.Provider) *string { return &p.NameClaim }},
	{"groups-claim", "`claim` with the user's groups; if unset, groups in tokens are ignored", func(p *identityv1.Provider) *string { return &p.GroupsClaim }},
}

// lists are those that have several.
var lists = []struct {
	flag, usage string
	of          func(*identityv1.Provider) *[]string
}{
	{"audience", "also accept tokens for this `audience`, such as your applications' tokens", func(p *identityv1.Provider) *[]string { return &p.Audiences }},
	{"scope", "`scope` to request instead of openid, profile, email and offline_access", func(p *identityv1.Provider) *[]string { return &p.Scopes }},
	{"require", "accept only tokens with this `claim=value`, such as hd=example.com", func(p *identityv1.Provider) *[]string { return &p.RequiredClaims }},
}

func newConfigureCommand(c *api.Connection) *cobra.Command {
	var (
		secret     clientSecret
		secretText *string
		samePeople bool
	)
	cmd := &cobra.Command{
		Use:        "configure NAME",
		SuggestFor: []string{"add", "create", "update"},
		Short:      "Add an identity provider or change its settings",
		Long: `Adds an OpenID Connect (OIDC) identity provider for single sign-on. If you name it corp, its users
become principals such as corp/anna, and its groups become groups such as group:corp/security, in
all projects. They have no access until you grant it.

If the provider already exists, settings that you omit are unchanged. An empty value clears a
setting, and a repeatable flag replaces the whole list.

An issuer at which anybody can create an account, such as Google, needs --require. To admit all of
its accounts, use --require iss=ISSUER.

Changing the issuer or subject claim could give one user another user's access. Once the provider's
users or groups have any access, such a change therefore requires --same-people.

Register these redirect URIs with the provider:

  for the console   https://HOST/console/session/callback
  for remit login   http://127.0.0.1/callback, with any port

Requires the owner admin role.`,
		Example: `  remit login configure corp --issuer https://id.example.com/realms/corp --client-id remit --groups-claim groups
  remit login configure corp --client-id remit-console --client-secret-file secret.txt --cli-client-id remit-cli
  remit login configure corp --audience shop --audience billing`,
		Args: cli.ExactArgs("NAME"),
		RunE: dialled(c, api.RestartOnConflict(func(cmd *cobra.Command, client identityv1.IdentityServiceClient, args []string) error {
			before, token, err := find(cmd, client, args[0])
			if err != nil {
				return err
			}
			provider, done := &identityv1.Provider{Name: args[0]}, "added"
			if before != nil {
				provider, done = settingsOf(before), "changed"
			}
			takeFlags(cmd.Flags(), provider)
			if provider.GetIssuer() == "" {
				return cli.Usagef("--issuer is required to add provider %s: use the URL in the iss claim of its tokens", cli.Name(args[0]))
			}
			if secretText == nil { // standard input cannot be read again after a conflict
				if secretText, err = secret.read(cmd); err != nil {
					return err
				}
			}
			provider.ClientSecret = secretText
			request := &identityv1.ConfigureProviderRequest{Provider: provider, SamePeople: samePeople, UnchangedSince: token}
			configured, err := client.ConfigureProvider(cmd.Context(), request)
			if failed, ok := errors.AsType[*cli.Failure](err); ok && before != nil && reason.Of(err) == "NAME_IN_USE" {
				failed.Hint = "add --same-people only if every subject and group name still identifies the same user or group"
			}
			if err != nil {
				return err
			}
			if before.GetHasClientSecret() && provider.ClientSecret == nil && (before.Issuer != provider.Issuer || before.ClientId != provider.ClientId) {
				cmd.PrintErrln("warning: the previous client's secret was removed: set the new one with --client-secret-file")
			}
			if before == nil {
				defer cmd.PrintErrln("Its users have no access yet. To grant some, run for example: " +
					cli.Command("admin grant", []string{"group:" + args[0] + "/GROUP"}, "--role", "viewer", "--on", "/"))
			}
			return c.Say(cmd, configured, "%s", done+" provider "+cli.Name(args[0]))
		})),
	}
	flags := cmd.Flags()
	for _, setting := range texts {
		flags.String(setting.flag, "", setting.usage)
	}
	for _, setting := range lists {
		flags.StringArray(setting.flag, nil, setting.usage+"; can be repeated")
	}
	secret.addFlags(flags)
	flags.BoolVar(&samePeople, "same-people", false, "confirm that the new issuer or subject claim identifies the same users as before")
	c.AddReasonFlags(cmd)
	return cmd
}

// takeFlags changes the settings that the command line mentions.
func takeFlags(flags *pflag.FlagSet, provider *identityv1.Provider) {
	for _, setting := range texts {
		if flag := flags.Lookup(setting.flag); flag.Changed {
			*setting.of(provider) = strings.TrimSpace(flag.Value.String())
		}
	}
	for _, setting := range lists {
		if flag := flags.Lookup(setting.flag); flag.Changed {
			*setting.of(provider) = slices.DeleteFunc(flag.Value.(pflag.SliceValue).GetSlice(), func(value string) bool { return value == "" })
		}
	}
}

// settingsOf is a provider without what only answers have.
func settingsOf(provider *identityv1.Provider) *identityv1.Provider {
	settings := proto.CloneOf(provider)
	settings.HasClientSecret, settings.Users, settings.Groups = false, 0, 0
	return settings
}

// clientSecret says where the secret is. No flag has the secret itself, since other users of the machine see flags. And no variable counts
// by itself: one that was left over would send the secret of one provider to another.
type clientSecret struct {
	file, variable string
	none           bool
}

func (s *clientSecret) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&s.file, "client-secret-file", "", "`file` that contains the client secret for --client-id, or - for standard input")
	flags.StringVar(&s.variable, "client-secret-env", "", "`name` of the environment variable that contains the client secret")
	flags.BoolVar(&s.none, "no-client-secret", false, "remove the client secret")
	cli.MarkFiles(flags, "client-secret-file")
}

// read returns nil if the secret is to stay. Its errors show neither path nor name: somebody may have given the secret in their place.
func (s *clientSecret) read(cmd *cobra.Command) (*string, error) {
	inFile, inVariable := cmd.Flags().Changed("client-secret-file"), cmd.Flags().Changed("client-secret-env")
	text, where := "", ""
	switch {
	case inFile && inVariable, s.none && (inFile || inVariable):
		return nil, cli.Usagef("use only one of --client-secret-file, --client-secret-env and --no-client-secret")
	case s.none:
		return new(""), nil
	case inVariable:
		text, where = cli.Getenv(cmd.Context(), s.variable), "--client-secret-env must name an exported environment variable"
	case inFile:
		text, _ = cli.ReadTextFile(cmd, s.file, maxSecret)
		where = "--client-secret-file must name a readable text file of at most 16 KiB"
	default:
		return nil, nil
	}
	if text = strings.TrimSpace(text); text == "" {
		return nil, cli.Usagef("%s that contains the secret", where)
	}
	return &text, nil
}
