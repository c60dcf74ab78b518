package signin

import (
	"slices"
	"strings"
)

// publicIssuers are the well-known issuers at which anybody can create an account and get a token.
var publicIssuers = []string{
	"https://" + google,
	"https://appleid.apple.com",
	"https://gitlab.com",
	"https://login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0", // personal Microsoft accounts
	"https://token.actions.githubusercontent.com",
}

// AdmitsAnybody reports whether a provider accepts every account of a public issuer. With SCIM, only provisioned users can sign in.
func AdmitsAnybody(issuer string, requiredClaims []string, hasSCIM bool) bool {
	isPublic := slices.Contains(publicIssuers, strings.TrimSuffix(issuer, "/"))
	return isPublic && len(requiredClaims) == 0 && !hasSCIM
}
