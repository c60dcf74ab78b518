package base

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm/internal/visible"
	"github.com/remit-io/remit/index"
)

// BuiltInProject is the name of the project, in every organisation, that holds its admin permissions.
const BuiltInProject = "remit"

// GroupPrefix is the prefix of every group's name.
const GroupPrefix = "group:"

// Everyone is the implicit group of all principals, including unknown ones. No command can create a group with this name, since it contains
// a control character. It sorts before all other groups.
const Everyone = GroupPrefix + "\x01everyone"

// InWords returns a principal as messages name it.
func InWords(principal string) string {
	if principal == Everyone {
		return "everyone"
	}
	return principal
}

// The characters that a name may contain depend on the cluster's level. A name that is only looked up is validated at MaxLevel: at a lower
// level, it simply matches nothing.

// reservedNames are paths of the API below /permissions/.
var reservedNames = []string{"assign", "assignments", "check", "principals", "revoke", "user"}

// ValidatePermissionName validates the name of a permission.
func ValidatePermissionName(name string) *Error {
	if name == "" {
		return PermissionNameEmpty.With()
	}
	if len(name) > MaxNameBytes {
		return NameTooLong.With("permission name", Excerpt(name), len(name), MaxNameBytes)
	}
	for i := range len(name) {
		if c := name[i]; !isAlphanumeric(c) && (i == 0 || !strings.ContainsRune("._:-", rune(c))) {
			return PermissionNameWrong.With(Excerpt(name))
		}
	}
	if _, isID := ParseID(name); isID {
		return NameLikeID.With("permission name", name)
	}
	if slices.Contains(reservedNames, name) {
		return PermissionNameReserved.With(name)
	}
	return nil
}

func isAlphanumeric(c byte) bool {
	return '0' <= c && c <= '9' || 'A' <= c && c <= 'Z' || 'a' <= c && c <= 'z'
}

// ValidateRoleName validates the name of a role.
func ValidateRoleName(name string, level uint32) *Error {
	if err := ValidateText("role name", name, level); err != nil {
		return err
	}
	if _, isID := ParseID(name); isID {
		return NameLikeID.With("role name", name)
	}
	return nil
}

// ValidatePrincipal validates the ID of a principal.
func ValidatePrincipal(principal string, level uint32) *Error {
	return ValidateText("principal", principal, level)
}

// ValidateOrganisationName validates the name of an organisation.
func ValidateOrganisationName(name string, level uint32) *Error {
	return ValidateText("organisation name", name, level)
}

// ValidateKeyName validates the name of an API key.
func ValidateKeyName(name string, level uint32) *Error { return ValidateText("key name", name, level) }

// ValidateProjectName validates the name of a new project.
func ValidateProjectName(name string) *Error {
	if name == BuiltInProject {
		return ProjectNameReserved.With(name)
	}
	valid := name != "" && len(name) <= MaxProjectNameBytes && name[0] != '-'
	for i := range len(name) {
		c := name[i]
		valid = valid && ('a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '-')
	}
	if !valid {
		return ProjectNameWrong.With(Excerpt(name), MaxProjectNameBytes)
	}
	return nil
}

// ValidateDisplayNameAt validates the display name of a resource by the rules of a level.
func ValidateDisplayNameAt(name string, level uint32) *Error {
	const field = "display name"
	switch {
	case level < LevelOfLongNames || name == "":
		return ValidateText(field, name, LevelOfLinks)
	case len(name) > MaxDisplayNameBytes:
		return NameTooLong.With(field, Excerpt(name), len(name), MaxDisplayNameBytes)
	case !utf8.ValidString(name):
		return NameNotUTF8.With(field, Excerpt(name))
	}
	for _, r := range name {
		if visible.DisruptsLine(r) {
			return NameInvisible.With(field, name, fmt.Sprintf("%U", r))
		}
	}
	return nil
}

// ValidatePattern validates a resource URI that may have wildcards, and returns its canonical form.
func ValidatePattern(uri string) (string, *Error) {
	pattern, err := index.ParsePattern(uri)
	if err != nil {
		return "", InvalidURI(err)
	}
	return pattern, nil
}

// ValidateOrigin validates the reason for a change and the person on whose behalf it is made. Both may be empty.
func ValidateOrigin(reason, onBehalfOf string, level uint32) *Error {
	if reason != "" {
		if err := ValidateText(reasonField, reason, level); err != nil {
			return err
		}
	}
	if onBehalfOf != "" {
		return ValidateText("on_behalf_of", onBehalfOf, level)
	}
	return nil
}

// ValidateOperation validates the name with which a caller groups related changes.
func ValidateOperation(operation string, level uint32) *Error {
	return ValidateText("operation", operation, level)
}

// ValidateDescription validates a description. Line breaks and tabs are allowed, other control characters are not.
func ValidateDescription(description string) *Error {
	if len(description) > MaxDescriptionBytes {
		return DescriptionTooLong.With(len(description), MaxDescriptionBytes)
	}
	if !utf8.ValidString(description) {
		return DescriptionNotUTF8.With()
	}
	for _, r := range description {
		if isInvalidInDescription(r) {
			return DescriptionControl.With(fmt.Sprintf("%U", r))
		}
	}
	return nil
}

func isInvalidInDescription(r rune) bool { return index.IsControl(r) && r != '\n' && r != '\t' }

func isInvalidInReason(r rune) bool { return isInvalidInDescription(r) || visible.ChangesDirection(r) }

// reasonField is the only field of ValidateText that may have several lines.
const reasonField = "reason"

// ValidateText validates a name or another short string by the rules of a level. Errors refer to it as field.
func ValidateText(field, s string, level uint32) *Error {
	if s == "" {
		return NameEmpty.With(field)
	}
	if len(s) > MaxNameBytes {
		return NameTooLong.With(field, Excerpt(s), len(s), MaxNameBytes)
	}
	if IsPlainASCII(s) {
		return nil
	}
	if !utf8.ValidString(s) {
		return NameNotUTF8.With(field, s)
	}
	wrong := strings.IndexFunc(s, IsInvisible)
	if wrong >= 0 && level >= LevelOfJoiners {
		wrong = disallowed(field, s)
	}
	if wrong >= 0 {
		r, _ := utf8.DecodeRuneInString(s[wrong:])
		return NameInvisible.With(field, s, fmt.Sprintf("%U", r))
	}
	return nil
}

// disallowed returns the index of the first character that a field may not contain from LevelOfJoiners on, or -1.
func disallowed(field, s string) int {
	if field == reasonField {
		return strings.IndexFunc(s, isInvalidInReason)
	}
	return visible.IndexHidden(s)
}

// IsPlainASCII reports whether a string has only printable ASCII characters.
func IsPlainASCII(s string) bool {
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

// IsInvisible reports whether a character could make two different names look the same: a control, bidirectional or zero-width character.
func IsInvisible(r rune) bool { return visible.IsInvisible(r) }

// WithoutHidden removes the invisible characters that no script or emoji in the string needs.
func WithoutHidden(s string) string { return visible.WithoutHidden(s) }
