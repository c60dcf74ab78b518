package zanzibar

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/openfga/language/pkg/go/transformer"
	"google.golang.org/protobuf/encoding/protojson"
)

type modelDrawer struct{ *rand.Rand }

func (d modelDrawer) oneOf(texts ...string) string { return texts[d.IntN(len(texts))] }

func (d modelDrawer) name() string {
	return d.oneOf("viewer", "editor", "parent", "can-read", "a.b/c", "model", "type")
}

func (d modelDrawer) directTypes() string {
	var all []string
	for range 1 + d.IntN(3) {
		all = append(all, d.oneOf("user", "user:*", "team#"+d.name())+d.oneOf("", "", " with until", " with office", " with $expression"))
	}
	return "[" + strings.Join(all, d.oneOf(",", ", ", ",\n      ")) + "]"
}

// definition can have direct types only at its very start.
func (d modelDrawer) definition(depth int, mayBeDirect bool) string {
	operator := d.oneOf(" or ", " or ", " and ", " but not ")
	count := 1 + d.IntN(3)
	if operator == " but not " {
		count = 2
	}
	parts := make([]string, count)
	for i := range parts {
		switch kind := d.IntN(4); {
		case kind == 0 && depth > 0:
			parts[i] = "(" + d.definition(depth-1, mayBeDirect && i == 0) + ")"
		case kind <= 2 && mayBeDirect && i == 0:
			parts[i] = d.directTypes()
		default:
			parts[i] = d.name() + d.oneOf("", " from "+d.name())
		}
	}
	return strings.Join(parts, operator)
}

func (d modelDrawer) model() string {
	lines := []string{d.oneOf("", "# a comment\n") + "model", "  schema 1.1", "type user"}
	for n := range 1 + d.IntN(3) {
		lines = append(lines, fmt.Sprint(d.oneOf("", "\n", "  # type hidden\n"), "type doc", n), "  relations")
		for range 1 + d.IntN(2) {
			lines = append(lines, "    define "+d.name()+": "+d.definition(3, true)+d.oneOf("", "  ", " # or owner"))
		}
	}
	lines = append(lines,
		"condition until(now: timestamp, end: timestamp) {"+d.oneOf(" now < end }", "\n  now <= end\n\n}"),
		"condition office("+d.oneOf("place", "place", "place", "places")+": string, places: "+d.oneOf("list<string>", "map<int>")+") {",
		d.oneOf("  place in places", `  place == "a #1"`, `  place != "home" # only`), "}\n")
	text := strings.Join(lines, "\n")
	if cut := d.IntN(4 * len(text)); cut < len(text) { // a typing error
		text = text[:cut] + text[cut+1:]
	}
	return text
}

func readModel(read func() *model) (m *model, err error) {
	defer recoverInto(&err)
	return read(), nil
}

// relationsOf leaves out which of several reasons keeps a relation from fitting.
func relationsOf(m *model) (lines []string) {
	for _, typ := range m.order {
		lines = append(lines, typ.name)
		for _, name := range slices.Sorted(maps.Keys(typ.relations)) {
			r := typ.relations[name]
			lines = append(lines, fmt.Sprint(name, r.direct, r.same, r.through, r.misfit != ""))
		}
	}
	return lines
}

// TestModelsAgreeWithOpenFGA reads random models, and the JSON into which OpenFGA's own library turns them.
func TestModelsAgreeWithOpenFGA(t *testing.T) {
	const models = 400
	valid := 0
	for seed := range uint64(models) {
		text := modelDrawer{rand.New(rand.NewPCG(seed, 0))}.model()
		got, err := readModel(func() *model { return readOpenFGA(place{"model", 1}, text) })
		official, officialErr := transformer.TransformDSLToProto(text)
		if officialErr != nil {
			if err == nil {
				t.Fatalf("OpenFGA rejects this model, but remit does not: %v\n%s", officialErr, text)
			}
			continue
		}
		valid++
		encoded, _ := protojson.MarshalOptions{UseProtoNames: seed%2 == 0, UseEnumNumbers: seed%3 == 0}.Marshal(official)
		want, jsonErr := readModel(func() *model { return readOpenFGAJSON(File{"model", string(encoded)}) })
		if err != nil || jsonErr != nil {
			t.Fatalf("got the errors %v and, for JSON, %v:\n%s", err, jsonErr, text)
		}
		if !slices.Equal(relationsOf(got), relationsOf(want)) {
			t.Fatalf("got %q, but the JSON has %q:\n%s", relationsOf(got), relationsOf(want), text)
		}
		if !reflect.DeepEqual(got.conditions, want.conditions) || !maps.Equal(got.untilConditions, want.untilConditions) {
			t.Fatalf("the conditions differ from those of the JSON:\n%s", text)
		}
	}
	if valid < models/4 || valid > models*3/4 {
		t.Errorf("%d of %d models are valid: expected many of both kinds", valid, models)
	}
}

func TestAmbiguousJSONModels(t *testing.T) {
	for relation, want := range map[string]string{
		`"relations": {"r": {"this": {}, "union": {}}}`:                                           "model:1: invalid model: a part of the definition of doc#r has both this and union",
		`"relations": {"r": {"tupleToUserset": {"computedUserset": {}, "computed_userset": {}}}}`: "model:1: invalid model: computed_userset is there in two",
		`"relations": {"r": {"union": {"child": {}}}}`:                                            "model:1: invalid model: child must be a list",
		`"relations": {"r": {"this": {}}}, "metadata": {"relations": {"r": {"directly_related_user_types": [
			{"type": "user", "condition": {}}]}}}`: "model:2: invalid model: condition must be a string",
		`"relations": {"r": {"this": {}}}, "metadata": {"relations": {"r": {"directly_related_user_types": [
			{"type": "team", "relation": "member", "wildcard": {}}]}}}`: "model:2: invalid model: a user type of doc#r has both",
	} {
		text := `{"type_definitions": [{"type": "doc", ` + relation + `}]}`
		_, err := readModel(func() *model { return readOpenFGAJSON(File{"model", text}) })
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", relation, err, want)
		}
	}
}

// OpenFGA ignores a key or a type name in another case, so neither may give access.
func TestJSONModelsAreCaseSensitive(t *testing.T) {
	m := readOpenFGAJSON(File{"model", `{"type_definitions": [{"type": "doc",
		"relations": {"a": {"computedUserset": {"relation": "owner", "Relation": "viewer"}}, "b": {"This": {}}, "c": {"this": {}}},
		"metadata": {"relations": {"c": {"directly_related_user_types": [{"type": "user", "condition": "until", "Condition": ""}]}}}}]}`})
	want := []string{"doc", "a[] [owner] [] false", "b[] [] [] true", "c[{user  false until}] [] [] false"}
	if got := relationsOf(m); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := parameterType(jsonNode{"model", parseMapping(File{"model", `{"type_name": "string"}`})}); got != "unspecified" {
		t.Errorf("got the parameter type %s", got)
	}
}
