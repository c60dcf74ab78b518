package index

import "strings"

// ScopedName returns the full name of a role or group that has a scope, such as reviewer@/ws/1. The name must not contain '/'.
func ScopedName(name, scope string) string { return name + "@" + scope }

// SplitScopedName is the inverse of ScopedName. If a text does not have that form, with a canonical URI below the root, it is returned as
// the name, and the scope is empty. Only the form counts here: in a project that does not use scopes, every name is unscoped.
func SplitScopedName(full string) (name, scope string) {
	slash := strings.IndexByte(full, '/')
	if slash < 2 || full[slash-1] != '@' {
		return full, ""
	}
	if uri, err := ParseURI(full[slash:]); err != nil || uri != full[slash:] || uri == "/" {
		return full, ""
	}
	return full[:slash-1], full[slash:]
}
