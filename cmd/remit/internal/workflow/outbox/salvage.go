package outbox

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// rewrite replaces the value of each field of a JSON text, at any depth.
func rewrite(text []byte, replace func(name string, value any) any) []byte {
	var walk func(value any)
	walk = func(value any) {
		list, _ := value.([]any)
		for _, element := range list {
			walk(element)
		}
		fields, _ := value.(map[string]any)
		for name, field := range fields {
			walk(field)
			fields[name] = replace(name, field)
		}
	}
	var request any
	decoder := json.NewDecoder(bytes.NewReader(text))
	if decoder.UseNumber(); decoder.Decode(&request) != nil {
		return text
	}
	walk(request)
	return []byte(asJSON(request))
}

// labelAsText accepts a number as a label, such as a user's ID in on_behalf_of.
func labelAsText(name string, value any) any {
	labels := []string{"reason", "on_behalf_of", "onBehalfOf", "operation", "description", "display_name", "displayName"}
	if number, ok := value.(json.Number); ok && slices.Contains(labels, name) {
		return number.String()
	}
	return value
}

// asIntended also reads a number as an identifier, and one name as a list. It drops nulls from lists.
func asIntended(name string, value any) any {
	if number, ok := value.(json.Number); ok {
		value = number.String()
	}
	if name != "roles" && name != "permissions" && name != "members" {
		return value
	}
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	names := []any{}
	for _, element := range filter(list, func(element any) bool { return element != nil }) {
		names = append(names, asIntended("", element))
	}
	return names
}

// mayHaveLostLimit reports whether what could not be read of a change may have been meant to limit it: a remove_principal to one tenant, or
// a stop to some permissions.
func mayHaveLostLimit(change *changesv1.Change, text []byte) bool {
	hasUnknown := protojson.Unmarshal(text, new(changesv1.Change)) != nil
	if stop := change.GetStopOnResource(); stop != nil && len(stop.Permissions) == 0 {
		return hasUnknown || bytes.Contains(text, []byte(`"permissions":`))
	}
	return hasUnknown && change.GetRemovePrincipal() != nil
}

// salvage reads each change of an invalid request by itself, as it was probably meant. It also returns the error of the first invalid one.
func salvage(text []byte) (req *changesv1.ApplyRequest, invalid error) {
	var (
		lenient = protojson.UnmarshalOptions{DiscardUnknown: true}
		fields  map[string]json.RawMessage
		changes []json.RawMessage
	)
	_ = json.Unmarshal(text, &fields)
	_ = json.Unmarshal(fields["changes"], &changes)
	delete(fields, "changes")
	if req = new(changesv1.ApplyRequest); lenient.Unmarshal([]byte(asJSON(fields)), req) != nil {
		req.Reset()
	}
	for i, text := range changes {
		change := new(changesv1.Change)
		if err := protojson.Unmarshal(text, change); err != nil {
			invalid, text = cmp.Or(invalid, fmt.Errorf("change %d: %w", i+1, err)), rewrite(text, asIntended)
			if lenient.Unmarshal(text, change) != nil || mayHaveLostLimit(change, text) {
				change.Reset()
			}
		}
		req.Changes = append(req.Changes, change)
	}
	return req, invalid
}
