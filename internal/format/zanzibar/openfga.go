package zanzibar

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	openfgav1 "github.com/openfga/api/proto/openfga/v1"
	"github.com/openfga/language/pkg/go/transformer"

	"github.com/remit-io/remit/server/lazyregexp"
)

// Limits on one file in OpenFGA's language. Its parser has none, and takes cubic time on some texts, such as a long run of empty lines.
const (
	maxModelBytes = 1 << 20 // an OpenFGA server takes 256 KiB by default
	maxDepth      = 50      // of parentheses
)

// maxParseTime is many times what the largest valid file takes. It is a variable for tests.
var maxParseTime = 20 * time.Second

// A parsedFile is a model or a module, as OpenFGA's parser returns it.
type parsedFile struct {
	model      *openfgav1.AuthorizationModel
	extensions map[string]*openfgav1.TypeDefinition // those of the model's types that a module extends
	err        error
}

func (f parsedFile) isModule() bool { return f.model.GetSchemaVersion() == "" }

// readOpenFGA reads a model in the language of OpenFGA.
func readOpenFGA(at place, text string) *model {
	parsed, places := parseDSL(at, text)
	if parsed.isModule() {
		places.header.failf("this is a module, not a complete model: specify the fga.mod file that lists it")
	}
	if version := parsed.model.GetSchemaVersion(); version == "1.0" || !strings.HasPrefix(version, "1.") {
		places.header.failf("unsupported model schema version %s: expected 1.1 or later", excerpt(version))
	}
	m := newModel(at)
	m.addFile(parsed, places)
	return m
}

// parseDSL parses a model or a module.
func parseDSL(at place, text string) (parsedFile, declarations) {
	if len(text) > maxModelBytes {
		at.failf("the model is larger than %d MiB: split it into modules", maxModelBytes>>20)
	}
	text = strings.ReplaceAll(text, "\r\n", newline) // the parser is much slower on empty lines of Windows
	places := findDeclarations(at, text)
	done := make(chan parsedFile, 1)
	go func() { // which cannot be cancelled, and ends with the command
		var parsed parsedFile
		defer func() {
			if cause := recover(); cause != nil { // it also walks the incomplete tree of an invalid text
				parsed.err = fmt.Errorf("OpenFGA's parser failed (%v): check it with fga model validate", cause)
			}
			done <- parsed
		}()
		parsed.model, parsed.extensions, parsed.err = transformer.TransformModularDSLToProto(text)
	}()
	var parsed parsedFile
	select {
	case parsed = <-done:
	case <-time.After(maxParseTime):
		at.failf("the model takes more than %s to parse: shorten its longest conditions, and runs of empty lines or comments", maxParseTime)
	}
	if parsed.err != nil {
		failSyntax(at, text, parsed.err)
	}
	return parsed, places
}

// syntaxError matches the first error of OpenFGA's parser, which exports its line only in the message, counted from 0.
var syntaxError = lazyregexp.New(`syntax error at line=(\d+), column=\d+: (.*)`)

// failSyntax quotes the line, because the parser's message often names only a space, or a character that cannot be seen.
func failSyntax(at place, text string, err error) {
	found := syntaxError.FindStringSubmatch(err.Error())
	if found == nil {
		at.failf("invalid model: %s", excerpt(err.Error()))
	}
	lines := strings.Split(text, newline)
	index, _ := strconv.Atoi(found[1])
	index = min(index, len(lines)-1)
	at.line += index
	at.failf("invalid model: %s; the line is %q", excerpt(found[2]), excerpt(strings.Trim(lines[index], blanks)))
}

// declarations are the places of what a file declares. The model of OpenFGA's parser has none, and keeps relations in a map.
type declarations struct {
	header     place
	types      []typeDeclaration // in the order of the model's type definitions
	conditions map[string]place
}

type typeDeclaration struct {
	at        place
	relations map[string]place
}

var declaration = lazyregexp.New(`^\s*(module|schema|type|extend\s+type|define|condition)\s+([^\s:(]+)`)

// findDeclarations finds the lines that begin with a keyword. It fails if one is nested too deeply to be parsed.
func findDeclarations(at place, text string) declarations {
	all := declarations{header: at, conditions: map[string]place{}}
	for line := range strings.Lines(text) {
		code, _, _ := strings.Cut(" "+line, " #")
		if depthOf(code) > maxDepth {
			at.failf("parentheses are nested too deeply")
		}
		if found := declaration.FindStringSubmatch(code); found != nil {
			all.add(at, found[1], found[2])
		}
		at.line++
	}
	return all
}

func (d *declarations) add(at place, keyword, name string) {
	switch keyword {
	case "module", "schema":
		d.header = at
	case "condition":
		d.conditions[name] = at
	case "define":
		if len(d.types) > 0 {
			d.types[len(d.types)-1].relations[name] = at
		}
	default:
		d.types = append(d.types, typeDeclaration{at, map[string]place{}})
	}
}

// typeAt returns the places of a type definition, or the header's if they were not found.
func (d *declarations) typeAt(index int) typeDeclaration {
	if index < len(d.types) {
		return d.types[index]
	}
	return typeDeclaration{at: d.header}
}

func depthOf(code string) (deepest int) {
	depth := 0
	for _, r := range code {
		switch r {
		case '(':
			depth++
			deepest = max(deepest, depth)
		case ')':
			depth = max(0, depth-1)
		}
	}
	return deepest
}

// addFile adds the types and conditions of a model or a module.
func (m *model) addFile(f parsedFile, places declarations) {
	for i, definition := range f.model.GetTypeDefinitions() {
		declared, name := places.typeAt(i), definition.GetType()
		if f.extensions[name] == definition {
			e := extension{declared.at, newType(name)}
			e.addRelations(definition, declared)
			m.extensions = append(m.extensions, e)
			continue
		}
		m.add(declared.at, name).addRelations(definition, declared)
	}
	for _, name := range slices.Sorted(maps.Keys(f.model.GetConditions())) {
		if m.conditions[name] != nil {
			cmp.Or(places.conditions[name], places.header).failf("the condition %s is defined twice", excerpt(name))
		}
		m.addCondition(name, f.model.GetConditions()[name])
	}
}

// addRelations adds the relations of a type, in the order of their lines.
func (typ *objectType) addRelations(definition *openfgav1.TypeDefinition, declared typeDeclaration) {
	names := slices.SortedFunc(maps.Keys(definition.GetRelations()), func(a, b string) int {
		return cmp.Or(cmp.Compare(declared.relations[a].line, declared.relations[b].line), cmp.Compare(a, b))
	})
	for _, name := range names {
		r := typ.add(&relation{at: cmp.Or(declared.relations[name], declared.at), name: name})
		r.addRewrite(definition.GetRelations()[name])
		for _, s := range definition.GetMetadata().GetRelations()[name].GetDirectlyRelatedUserTypes() {
			r.checkParts()
			r.direct = append(r.direct, subjectType{s.GetType(), s.GetRelation(), s.GetWildcard() != nil, s.GetCondition()})
		}
	}
}

// addRewrite adds what gives a relation. Only a union fits.
func (r *relation) addRewrite(rewrite *openfgav1.Userset) {
	r.checkParts()
	var parts []*openfgav1.Userset
	switch rewrite := rewrite.GetUserset().(type) {
	case *openfgav1.Userset_This:
	case *openfgav1.Userset_ComputedUserset:
		r.same = append(r.same, rewrite.ComputedUserset.GetRelation())
	case *openfgav1.Userset_TupleToUserset:
		from := rewrite.TupleToUserset
		r.through = append(r.through, arrow{from.GetComputedUserset().GetRelation(), from.GetTupleset().GetRelation()})
	case *openfgav1.Userset_Union:
		parts = rewrite.Union.GetChild()
	case *openfgav1.Userset_Intersection:
		r.cannot("it uses an intersection (and)")
		parts = rewrite.Intersection.GetChild()
	case *openfgav1.Userset_Difference:
		r.cannot("it uses an exclusion (but not)")
		parts = []*openfgav1.Userset{rewrite.Difference.GetBase(), rewrite.Difference.GetSubtract()}
	default: // OpenFGA's reader of JSON discards what it does not know
		r.cannot("its definition is empty or not supported")
	}
	for _, part := range parts {
		r.addRewrite(part)
	}
}

func (m *model) addCondition(name string, condition *openfgav1.Condition) {
	types := map[string]string{}
	for parameter, typ := range condition.GetParameters() {
		types[parameter] = parameterType(typ)
	}
	text := condition.GetExpression()
	m.conditions[name] = parseExpression(types, text)
	if len(text) <= maxExpression {
		m.noteCondition(name, celTokens(text))
	}
}

// parameterType returns a type as the modelling language writes it.
func parameterType(typ *openfgav1.ConditionParamTypeRef) string {
	name := strings.ToLower(strings.TrimPrefix(typ.GetTypeName().String(), "TYPE_NAME_"))
	if inner := typ.GetGenericTypes(); len(inner) > 0 {
		name += "<" + parameterType(inner[0]) + ">"
	}
	return name
}
