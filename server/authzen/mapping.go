package authzen

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
)

// userType is the type of subjects whose id is the principal. Those of other types have the type before it, as in
// group:staff.
const (
	userType    = "user"
	groupPrefix = "group:"
	// everyoneType is the type of somebody without an account, if there is no id. With one, it is a type like others.
	everyoneType = "everyone"
)

var (
	typeWithColon  = reason.New(codes.InvalidArgument, "INVALID_MEMBER", "invalid %s.type %q: it must not contain a colon", "", "value")
	userNamedGroup = reason.New(codes.InvalidArgument, "INVALID_MEMBER",
		"invalid %s.id %q: such names are reserved for groups, so use the type group", "", "value")
)

// subjectOf returns the subject that a principal is. An id that a request cannot name is a user's, with all that it has.
func subjectOf(principal string) subject {
	if kind, id, typed := strings.Cut(principal, ":"); typed && kind != "" && kind != userType && id != "" {
		return subject{kind, id}
	}
	return subject{userType, principal}
}

// kind reads the type of a subject, and returns what its principals begin with.
func (r *reader) kind(subject object, path string) (kind, prefix string) {
	kind = r.text(subject["type"], path+".type")
	if strings.Contains(kind, ":") {
		r.err = cmp.Or(r.err, typeWithColon.With(path, kind))
	}
	r.isObject(subject["properties"], path+".properties")
	if kind == userType {
		return kind, ""
	}
	return kind, kind + ":"
}

// An asker is whom a request is about: a principal, or everyone.
type asker struct {
	principal string
	everyone  bool
	groups    []string // which the caller says it is in
}

func (r *reader) subject(value json.RawMessage) (who asker) {
	subject := r.object(value, "subject")
	kind, prefix := r.kind(subject, "subject")
	if id := subject["id"]; kind == everyoneType && (!isSet(id) || string(id) == `""`) {
		return asker{everyone: true}
	}
	who.principal = r.principal(subject, prefix, "subject")
	if !isSet(subject["properties"]) {
		return who
	}
	named := r.object(subject["properties"], "subject.properties")["groups"]
	for i, group := range r.elements(named, "subject.properties.groups") {
		if i > maxGroups { // one more than that, so that remit says what is wrong
			break
		}
		who.groups = append(who.groups, groupPrefix+r.text(group, fmt.Sprintf("subject.properties.groups[%d]", i)))
	}
	return who
}

// principal reads the id of a subject, and returns the principal that it is.
func (r *reader) principal(subject object, prefix, path string) string {
	id := r.text(subject["id"], path+".id")
	if prefix == "" && strings.HasPrefix(id, groupPrefix) {
		r.err = cmp.Or(r.err, userNamedGroup.With(path, id))
	}
	return prefix + id
}

// maxGroups is how many groups a question can name.
const maxGroups = 1000

// permission reads the permission that a request is about: the name of the action.
func (r *reader) permission(value json.RawMessage) string {
	action := r.object(value, "action")
	r.isObject(action["properties"], "action.properties")
	return r.text(action["name"], "action.name")
}

// A Template says which URI the resources of a type have, if it is not /TYPE/ID: a path such as
// /todo/by-owner/{ownerID}/{id}. It begins with the type and a text, and ends with the id. In between, a segment in braces
// stands for a property of the resource. Resources without such a property have the usual URI. The text keeps them apart
// from the folders of the others.
type Template []string

// Templates are those of all types that have one, by type.
type Templates map[string]Template

// ParseTemplates reads templates.
func ParseTemplates(texts []string) (Templates, error) {
	templates := Templates{}
	for _, text := range texts {
		t := Template(strings.Split(strings.TrimPrefix(text, "/"), "/"))
		if !t.isValid() || text[0] != '/' {
			return nil, fmt.Errorf("invalid template %q: expected a path of a type, literal segments, properties in braces and {id}, "+
				"such as /todo/by-owner/{ownerID}/{id}", text)
		}
		if _, twice := templates[t[0]]; twice {
			return nil, fmt.Errorf("duplicate template %q for the type %s", text, t[0])
		}
		templates[t[0]] = t
	}
	return templates, nil
}

func (t Template) isValid() bool {
	if len(t) < 4 || t[len(t)-1] != "{id}" {
		return false
	}
	for i, segment := range t {
		name, isVariable := variable(segment)
		if isVariable != (i >= 2) || strings.ContainsAny(name, "{}*%") || name == "" || name == "." || name == ".." {
			return false
		}
	}
	return true
}

// variable returns the name in a segment, and whether it is in braces.
func variable(segment string) (name string, ok bool) {
	name, ok = strings.CutPrefix(segment, "{")
	if !ok {
		return segment, false
	}
	return strings.CutSuffix(name, "}")
}

// These write and read texts that become one segment of a URI.
var (
	segmentOf = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A").Replace
	textOf    = strings.NewReplacer("%25", "%", "%2F", "/", "%2A", "*").Replace
)

// uri reads the URI of a resource.
func (r *reader) uri(resource object, path string, templates Templates) string {
	kind, id := r.text(resource["type"], path+".type"), r.text(resource["id"], path+".id")
	template := templates[kind]
	if r.isObject(resource["properties"], path+".properties") && template != nil {
		if folder := r.folder(r.object(resource["properties"], path+".properties"), path, template); folder != "" {
			return folder + "/" + segmentOf(id)
		}
	}
	if template != nil && id == template[1] { // this URI is that of the folder of all others
		r.err = cmp.Or(r.err, memberMissing.With(path+".properties."+strings.Trim(template[2], "{}")))
	}
	return uriOfType(kind) + "/" + segmentOf(id)
}

func uriOfType(kind string) string { return "/" + segmentOf(kind) }

// folder reads the URI above a resource that has a template. It is empty if a property is missing.
func (r *reader) folder(properties object, path string, t Template) string {
	uri := "/" + t[0] + "/" + t[1]
	for _, segment := range t[2 : len(t)-1] {
		name, _ := variable(segment)
		value := properties[name]
		switch {
		case !isSet(value):
			return ""
		case strings.IndexByte("-0123456789", value[0]) >= 0: // many owners are numbers
			uri += "/" + string(value)
		default:
			uri += "/" + segmentOf(r.text(value, path+".properties."+name))
		}
	}
	return uri
}

// A foundResource is a resource as a search answers it.
type foundResource struct {
	Type       string            `json:"type"`
	ID         string            `json:"id"`
	Properties map[string]string `json:"properties,omitempty"`
}

// resourceAt returns the resource with a URI. There is none if a request could not name it, or if there is more on the
// URI and below than one resource.
func (t Templates) resourceAt(uri string) (found foundResource, ok bool) {
	segments := strings.Split(uri, "/")[1:]
	texts := make([]string, len(segments))
	for i, segment := range segments {
		texts[i] = textOf(segment)
		if segmentOf(texts[i]) != segment || segment == "" {
			return found, false
		}
	}
	template, last := t[texts[0]], len(texts)-1
	found = foundResource{Type: texts[0], ID: texts[last]}
	if len(texts) == 2 {
		return found, template == nil || texts[1] != template[1]
	}
	if len(texts) != len(template) || texts[1] != template[1] {
		return found, false
	}
	found.Properties = map[string]string{}
	for i, segment := range template[2:last] {
		name, _ := variable(segment)
		found.Properties[name] = texts[2+i]
	}
	return found, true
}
