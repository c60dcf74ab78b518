package convert

import (
	"strings"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// Schema validates resource types.
func Schema(m *accessv1.ResourceTypes) (*fsm.Schema, error) {
	for _, t := range m.GetTypes() {
		if err := RequireNoLimits(t.GetParents()); err != nil {
			return nil, err
		}
	}
	d := fsm.TypeDeclarations{RequestValues: map[string]fsm.ColumnKind{}}
	for name, kind := range m.GetRequestValues() {
		d.RequestValues[name] = fsm.ColumnKind(kind)
	}
	d.Types = All(m.GetTypes(), func(t *accessv1.ResourceType) fsm.TypeDeclaration {
		return fsm.TypeDeclaration{
			Name: t.GetName(), Path: t.GetPath(), Links: t.GetLinks(), Values: t.GetValues(), Permissions: t.GetPermissions(), Subpaths: t.GetSubpaths(),
			Parents: All(t.GetParents(), func(l *permissionsv1.Link) fsm.ParentTemplate {
				return fsm.ParentTemplate{Child: l.GetResourceUri(), Parent: l.GetParentUri()}
			}),
		}
	})
	return fsm.NewSchema(d)
}

// TypesMessage is the inverse of Schema, for its JSON form.
func TypesMessage(schema string) *accessv1.ResourceTypes {
	m := &accessv1.ResourceTypes{}
	_ = protojson.Unmarshal([]byte(schema), m) // only the empty text, which has no types, is not valid
	return m
}

// TypeErrorKinds has the message of each kind.
var TypeErrorKinds = map[fsm.TypeErrorKind]accessv1.TypeErrorKind{
	fsm.WrongPath: accessv1.TypeErrorKind_WRONG_PATH, fsm.WrongLink: accessv1.TypeErrorKind_WRONG_LINK,
	fsm.WrongCondition: accessv1.TypeErrorKind_WRONG_CONDITION, fsm.WrongValue: accessv1.TypeErrorKind_WRONG_VALUE,
}

// TypeErrorMessage describes a type error, which may be nil. It shares no memory with the request that had it.
func TypeErrorMessage(s *fsm.Schema, e *fsm.TypeError) *accessv1.TypeError {
	if e == nil {
		return nil
	}
	return &accessv1.TypeError{
		Kind: TypeErrorKinds[e.Kind], Message: s.Explain(e).Error(), ResourceUri: strings.Clone(e.URI), ParentUri: strings.Clone(e.Parent),
		Condition: e.Condition, ValueName: strings.Clone(e.Name), Value: strings.Clone(e.Value),
	}
}

// Omitted returns what the type of a canonical URI declares and a subject lacks, or nil. Of the request values, it lists those that matter.
func Omitted(s *fsm.Schema, uri string, who *fsm.Subject, matters func(value string) bool) *permissionsv1.Omitted {
	var m permissionsv1.Omitted
	if t := s.TypeOf(uri); t != nil {
		m.Type, m.Values = t.Name, fsm.OmittedValues(t.RowValues, who.Values)
		for _, p := range t.OmittedParents(uri, who.Parents.All()) {
			m.Parents = append(m.Parents, &permissionsv1.Link{ResourceUri: p.Child, ParentUri: p.Parent})
		}
	}
	for _, v := range s.RequestValues() {
		if _, isSent := who.Values[v.Name]; !isSent && matters(v.Name) {
			m.RequestValues = append(m.RequestValues, v.Name)
		}
	}
	if len(m.Parents)+len(m.Values)+len(m.RequestValues) == 0 {
		return nil
	}
	return &permissionsv1.Omitted{Type: m.Type, Parents: m.Parents, Values: m.Values, RequestValues: m.RequestValues}
}
