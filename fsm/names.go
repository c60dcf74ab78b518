package fsm

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm/internal/visible"
	"github.com/remit-io/remit/index"
)

// What a name may hold depends on the level of the cluster. Validate a name that is only looked for at MaxLevel: nothing
// has it yet if the cluster is below.

// levelOfJoiners is the level from which on names may have the invisible characters that their script or an emoji
// needs, and reasons may have several lines.
const levelOfJoiners = 9

// reservedNames are paths of the API below /permissions/.
var reservedNames = []string{"assign", "assignments", "check", "principals", "revoke", "user"}

// ValidatePermissionName fails if a text cannot be the name of a permission.
func ValidatePermissionName(name string) *Error {
	if name == "" {
		return permissionNameEmpty.with()
	}
	if len(name) > MaxNameBytes {
		return nameTooLong.with("permission name", excerpt(name), len(name), MaxNameBytes)
	}
	for i := range len(name) {
		if c := name[i]; !isAlphanumeric(c) && (i == 0 || !strings.ContainsRune("._:-", rune(c))) {
			return permissionNameWrong.with(excerpt(name))
		}
	}
	if _, isID := ParseID(name); isID {
		return nameLikeID.with("permission name", name)
	}
	if slices.Contains(reservedNames, name) {
		return permissionNameReserved.with(name)
	}
	return nil
}

func isAlphanumeric(c byte) bool {
	return '0' <= c && c <= '9' || 'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z'
}

// ValidateRoleName fails if a text cannot be the name of a role.
func ValidateRoleName(name string, level uint32) *Error {
	if err := validateText("role name", name, level); err != nil {
		return err
	}
	if _, isID := ParseID(name); isID {
		return nameLikeID.with("role name", name)
	}
	return nil
}

// ValidatePrincipal fails if a text cannot be the id of a principal.
func ValidatePrincipal(principal string, level uint32) *Error {
	return validateText("principal", principal, level)
}

// ValidateOrigin fails if texts cannot be the reason of a change and the person behind it. Both may be
// empty.
func ValidateOrigin(reason, onBehalfOf string, level uint32) *Error {
	if reason != "" {
		if err := validateText(reasonField, reason, level); err != nil {
			return err
		}
	}
	if onBehalfOf != "" {
		return validateText("on_behalf_of", onBehalfOf, level)
	}
	return nil
}

// ValidateOperation fails if a text cannot be what callers call changes that belong together.
func ValidateOperation(operation string, level uint32) *Error {
	return validateText("operation", operation, level)
}

// ValidateDescription fails if a text cannot be a description. Line breaks and tabs are allowed,
// other control characters are not.
func ValidateDescription(description string) *Error {
	if len(description) > MaxDescriptionBytes {
		return descriptionTooLong.with(len(description), MaxDescriptionBytes)
	}
	if !utf8.ValidString(description) {
		return descriptionNotUTF8.with()
	}
	for _, r := range description {
		if isInvalidInDescription(r) {
			return descriptionControl.with(fmt.Sprintf("%U", r))
		}
	}
	return nil
}

func isInvalidInDescription(r rune) bool { return index.IsControl(r) && r != '\n' && r != '\t' }

func isInvalidInReason(r rune) bool { return isInvalidInDescription(r) || visible.ChangesDirection(r) }

// reasonField is the one text that may have several lines.
const reasonField = "reason"

// validateText fails if a text cannot be in a field at a level of the cluster.
func validateText(field, s string, level uint32) *Error {
	if s == "" {
		return nameEmpty.with(field)
	}
	if len(s) > MaxNameBytes {
		return nameTooLong.with(field, excerpt(s), len(s), MaxNameBytes)
	}
	if isPlainASCII(s) {
		return nil
	}
	if !utf8.ValidString(s) {
		return nameNotUTF8.with(field, s)
	}
	wrong := strings.IndexFunc(s, IsInvisible)
	if wrong >= 0 && level >= levelOfJoiners {
		wrong = disallowed(field, s)
	}
	if wrong >= 0 {
		r, _ := utf8.DecodeRuneInString(s[wrong:])
		return nameInvisible.with(field, s, fmt.Sprintf("%U", r))
	}
	return nil
}

// disallowed returns the place of the first character that a field may not have from levelOfJoiners on, or -1.
func disallowed(field, s string) int {
	if field == reasonField {
		return strings.IndexFunc(s, isInvalidInReason)
	}
	return visible.IndexHidden(s)
}

func isPlainASCII(s string) bool {
	const eachByte = 0x0101010101010101
	for ; len(s) >= 8; s = s[8:] {
		// A byte below 0x20 borrows, and 0x7f carries into the high bit.
		if x := binary.LittleEndian.Uint64([]byte(s[:8])); (x|(x-0x20*eachByte)|(x+eachByte))&(0x80*eachByte) != 0 {
			return false
		}
	}
	for i := range len(s) {
		if s[i] < 0x20 || s[i] >= 0x7f {
			return false
		}
	}
	return true
}

// IsInvisible reports whether a character could make two different names look the same: control
// characters, changes of direction, and characters without width.
func IsInvisible(r rune) bool { return visible.IsInvisible(r) }

// WithoutHidden returns a text without the characters that only hide in it.
func WithoutHidden(s string) string { return visible.WithoutHidden(s) }

func validatePattern(uri string) (string, *Error) {
	pattern, err := index.ParsePattern(uri)
	if err != nil {
		return "", invalidURI(err)
	}
	return pattern, nil
}

// ValidateOrganisationName fails if a text cannot be the name of an organisation.
func ValidateOrganisationName(name string, level uint32) *Error {
	return validateText("organisation name", name, level)
}

// ValidateKeyName fails if a text cannot be the name of an API key.
func ValidateKeyName(name string, level uint32) *Error { return validateText("key name", name, level) }

// ValidateProjectName fails if a text cannot be the name of a new project.
func ValidateProjectName(name string) *Error {
	if name == BuiltInProject {
		return projectNameReserved.with(name)
	}
	valid := name != "" && len(name) <= MaxProjectNameBytes && name[0] != '-'
	for i := range len(name) {
		c := name[i]
		valid = valid && ('a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '-')
	}
	if !valid {
		return projectNameWrong.with(excerpt(name), MaxProjectNameBytes)
	}
	return nil
}
