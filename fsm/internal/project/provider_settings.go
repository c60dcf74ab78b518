package project

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// These limits are part of level 16, so they never change.
const (
	MaxProviders    = 10 // of an organisation
	maxSettings     = 10 // audiences, scopes and required claims, each
	maxSettingBytes = 1024
)

// ProviderSettings configure how people sign in at an identity provider, and how its tokens are read. The API calls them Provider.
type ProviderSettings struct {
	Name            string   `msgpack:"name"`
	Issuer          string   `msgpack:"issuer"`
	Audiences       []string `msgpack:"audiences"`
	ClientID        string   `msgpack:"client_id"`
	ClientSecret    string   `msgpack:"client_secret"`
	CLIClientID     string   `msgpack:"cli_client_id"`
	CLIClientSecret string   `msgpack:"cli_client_secret"`
	Scopes          []string `msgpack:"scopes"`
	SubjectClaim    string   `msgpack:"subject_claim"` // never empty
	NameClaim       string   `msgpack:"name_claim"`
	GroupsClaim     string   `msgpack:"groups_claim"`
	RequiredClaims  []string `msgpack:"required_claims"` // as name=value

	SCIMKey            ID   `msgpack:"scim_key"`
	UsersByExternalID  bool `msgpack:"users_by_external_id"`
	GroupsByExternalID bool `msgpack:"groups_by_external_id"`
}

// AllAudiences returns the audiences whose tokens are accepted.
func (s *ProviderSettings) AllAudiences() []string {
	all := slices.DeleteFunc(append([]string{s.ClientID, s.CLIClientID}, s.Audiences...), func(a string) bool { return a == "" })
	slices.Sort(all)
	return slices.Compact(all)
}

// Person returns the principal of somebody whose token has this subject.
func (s *ProviderSettings) Person(subject string) string { return s.Name + "/" + subject }

// Group returns the principal of the provider's group with this name.
func (s *ProviderSettings) Group(name string) string { return base.GroupPrefix + s.Name + "/" + name }

// String returns all settings except the secrets, one per line. The history stores it, so its format never changes.
func (s *ProviderSettings) String() string {
	var lines []string
	add := func(name string, values ...string) {
		if text := strings.Join(values, ", "); text != "" {
			lines = append(lines, name+": "+text)
		}
	}
	add("issuer", s.Issuer)
	add("audiences", s.Audiences...)
	add("client", s.ClientID)
	add("client of the command line", s.CLIClientID)
	add("scopes", s.Scopes...)
	add("subject claim", s.SubjectClaim)
	add("name claim", s.NameClaim)
	add("groups claim", s.GroupsClaim)
	add("required claims", s.RequiredClaims...)
	if s.SCIMKey != (ID{}) {
		add("key for SCIM", s.SCIMKey.String())
	}
	if s.UsersByExternalID {
		add("users by", "externalId")
	}
	if s.GroupsByExternalID {
		add("groups by", "externalId")
	}
	return strings.Join(lines, "\n")
}

// fingerprintOf hashes every setting that affects the meaning of a token. Commands carry the result, so its format never changes.
func fingerprintOf(s *ProviderSettings) uint64 {
	d := base.Digest{Hash: sha256.New()}
	for _, texts := range [][]string{{s.Name, s.Issuer, s.SubjectClaim, s.NameClaim, s.GroupsClaim, fmt.Sprint(s.SCIMKey != ID{})}, s.AllAudiences(), s.RequiredClaims} {
		d.Add("texts", []byte(strings.Join(texts, "\n")))
	}
	return binary.BigEndian.Uint64(d.Hash.Sum(nil))
}

// ValidateSettings validates what all nodes have to agree on. Whether a node may fetch the issuer's URL is checked when it does so.
func ValidateSettings(s *ProviderSettings) *Error {
	if err := base.ValidateProjectName(s.Name); err != nil {
		return base.ProviderNameWrong.With(base.Excerpt(s.Name), base.MaxProjectNameBytes)
	}
	for _, f := range [...]struct {
		name     string
		optional bool
		texts    []string
	}{
		{"issuer", false, []string{s.Issuer}}, {"audiences", false, s.Audiences}, {"scopes", false, s.Scopes},
		{"client_id", true, []string{s.ClientID}}, {"cli_client_id", true, []string{s.CLIClientID}},
		{"client_secret", true, []string{s.ClientSecret}}, {"cli_client_secret", true, []string{s.CLIClientSecret}},
		{"subject_claim", false, []string{s.SubjectClaim}}, {"name_claim", true, []string{s.NameClaim}},
		{"groups_claim", true, []string{s.GroupsClaim}}, {"required_claims", false, s.RequiredClaims},
	} {
		if len(f.texts) > maxSettings || slices.ContainsFunc(f.texts, func(text string) bool {
			return text == "" && !f.optional || len(text) > maxSettingBytes || !base.IsPlainASCII(text) || text != strings.Trim(text, " ")
		}) {
			return base.SettingWrong.With(f.name, maxSettings, maxSettingBytes)
		}
	}
	for _, claim := range s.RequiredClaims {
		if name, value, _ := strings.Cut(claim, "="); name == "" || value == "" {
			return base.RequiredClaimWrong.With(base.Excerpt(claim))
		}
	}
	if len(s.AllAudiences()) == 0 {
		return base.AudienceNotNamed.With()
	}
	return nil
}
