package zanzibar

import (
	"strings"

	"go.yaml.in/yaml/v4"
)

// readOpenFGAJSON reads a model as the API of OpenFGA has it.
func readOpenFGAJSON(file string, root *yaml.Node) *model {
	if inner := child(root, "authorization_model"); inner != nil {
		root = inner
	}
	m := newModel(at(file, root))
	if items(child(root, "type_definitions")) == nil {
		m.at.failf("expected one model, with a list of type_definitions: fga model get --format json writes one")
	}
	for _, n := range items(child(root, "type_definitions")) {
		typ := m.add(at(file, n), textOf(child(n, "type")))
		allowed := map[string]*yaml.Node{}
		for name, metadata := range entries(child(child(n, "metadata"), "relations")) {
			allowed[name.Value] = child(metadata, "directly_related_user_types")
		}
		for name, rewrite := range entries(child(n, "relations")) {
			r := typ.add(&relation{at: at(file, name), name: name.Value})
			r.readUserset(file, rewrite, 0)
			for _, s := range items(allowed[name.Value]) {
				r.direct = append(r.direct, subjectType{
					textOf(child(s, "type")), textOf(child(s, "relation")), child(s, "wildcard") != nil, textOf(child(s, "condition")),
				})
			}
		}
	}
	for name, condition := range entries(child(root, "conditions")) {
		words := openFGA.scan(place{}, textOf(child(condition, "expression")))
		var all []string
		for words.skipLines(); words.peek() != "" && len(all) < conditionWords; words.skipLines() {
			all = append(all, words.next())
		}
		m.noteCondition(name.Value, all)
		types := map[string]string{}
		for parameter, typ := range entries(child(condition, "parameters")) {
			types[parameter.Value] = parameterType(typ)
		}
		m.conditions[name.Value] = parseExpression(types, textOf(child(condition, "expression")))
	}
	return m
}

// parameterType returns a type as the modelling language writes it.
func parameterType(n *yaml.Node) string {
	name := strings.ToLower(strings.TrimPrefix(textOf(child(n, "type_name", "typeName")), "TYPE_NAME_"))
	if inner := items(child(n, "generic_types", "genericTypes")); len(inner) > 0 {
		name += "<" + parameterType(inner[0]) + ">"
	}
	return name
}

// readUserset reads what gives a relation.
func (r *relation) readUserset(file string, n *yaml.Node, depth int) {
	if depth > maxDepth {
		at(file, n).failf("the definition of %s is nested too deeply", r)
	}
	for kind, value := range entries(n) {
		if isNull(value) {
			continue
		}
		switch strings.ReplaceAll(strings.ToLower(kind.Value), "_", "") {
		case "this":
		case "computeduserset":
			r.same = append(r.same, textOf(child(value, "relation")))
		case "tupletouserset":
			r.through = append(r.through, arrow{
				textOf(child(child(value, "computedUserset", "computed_userset"), "relation")), textOf(child(child(value, "tupleset"), "relation")),
			})
		case "union":
			for _, part := range items(child(value, "child")) {
				r.readUserset(file, part, depth+1)
			}
		case "intersection":
			r.cannot("it uses an intersection (and)")
		case "difference":
			r.cannot("it uses an exclusion (but not)")
		default:
			r.cannot("%s is not supported", kind.Value)
		}
	}
}
