package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// This file compares resource types. They are one record, in which a file replaces its own types, and keeps the others.

// A typeState is the types of a project, and whether it enforces them.
type typeState struct {
	schema   *fsm.Schema
	enforced bool
}

// A typesPlan leads from the stored types to the desired ones.
type typesPlan struct {
	stored, desired typeState
	// conflict says why the file's types and the kept ones make no valid schema. The desired one is then the stored one.
	conflict error
	// isByDefault is set if these are the project's first types, and the file does not say whether to enforce them. They are then enforced
	// from their first moment: after an interruption, the same file would leave them as they are.
	isByDefault bool
}

// plan compares what a file says about types with those of a project. isDropped selects which go, of those that the file lacks.
func (t resourceTypes) plan(stored typeState, isDropped func(Declaration) bool) typesPlan {
	p := typesPlan{stored: stored, desired: stored}
	merged, err := fsm.NewSchema(t.mergedInto(stored.schema, isDropped))
	if err != nil {
		p.conflict = err
		return p
	}
	if merged.String() != stored.schema.String() {
		p.desired.schema = merged
	}
	p.isByDefault = p.areFirst() && t.enforced == nil && !t.defersEnforcement
	if t.enforced != nil {
		p.desired.enforced = *t.enforced
	} else if p.isByDefault {
		p.desired.enforced = true
	}
	p.desired.enforced = p.desired.enforced && p.desired.schema != nil
	return p
}

func (t resourceTypes) mergedInto(stored *fsm.Schema, isDropped func(Declaration) bool) fsm.TypeDeclarations {
	isOwn := typeDeclarations(t.own)
	goes := func(d Declaration) bool { return isOwn[d] || isDropped(d) }
	kept := stored.Declarations()
	kept.Types = slices.DeleteFunc(kept.Types, func(d fsm.TypeDeclaration) bool { return goes(TypeDeclaration(d.Name)) })
	maps.DeleteFunc(kept.RequestValues, func(name string, _ fsm.ColumnKind) bool { return goes(requestValueDeclaration(name)) })
	merged := fsm.TypeDeclarations{Types: slices.Concat(kept.Types, t.own.Types), RequestValues: map[string]fsm.ColumnKind{}}
	if len(merged.Types) > 0 { // request values cannot outlive the last type
		maps.Copy(merged.RequestValues, kept.RequestValues)
	}
	maps.Copy(merged.RequestValues, t.own.RequestValues)
	return merged
}

// typeDeclarations returns one for each type and request value.
func typeDeclarations(types fsm.TypeDeclarations) Declarations {
	all := Declarations{}
	for _, t := range types.Types {
		all[TypeDeclaration(t.Name)] = true
	}
	for name := range types.RequestValues {
		all[requestValueDeclaration(name)] = true
	}
	return all
}

// prunesType returns a function that reports whether remit apply removes a type or request value that a file lacks. Only a file that owns
// all permissions or all resources can be taken for the project's only one.
func (f *file) prunesType(now *project, prune bool) func(Declaration) bool {
	isOnlyFile := f.ownsPermissions || slices.Contains(f.ownsResources, "/")
	return func(d Declaration) bool { return prune && isOnlyFile && f.types.isDeclared && !now.deployed.has(d) }
}

// altered returns the stored types and request values that the plan changes or removes.
func (t typesPlan) altered() (all []Declaration) {
	wanted := typesByName(t.desired.schema)
	for name, old := range typesByName(t.stored.schema) {
		if d, isWanted := wanted[name]; !isWanted || len(typeChanges(old, d)) > 0 {
			all = append(all, TypeDeclaration(name))
		}
	}
	values := t.desired.schema.Declarations().RequestValues
	for name, kind := range t.stored.schema.Declarations().RequestValues {
		if values[name] != kind {
			all = append(all, requestValueDeclaration(name))
		}
	}
	slices.SortFunc(all, func(a, b Declaration) int { return strings.Compare(a.String(), b.String()) })
	return all
}

func (t typesPlan) areFirst() bool       { return t.stored.schema == nil && t.desired.schema != nil }
func (t typesPlan) replaces() bool       { return t.stored.schema.String() != t.desired.schema.String() }
func (t typesPlan) staysEnforced() bool  { return t.stored.enforced && t.desired.enforced }
func (t typesPlan) startsEnforced() bool { return !t.stored.enforced && t.desired.enforced }

// first returns the change that has to precede whatever uses the new types, if there is one.
func (t typesPlan) first() []*changesv1.Change {
	request := &accessv1.SetResourceTypesRequest{}
	if t.replaces() {
		request.ResourceTypes = typesMessage(t.desired.schema)
	}
	if t.areFirst() {
		request.Enforced = new(t.isByDefault)
	} else if t.stored.enforced && !t.desired.enforced {
		request.Enforced = new(false)
	}
	if request.ResourceTypes == nil && request.Enforced == nil {
		return nil
	}
	return setTypes(request)
}

// last returns the change that follows all others, if there is one.
func (t typesPlan) last() []*changesv1.Change {
	if !t.startsEnforced() || t.isByDefault {
		return nil
	}
	return setEnforced(true)
}

// admitted returns the changes of one transaction in a form that the desired types do not reject. A valid file can still restate what no
// longer fits: a stray group's grants are given again.
func (t typesPlan) admitted(changes []*changesv1.Change) []*changesv1.Change {
	restates := func(c *changesv1.Change) bool {
		return t.desired.schema.CheckPath(c.GetGrant().GetResourceUri()) != nil
	}
	if t.staysEnforced() && slices.ContainsFunc(changes, restates) {
		return unenforced(changes)
	}
	return changes
}

// admittedEarly is admitted for a transaction that precedes the first change, and so meets the stored types.
func (t typesPlan) admittedEarly(changes []*changesv1.Change) []*changesv1.Change {
	if t.stored.enforced && (t.replaces() || !t.desired.enforced) {
		return unenforced(changes)
	}
	return t.admitted(changes)
}

// typeSwitches is how many changes unenforced adds.
const typeSwitches = 2

// unenforced suspends enforcement within one transaction, so no other request sees that.
func unenforced(changes []*changesv1.Change) []*changesv1.Change {
	return slices.Concat(setEnforced(false), changes, setEnforced(true))
}

func setEnforced(enforced bool) []*changesv1.Change {
	return setTypes(&accessv1.SetResourceTypesRequest{Enforced: &enforced})
}

func setTypes(request *accessv1.SetResourceTypesRequest) []*changesv1.Change {
	return []*changesv1.Change{{Change: &changesv1.Change_SetResourceTypes{SetResourceTypes: request}}}
}

func typesMessage(s *fsm.Schema) *accessv1.ResourceTypes {
	m := &accessv1.ResourceTypes{}
	_ = protojson.Unmarshal([]byte(s.String()), m) // only the empty text, which has no types, is not valid
	return m
}

// schemaOf fails for types with a field that this version does not know: writing them back would drop it.
func schemaOf(m *accessv1.ResourceTypes) (*fsm.Schema, error) {
	isUnknown := len(m.ProtoReflect().GetUnknown()) > 0 ||
		slices.ContainsFunc(m.GetTypes(), func(t *accessv1.ResourceType) bool { return len(t.ProtoReflect().GetUnknown()) > 0 })
	if isUnknown {
		return nil, &cli.Failure{Message: "the project's resource types use a feature that this version does not support", Hint: "upgrade remit"}
	}
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
	if err != nil {
		return nil, err
	}
	return fsm.ParseSchema(string(text))
}

// lines describes the changes of the types and request values, one line for each.
func (t typesPlan) lines() (all []string) {
	was, wanted := typesByName(t.stored.schema), typesByName(t.desired.schema)
	for _, name := range keysOfBoth(was, wanted) {
		old, isOld := was[name]
		d, isWanted := wanted[name]
		switch details := strings.Join(typeChanges(old, d), ", "); {
		case !isWanted:
			all = append(all, "- type "+name)
		case !isOld:
			all = append(all, "+ type "+name+": "+details)
		case details != "":
			all = append(all, "~ type "+name+": "+details)
		}
	}
	before, after := typesMessage(t.stored.schema).GetRequestValues(), typesMessage(t.desired.schema).GetRequestValues()
	for _, name := range keysOfBoth(before, after) {
		switch {
		case after[name] == "":
			all = append(all, "- request value "+name)
		case before[name] == "":
			all = append(all, "+ request value "+name+": "+after[name])
		case before[name] != after[name]:
			all = append(all, "~ request value "+name+": "+before[name]+" -> "+after[name])
		}
	}
	return all
}

// modeLines describes a switch of enforcement.
func (t typesPlan) modeLines() []string {
	if t.stored.enforced == t.desired.enforced {
		return nil
	}
	return []string{fmt.Sprintf("~ enforce types: %t", t.desired.enforced)}
}

func typesByName(s *fsm.Schema) map[string]fsm.TypeDeclaration {
	all := map[string]fsm.TypeDeclaration{}
	for _, t := range s.Types() {
		all[t.Name] = t.Declaration
	}
	return all
}

func keysOfBoth[V any](a, b map[string]V) []string {
	return planner.SetOf(slices.AppendSeq(sorted(a), maps.Keys(b)))
}

// typeChanges lists what differs in a type. The old one may be empty.
func typeChanges(old, d fsm.TypeDeclaration) (all []string) {
	if old.Path == "" {
		all = append(all, cli.Name(d.Path))
	} else if old.Path != d.Path {
		all = append(all, "path "+cli.Name(old.Path)+" -> "+cli.Name(d.Path))
	}
	compare := func(kind string, old, wanted []string) {
		for _, item := range planner.SetOf(wanted).Minus(planner.SetOf(old)) {
			all = append(all, "+ "+kind+item)
		}
		for _, item := range planner.SetOf(old).Minus(planner.SetOf(wanted)) {
			all = append(all, "- "+kind+item)
		}
	}
	before := len(all)
	compare("parent ", mapped(old.Parents, parentWords), mapped(d.Parents, parentWords))
	if len(all) == before && !slices.Equal(old.Parents, d.Parents) {
		all = append(all, "order of parents")
	}
	compare("link to ", old.Links, d.Links)
	for _, name := range keysOfBoth(old.Values, d.Values) {
		switch was, wanted := old.Values[name], d.Values[name]; {
		case was != wanted && was != "" && wanted != "":
			all = append(all, "value "+name+" "+cli.Name(was)+" -> "+cli.Name(wanted))
		case was != wanted:
			all = append(all, map[bool]string{true: "+", false: "-"}[was == ""]+" value "+name+" "+cli.Name(cmp.Or(was, wanted)))
		}
	}
	compare("permission ", mapped(old.Permissions, cli.Name), mapped(d.Permissions, cli.Name))
	if old.Subpaths != d.Subpaths {
		all = append(all, fmt.Sprintf("subpaths: %t", d.Subpaths))
	}
	return all
}

func parentWords(p fsm.ParentTemplate) string {
	if p.Child == "" {
		return cli.Name(p.Parent)
	}
	return cli.Name(p.Parent) + " of " + cli.Name(p.Child)
}
