package project

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// claimPrefix is invalid in the name of any other cursor. So a cluster that would not delete a claim rejects it.
const claimPrefix = "claim\t"

// freeClaims is how many cursors a project can have before quotas apply to a claim: who is to be stopped may have used them up. It is
// part of LevelOfClaims, so it never changes.
const freeClaims = 10_000

// ClaimName returns the name of a restriction's claim. A closed resource has no principal, and a stop in the whole project has no URI.
func ClaimName(principal, uri, permission string) string {
	sum := sha256.Sum256([]byte(principal + "\n" + uri + "\n" + permission))
	return claimPrefix + hex.EncodeToString(sum[:16])
}

// IsClaim reports whether a cursor is a claim.
func IsClaim(name string) bool { return strings.HasPrefix(name, claimPrefix) }

// ReleaseClaim deletes the claim on a restriction, if there is one, and its other placer.
func (d *Draft) ReleaseClaim(principal, uri, permission string) {
	if d.cursors.Len() > 0 {
		name := ClaimName(principal, uri, permission)
		d.putCursor(name, "")
		d.putCursor(name+OtherPlacerSuffix, "")
	}
}

func (d *Draft) putCursor(name, value string) {
	if d.Cursor(name) != value {
		_ = d.SetCursor(CursorRecord{name, value}, base.LevelOfClaims, func(Usage) *Error { return nil }) // only that function can fail it
	}
}

// KeepClaims gives the stops that a restore has kept the claims that they had before it.
func (d *Draft) KeepClaims(before *Project) {
	keep := func(principal, uri, permission string) {
		name := ClaimName(principal, uri, permission)
		d.putCursor(name, before.Cursor(name))
		d.putCursor(name+OtherPlacerSuffix, before.Cursor(name+OtherPlacerSuffix))
	}
	for principal := range before.Stopped("") {
		keep(principal, "", "")
	}
	for s := range ViewOf(d.Project).SameStops(before) {
		if s.All {
			keep(s.Principal, s.URI, "")
		}
		for _, permission := range d.permissions.Existing(s.Permissions.Numbers()) {
			keep(s.Principal, s.URI, permission.Name)
		}
	}
}
