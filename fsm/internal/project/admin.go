package project

import (
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// KeyPrincipalPrefix is reserved for the principals of API keys.
const KeyPrincipalPrefix = "key:"

// KeyPrincipal returns the principal that a key acts as.
func KeyPrincipal(id ID) string {
	var space [len(KeyPrincipalPrefix) + base.IDBytes]byte
	return string(base.AppendID(id, append(space[:0], KeyPrincipalPrefix...)))
}

// IsKeyPrincipal reports whether a principal has the prefix of API keys.
func IsKeyPrincipal(principal string) bool { return strings.HasPrefix(principal, KeyPrincipalPrefix) }

// KeyOfPrincipal is the inverse of KeyPrincipal.
func KeyOfPrincipal(principal string) (ID, bool) {
	text, ok := strings.CutPrefix(principal, KeyPrincipalPrefix)
	if !ok {
		return ID{}, false
	}
	return base.ParseID(text)
}

// ManagementURI returns the URI of an organisation, or of something in it that the segments name. A
// segment may be any text.
func ManagementURI(organisation ID, segments ...string) string {
	var space [128]byte
	return string(appendManagementURI(space[:0], organisation, segments...))
}

func appendManagementURI(uri []byte, organisation ID, segments ...string) []byte {
	uri = base.AppendID(organisation, append(uri, "/organisation/"...))
	for _, s := range segments {
		uri = append(append(uri, '/'), EscapeSegment(s)...)
	}
	return uri
}

// EscapeSegment encodes any string as one segment of a management URI. Different strings give different segments.
func EscapeSegment(s string) string {
	if s == "." || s == ".." {
		return strings.ReplaceAll(s, ".", "%2E")
	}
	return segmentEscapes.Replace(s)
}

var segmentEscapes = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A")

// maxDenialBytes limits the resource that a denial quotes. A caller may have sent megabytes, gRPC
// clients accept 8 KiB of headers, and a byte may take three there.
const maxDenialBytes = 2400

// Denied returns the error for a caller who lacks an admin permission on a resource.
func Denied(permission, resource string) *Error {
	if len(resource) > maxDenialBytes {
		resource = strings.ToValidUTF8(resource[:maxDenialBytes], "") + "…"
	}
	return base.PermissionMissing.With(permission, resource)
}

// Holds reports whether a principal holds an admin permission on a management URI: directly, through a role, or from a resource above. It
// does not allocate.
func (o *Organisation) Holds(principal, permission, uri string) bool {
	want, ok := Management.Named[permission]
	return ok && HeldBy(o, principal, uri)&want != 0
}

// HeldBy returns the admin permissions that a principal holds on a management URI.
func HeldBy(o *Organisation, principal, uri string) PermissionSet {
	p, ok := o.Project(base.BuiltInProject)
	if !ok {
		return 0
	}
	return Management.SetOf(p.grants.Covering(principal, uri))
}

// IsOwner reports whether the key owns the organisation that it belongs to.
func (o *Organisation) IsOwner(key *Key) bool {
	return key.Project == base.BuiltInProject && HeldBy(o, KeyPrincipal(key.ID), ManagementURI(o.ID))&Ownership != 0
}

// ResourceURI returns the management URI on which the admin permissions for a resource of the project are granted.
func (p View) ResourceURI(organisation ID, pattern string) string {
	var space [256]byte
	return string(append(appendManagementURI(space[:0], organisation, "project", p.Name, "resource"), strings.TrimSuffix(pattern, "/")...))
}

// RoleURI is ResourceURI for a role.
func (p View) RoleURI(organisation ID, role *Role) string {
	if scope := p.ScopeOf(role.Name); scope != "" {
		return p.ResourceURI(organisation, scope)
	}
	return ManagementURI(organisation, "role", role.ID.String())
}

// GroupURI is ResourceURI for a group. For an unscoped group, kind is "group" for writes and "principal" for reads.
func (p View) GroupURI(organisation ID, kind, name string) string {
	if scope := p.ScopeOfPrincipal(name); scope != "" {
		return p.ResourceURI(organisation, scope)
	}
	return ManagementURI(organisation, kind, name)
}

// ReachOf returns the resource on and below which the members of a group can get access through it.
func (p View) ReachOf(group string) string {
	if scope := p.ScopeOfPrincipal(group); scope != "" {
		return scope
	}
	return "/"
}
