package zanzibar

import (
	"encoding/json"
	"strconv"

	"github.com/openfga/language/pkg/go/transformer"

	"github.com/remit-io/remit/server/lazyregexp"
)

// jsonPosition matches where protojson has found an error.
var jsonPosition = lazyregexp.New(`\(line (\d+):\d+\): (.*)`)

// readOpenFGAJSON reads a model as the API of OpenFGA has it. Reading it as YAML first bounds its depth, and gives the lines.
func readOpenFGAJSON(f File) *model {
	root, text := parseMapping(f), f.Text
	start := place{f.Path, 1}
	if inner := child(root, "authorization_model"); inner != nil {
		var response struct {
			Model json.RawMessage `json:"authorization_model"`
		}
		if err := json.Unmarshal([]byte(text), &response); err != nil {
			start.failf("invalid JSON: %v", err)
		}
		root, text, start = inner, string(response.Model), at(f.Path, inner)
	}
	places := declarations{header: at(f.Path, root)}
	for _, n := range items(child(root, "type_definitions")) {
		declared := typeDeclaration{at(f.Path, n), map[string]place{}}
		for name := range entries(child(n, "relations")) {
			declared.relations[name.Value] = at(f.Path, name)
		}
		places.types = append(places.types, declared)
	}
	if len(places.types) == 0 {
		places.header.failf("expected one model, with a list of type_definitions: fga model get --format json writes one")
	}
	parsed, err := transformer.LoadJSONStringToProto(text)
	if err != nil {
		message := err.Error()
		if found := jsonPosition.FindStringSubmatch(message); found != nil {
			line, _ := strconv.Atoi(found[1])
			start.line += line - 1
			message = found[2]
		}
		start.failf("invalid model: %s", excerpt(message))
	}
	m := newModel(places.header)
	m.addFile(parsedFile{model: parsed}, places)
	return m
}
