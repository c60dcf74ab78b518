package zanzibar

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A jsonModel is a model as the API of OpenFGA has it. Like OpenFGA, the reader ignores the keys that it does not know.
type jsonModel struct {
	Types      []jsonType `json:"type_definitions"`
	Conditions map[string]struct {
		Expression string                   `json:"expression"`
		Parameters map[string]jsonParameter `json:"parameters"`
	} `json:"conditions"`
}

type jsonType struct {
	Name      string                 `json:"type"`
	Relations map[string]jsonRewrite `json:"relations"`
	Metadata  struct {
		Relations map[string]struct {
			Direct []jsonSubjectType `json:"directly_related_user_types"`
		} `json:"relations"`
	} `json:"metadata"`
}

type jsonSubjectType struct {
	Type      string    `json:"type"`
	Relation  string    `json:"relation"`
	Wildcard  *struct{} `json:"wildcard"`
	Condition string    `json:"condition"`
}

// A jsonRewrite must have exactly one of its fields. OpenFGA accepts two spellings of some.
type jsonRewrite struct {
	This          *struct{}     `json:"this"`
	Computed      *jsonRelation `json:"computedUserset"`
	SnakeComputed *jsonRelation `json:"computed_userset"`
	Arrow         *jsonArrow    `json:"tupleToUserset"`
	SnakeArrow    *jsonArrow    `json:"tuple_to_userset"`
	Union         *jsonChildren `json:"union"`
	Intersection  *jsonChildren `json:"intersection"`
	Difference    *struct {
		Base     jsonRewrite `json:"base"`
		Subtract jsonRewrite `json:"subtract"`
	} `json:"difference"`
}

type jsonRelation struct {
	Name string `json:"relation"`
}

type jsonArrow struct {
	Link          jsonRelation `json:"tupleset"`
	Computed      jsonRelation `json:"computedUserset"`
	SnakeComputed jsonRelation `json:"computed_userset"`
}

type jsonChildren struct {
	All []jsonRewrite `json:"child"`
}

type jsonParameter struct {
	Type  string          `json:"type_name"`
	Inner []jsonParameter `json:"generic_types"`
}

// readOpenFGAJSON reads a model, or a response that has one. Reading it as YAML first bounds its depth, and gives the lines.
func readOpenFGAJSON(f File) *model {
	root := parseMapping(f)
	inner := child(root, "authorization_model")
	root = cmp.Or(inner, root)
	m := newModel(at(f.Path, root))
	definitions := items(child(root, "type_definitions"))
	if len(definitions) == 0 {
		m.at.failf("expected one model, with a list of type_definitions: fga model get --format json writes one")
	}
	var response struct {
		Model jsonModel `json:"authorization_model"`
	}
	if inner != nil {
		decodeModel(f, &response)
	} else {
		decodeModel(f, &response.Model)
	}
	parsed := response.Model
	if len(parsed.Types) != len(definitions) { // package json ignores the case of keys
		m.at.failf("invalid model: it has type_definitions in two spellings")
	}
	for i, definition := range parsed.Types {
		m.addJSONType(f.Path, definitions[i], definition)
	}
	for _, name := range slices.Sorted(maps.Keys(parsed.Conditions)) {
		condition := parsed.Conditions[name]
		types := map[string]string{}
		for name, parameter := range condition.Parameters {
			types[name] = parameter.typeName()
		}
		m.addCondition(m.at, name, types, condition.Expression)
	}
	return m
}

func decodeModel(f File, into any) {
	err := json.Unmarshal([]byte(f.Text), into)
	lineAt := func(offset int64) place { return place{f.Path, 1 + strings.Count(f.Text[:offset], newline)} }
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		lineAt(wrong.Offset).failf("invalid model: unexpected %s in %s", wrong.Value, excerpt(wrong.Field))
	}
	if wrong, ok := errors.AsType[*json.SyntaxError](err); ok {
		lineAt(wrong.Offset).failf("invalid JSON: %v", err)
	}
	abortIf(err)
}

// addJSONType adds the relations in the order of the file.
func (m *model) addJSONType(file string, node *yaml.Node, definition jsonType) {
	typ := m.add(at(file, node), definition.Name)
	for key := range entries(child(node, "relations")) {
		r := typ.add(&relation{at: at(file, key), name: key.Value})
		r.addRewrite(definition.Relations[r.name])
		for _, s := range definition.Metadata.Relations[r.name].Direct {
			if s.Wildcard != nil && s.Relation != "" {
				r.at.failf("invalid model: a user type of %s has both a relation and a wildcard", r)
			}
			r.checkParts()
			r.direct = append(r.direct, subjectType{s.Type, s.Relation, s.Wildcard != nil, s.Condition})
		}
	}
}

// addRewrite adds what gives a relation.
func (r *relation) addRewrite(rewrite jsonRewrite) {
	r.checkParts()
	computed := cmp.Or(rewrite.Computed, rewrite.SnakeComputed)
	from := cmp.Or(rewrite.Arrow, rewrite.SnakeArrow)
	var parts []jsonRewrite
	switch {
	case rewrite.fieldCount() > 1:
		r.at.failf("invalid model: a part of the definition of %s has several kinds: list them in a union", r)
	case rewrite.This != nil:
	case computed != nil:
		r.same = append(r.same, computed.Name)
	case from != nil:
		r.through = append(r.through, arrow{cmp.Or(from.Computed.Name, from.SnakeComputed.Name), from.Link.Name})
	case rewrite.Union != nil:
		parts = rewrite.Union.All
	case rewrite.Intersection != nil:
		r.cannot(usesIntersection)
		parts = rewrite.Intersection.All
	case rewrite.Difference != nil:
		r.cannot(usesExclusion)
		parts = []jsonRewrite{rewrite.Difference.Base, rewrite.Difference.Subtract}
	default:
		r.cannot("its definition is empty or not supported")
	}
	for _, part := range parts {
		r.addRewrite(part)
	}
}

func (r jsonRewrite) fieldCount() (count int) {
	for _, isSet := range []bool{
		r.This != nil, r.Computed != nil, r.SnakeComputed != nil, r.Arrow != nil, r.SnakeArrow != nil,
		r.Union != nil, r.Intersection != nil, r.Difference != nil,
	} {
		if isSet {
			count++
		}
	}
	return count
}

// typeName returns the type as the modelling language writes it.
func (p jsonParameter) typeName() string {
	name := strings.ToLower(strings.TrimPrefix(cmp.Or(p.Type, "unspecified"), "TYPE_NAME_"))
	if len(p.Inner) > 0 {
		name += "<" + p.Inner[0].typeName() + ">"
	}
	return name
}
