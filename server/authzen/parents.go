package authzen

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"google.golang.org/grpc/codes"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// parentsProperty has a prefix because parents add access, and callers may already send a property "parents" with another meaning.
const parentsProperty = "remit_parents"

// maxParents limits the parents of one resource, and maxBatchParents those of a batch, whose evaluations each repeat the default's.
const maxParents, maxBatchParents = 1000, 20_000

var tooManyParents = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE", "%s has more than %s parents: send fewer, or store them as links", "", "limit")

var parentLimited = reason.New(codes.InvalidArgument, "INVALID_LINK",
	"%s has holders_of, up_to or until, which only a stored link can have: store it with PutLink instead", "")

// resource reads the resource that a request is about.
func (r *reader) resource(value json.RawMessage, templates Templates) (uri string, parents []*permissionsv1.Link) {
	resource := r.object(value, "resource")
	return r.uri(resource, "resource", templates), r.parents(resource, templates)
}

// parents reads the links in the properties of a resource. Each is a parent, or an object with a resource and its parent.
func (r *reader) parents(resource object, templates Templates) (links []*permissionsv1.Link) {
	const path = "resource.properties." + parentsProperty
	var properties object
	// Properties that remit does not use need not be readable: they may have duplicate members, for example.
	if text := resource["properties"]; !r.isObject(text, "resource.properties") ||
		!bytes.Contains(text, []byte(parentsProperty)) || json.Unmarshal(text, &properties) != nil {
		return nil
	}
	for i, element := range r.elements(properties[parentsProperty], path) {
		if i == maxParents {
			r.err = cmp.Or(r.err, tooManyParents.With(path, maxParents))
			break
		}
		link, at := &permissionsv1.Link{}, fmt.Sprintf("%s[%d]", path, i)
		var edge object
		isObject := json.Unmarshal(element, &edge) == nil
		if edge["holders_of"] != nil || edge["up_to"] != nil || edge["until"] != nil { // ignoring them would give more access
			r.err = cmp.Or(r.err, parentLimited.With(at))
			break
		}
		if isObject && (edge["resource"] != nil || edge["parent"] != nil) {
			link.ResourceUri = r.linkEnd(edge["resource"], at+".resource", templates)
			element, at = edge["parent"], at+".parent"
		}
		link.ParentUri = r.linkEnd(element, at, templates)
		links = append(links, link)
	}
	return links
}

// linkEnd reads a resource in the form of AuthZEN, or a path, which can also name resources that have no such form.
func (r *reader) linkEnd(value json.RawMessage, path string, templates Templates) string {
	if isSet(value) && value[0] == '"' {
		return r.text(value, path)
	}
	var resource object
	r.read(value, path, "a path, or an object with a type and an id", &resource)
	return r.uri(resource, path, templates)
}
