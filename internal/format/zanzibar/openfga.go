package zanzibar

import (
	"strings"

	"github.com/antlr4-go/antlr/v4"
	fga "github.com/openfga/language/pkg/go/gen"
)

// Only a union fits.
const (
	usesIntersection = "it uses an intersection (and)"
	usesExclusion    = "it uses an exclusion (but not)"
)

// readOpenFGA reads a model in the language of OpenFGA.
func readOpenFGA(at place, text string) *model {
	f := parseDSL(at, text)
	if f.isModule() {
		f.at(f.ModuleHeader().GetModuleName().GetStart()).failf("this is a module, not a complete model: specify the fga.mod file that lists it")
	}
	version := f.ModelHeader().GetSchemaVersion()
	if number := version.GetText(); number == "1.0" || !strings.HasPrefix(number, "1.") {
		f.at(version).failf("unsupported model schema version %s: expected 1.1 or later", excerpt(number))
	}
	m := newModel(at)
	m.addFile(f)
	return m
}

// addFile adds the types and conditions of a model or a module.
func (m *model) addFile(f parsedFile) {
	for _, definition := range f.TypeDefs().AllTypeDef() {
		typ := m.addTypeOf(f, definition)
		for _, declaration := range definition.AllRelationDeclaration() {
			name := declaration.RelationName()
			r := typ.add(&relation{at: f.at(name.GetStart()), name: name.GetText()})
			r.addSyntax(declaration.RelationDef())
		}
	}
	for _, condition := range f.Conditions().AllCondition() {
		name := condition.ConditionName()
		expression := strings.TrimRight(condition.ConditionExpression().GetText(), newline)
		m.addCondition(f.at(name.GetStart()), name.GetText(), parameterTypes(f, condition), expression)
	}
}

// addTypeOf returns a new type, or an extension of one.
func (m *model) addTypeOf(f parsedFile, definition fga.ITypeDefContext) *objectType {
	name := definition.GetTypeName()
	at := f.at(name.GetStart())
	if definition.EXTEND() == nil {
		return m.add(at, name.GetText())
	}
	if !f.isModule() {
		at.failf("invalid model: only a module can extend a type: add the relations to the type's definition")
	}
	e := extension{at, newType(name.GetText())}
	m.extensions = append(m.extensions, e)
	return e.objectType
}

// addSyntax adds what a part of its definition gives a relation.
func (r *relation) addSyntax(part antlr.Tree) {
	switch part := part.(type) {
	case fga.IRelationDefTypeRestrictionContext:
		r.checkParts()
		r.direct = append(r.direct, subjectTypeOf(part))
		return
	case fga.IRelationDefRewriteContext:
		r.checkParts()
		name := part.GetRewriteComputedusersetName().GetText()
		if link := part.GetRewriteTuplesetName(); link != nil {
			r.through = append(r.through, arrow{name, link.GetText()})
		} else {
			r.same = append(r.same, name)
		}
		return
	case fga.IRelationDefPartialsContext:
		if part.BUT_NOT() != nil {
			r.cannot(usesExclusion)
		} else if part.OR(0) == nil {
			r.cannot(usesIntersection)
		}
	}
	for _, inner := range part.GetChildren() {
		r.addSyntax(inner)
	}
}

func subjectTypeOf(restriction fga.IRelationDefTypeRestrictionContext) subjectType {
	base := restriction.RelationDefTypeRestrictionBase()
	s := subjectType{typ: base.GetRelationDefTypeRestrictionType().GetText(), everybody: base.STAR() != nil}
	if name := base.GetRelationDefTypeRestrictionRelation(); name != nil {
		s.relation = name.GetText()
	}
	if name := restriction.ConditionName(); name != nil {
		s.condition = name.GetText()
	} else if inline := restriction.DOLLAR_EXPRESSION(); inline != nil {
		s.condition = inline.GetText()
	}
	return s
}

func parameterTypes(f parsedFile, condition fga.IConditionContext) map[string]string {
	types := map[string]string{}
	for _, parameter := range condition.AllConditionParameter() {
		name := parameter.ParameterName()
		if types[name.GetText()] != "" {
			f.at(name.GetStart()).failf("invalid model: the condition has the parameter %s twice", excerpt(name.GetText()))
		}
		types[name.GetText()] = parameter.ParameterType().GetText()
	}
	return types
}

// addCondition takes the types of the parameters as the modelling language writes them.
func (m *model) addCondition(at place, name string, types map[string]string, expression string) {
	if m.conditions[name] != nil {
		at.failf("the condition %s is defined twice", excerpt(name))
	}
	m.conditions[name] = parseExpression(types, expression)
	if len(expression) <= maxExpression {
		m.noteCondition(name, celTokens(expression))
	}
}
