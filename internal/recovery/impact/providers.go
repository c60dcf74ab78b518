package impact

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
)

// addProviders adds the identity providers that are lost, or that lose settings or provisioned users.
func (r *Report) addProviders(o, restored *fsm.Organisation) {
	for _, provider := range o.Providers() {
		same := providerNamed(restored, provider.Name)
		loss := Loss{Kind: LostProvider, Location: locationOf(o, ""), Name: provider.Name}
		flags := settingFlags(provider.ProviderSettings, same.ProviderSettings)
		if len(flags) > 0 {
			loss.Commands = []string{cli.Command("login configure", []string{provider.Name}, flags...)}
		}
		if slices.Contains(flags, "--client-secret-env") {
			loss.Notes = append(loss.Notes, "Set CLIENT_SECRET to its client secret first.")
		}
		if users, groups := countLostEntries(provider, same, false), countLostEntries(provider, same, true); users+groups > 0 {
			loss.Notes = append(loss.Notes, "Have it provision "+cli.Count(users, "user")+" and "+cli.Count(groups, "group")+" again.")
		}
		if same.Name != "" {
			loss.Detail = "goes back to an earlier state"
		}
		if len(loss.Commands)+len(loss.Notes) > 0 {
			r.Destroyed = append(r.Destroyed, loss)
		}
	}
}

func countLostEntries(provider, restored *fsm.Provider, isGroup bool) (n int) {
	for entry := range provider.Pushed(isGroup, 0) {
		if _, exists := restored.PushedWithID(isGroup, entry.ID); !exists {
			n++
		}
	}
	return n
}

// settingFlags returns the flags of remit login configure that turn the restored settings into the wanted ones. They never have the
// client secret. That of the CLI is public.
func settingFlags(wanted, restored fsm.ProviderSettings) (flags []string) {
	setList := func(flag string, values, restored []string) {
		if slices.Equal(values, restored) {
			return
		}
		if len(values) == 0 {
			values = []string{""}
		}
		for _, value := range values {
			flags = append(flags, flag, value)
		}
	}
	set := func(flag, value, restored string) { setList(flag, []string{value}, []string{restored}) }
	set("--issuer", wanted.Issuer, restored.Issuer)
	set("--client-id", wanted.ClientID, restored.ClientID)
	set("--cli-client-id", wanted.CLIClientID, restored.CLIClientID)
	set("--cli-client-secret", wanted.CLIClientSecret, restored.CLIClientSecret)
	set("--subject-claim", wanted.SubjectClaim, restored.SubjectClaim)
	set("--name-claim", wanted.NameClaim, restored.NameClaim)
	set("--groups-claim", wanted.GroupsClaim, restored.GroupsClaim)
	setList("--audience", wanted.Audiences, restored.Audiences)
	setList("--scope", wanted.Scopes, restored.Scopes)
	setList("--require", wanted.RequiredClaims, restored.RequiredClaims)

	isSameClient := wanted.Issuer == restored.Issuer && wanted.ClientID == restored.ClientID // another one does not keep the secret
	switch {
	case wanted.ClientSecret == "" && restored.ClientSecret != "":
		flags = append(flags, "--no-client-secret")
	case wanted.ClientSecret != "" && (wanted.ClientSecret != restored.ClientSecret || !isSameClient):
		flags = append(flags, "--client-secret-env", "CLIENT_SECRET")
	}
	return flags
}
