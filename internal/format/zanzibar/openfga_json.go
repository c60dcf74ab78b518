package zanzibar

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A jsonNode is a value in a model as the API of OpenFGA has it. Its node is nil if the value is missing or null. Like OpenFGA, the reader
// ignores the keys that it does not know, and accepts two spellings of some.
type jsonNode struct {
	file string
	node *yaml.Node
}

func (n jsonNode) exists() bool { return n.node != nil }

func (n jsonNode) at() place { return at(n.file, n.node) }

// field fails if the value has another type. It would otherwise be read as empty, which can give more access.
func (n jsonNode) field(tag string, spellings ...string) jsonNode {
	found := jsonNode{file: n.file}
	for _, key := range spellings {
		value := child(n.node, key)
		if value == nil {
			continue
		}
		if found.exists() {
			found.at().failf("invalid model: %s is there in two spellings: remove one", key)
		}
		found.node = value
	}
	return found.require(tag, spellings[0])
}

const objectTag, listTag = "!!map", "!!seq"

var jsonTypeNames = map[string]string{objectTag: "an object", listTag: "a list", stringTag: "a string"}

func (n jsonNode) require(tag, name string) jsonNode {
	if n.exists() && n.node.Tag != tag {
		n.at().failf("invalid model: %s must be %s", excerpt(name), jsonTypeNames[tag])
	}
	return n
}

func (n jsonNode) object(spellings ...string) jsonNode { return n.field(objectTag, spellings...) }

func (n jsonNode) text(key string) string { return textOf(n.field(stringTag, key).node) }

// objects returns the items of a list.
func (n jsonNode) objects(key string) (all []jsonNode) {
	for _, item := range items(n.field(listTag, key).node) {
		all = append(all, jsonNode{n.file, item}.require(objectTag, "each item of "+key))
	}
	return all
}

// A jsonMember is a name with an object.
type jsonMember struct {
	jsonNode
	name string
}

// members returns those of an object, in the order of the file.
func (n jsonNode) members(key string) (all []jsonMember) {
	for name, value := range entries(n.object(key).node) {
		all = append(all, jsonMember{jsonNode{n.file, value}.require(objectTag, name.Value), name.Value})
	}
	return all
}

// readOpenFGAJSON reads a model, or a response that has one. Reading it as YAML bounds its depth, and gives the lines.
func readOpenFGAJSON(f File) *model {
	root := jsonNode{f.Path, parseMapping(f)}
	if inner := root.object("authorization_model"); inner.exists() {
		root = inner
	}
	m := newModel(root.at())
	definitions := root.objects("type_definitions")
	if len(definitions) == 0 {
		m.at.failf("expected one model, with a list of type_definitions: fga model get --format json writes one")
	}
	for _, definition := range definitions {
		m.addJSONType(definition)
	}
	for _, condition := range root.members("conditions") {
		types := map[string]string{}
		for _, parameter := range condition.members("parameters") {
			types[parameter.name] = parameterType(parameter.jsonNode)
		}
		m.addCondition(condition.at(), condition.name, types, condition.text("expression"))
	}
	return m
}

func (m *model) addJSONType(definition jsonNode) {
	typ := m.add(definition.at(), definition.text("type"))
	directTypes := map[string][]jsonNode{}
	for _, metadata := range definition.object("metadata").members("relations") {
		directTypes[metadata.name] = metadata.objects("directly_related_user_types")
	}
	for _, rewrite := range definition.members("relations") {
		r := typ.add(&relation{at: rewrite.at(), name: rewrite.name})
		r.addRewrite(rewrite.jsonNode)
		for _, direct := range directTypes[r.name] {
			s := subjectType{direct.text("type"), direct.text("relation"), direct.object("wildcard").exists(), direct.text("condition")}
			if s.everybody && s.relation != "" {
				direct.at().failf("invalid model: a user type of %s has both a relation and a wildcard", r)
			}
			r.checkParts()
			r.direct = append(r.direct, s)
		}
	}
}

var (
	computedKeys = []string{"computedUserset", "computed_userset"}
	arrowKeys    = []string{"tupleToUserset", "tuple_to_userset"}
	rewriteKeys  = slices.Concat([]string{"this", "union", "intersection", "difference"}, computedKeys, arrowKeys)
)

// addRewrite adds what gives a relation.
func (r *relation) addRewrite(rewrite jsonNode) {
	r.checkParts()
	var kind string
	for _, key := range rewriteKeys {
		if !rewrite.object(key).exists() {
			continue
		}
		if kind != "" {
			rewrite.at().failf("invalid model: a part of the definition of %s has both %s and %s: list them in a union", r, kind, key)
		}
		kind = key
	}
	body := rewrite.object(kind)
	var parts []jsonNode
	switch {
	case kind == "this":
	case slices.Contains(computedKeys, kind):
		r.same = append(r.same, body.text("relation"))
	case slices.Contains(arrowKeys, kind):
		r.through = append(r.through, arrow{body.object(computedKeys...).text("relation"), body.object("tupleset").text("relation")})
	case kind == "union":
		parts = body.objects("child")
	case kind == "intersection":
		r.cannot(usesIntersection)
		parts = body.objects("child")
	case kind == "difference":
		r.cannot(usesExclusion)
		parts = []jsonNode{body.object("base"), body.object("subtract")}
	default:
		r.cannot("its definition is empty or not supported")
	}
	for _, part := range parts {
		r.addRewrite(part)
	}
}

// parameterTypeNames are in the order of their numbers in OpenFGA's API.
var parameterTypeNames = []string{
	"unspecified", "any", "bool", "string", "int", "uint", "double", "duration", "timestamp", "map", "list", "ipaddress",
}

// parameterType returns a type as the modelling language writes it.
func parameterType(parameter jsonNode) string {
	given := textOf(child(parameter.node, "type_name"))
	name := parameterTypeNames[0]
	for number, known := range parameterTypeNames {
		if given == "TYPE_NAME_"+strings.ToUpper(known) || given == strconv.Itoa(number) {
			name = known
		}
	}
	if inner := parameter.objects("generic_types"); len(inner) > 0 {
		name += "<" + parameterType(inner[0]) + ">"
	}
	return name
}
