package fastjson

import (
	"bytes"
	"encoding/json"
	"strconv"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Append appends a message as compact JSON, with proto names and unpopulated fields.
func Append(text []byte, m proto.Message) ([]byte, error) {
	if all, ok := appendMessage(text, m.ProtoReflect()); ok {
		return all, nil
	}
	return appendProtoJSON(text, m)
}

func appendProtoJSON(text []byte, m proto.Message) ([]byte, error) {
	spaced, err := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(m)
	if err != nil {
		return nil, err
	}
	// protojson's spaces differ from build to build.
	all := bytes.NewBuffer(text)
	err = json.Compact(all, spaced)
	return all.Bytes(), err
}

func appendMessage(text []byte, m protoreflect.Message) (_ []byte, ok bool) {
	l := layoutOf(m.Descriptor())
	if l == nil {
		return nil, false
	}
	text = append(text, '{')
	start := len(text)
	for i := range l.fields {
		f := &l.fields[i]
		if f.oneof != nil && !m.Has(f.desc) {
			continue
		}
		if len(text) > start {
			text = append(text, ',')
		}
		if text, ok = appendField(append(text, f.key...), m, f); !ok {
			return nil, false
		}
	}
	return append(text, '}'), true
}

func appendField(text []byte, m protoreflect.Message, f *field) ([]byte, bool) {
	switch {
	case f.isMap:
		return append(text, "{}"...), !m.Has(f.desc)
	case f.isList && !m.Has(f.desc): // Get would allocate
		return append(text, "[]"...), true
	case f.isList:
		return appendList(text, m.Get(f.desc).List(), f)
	case f.kind == protoreflect.MessageKind && !m.Has(f.desc):
		return append(text, "null"...), true
	}
	return appendValue(text, m.Get(f.desc), f)
}

func appendList(text []byte, list protoreflect.List, f *field) (_ []byte, ok bool) {
	text = append(text, '[')
	for i := range list.Len() {
		if i > 0 {
			text = append(text, ',')
		}
		if text, ok = appendValue(text, list.Get(i), f); !ok {
			return nil, false
		}
	}
	return append(text, ']'), true
}

func appendValue(text []byte, value protoreflect.Value, f *field) ([]byte, bool) {
	switch f.kind {
	case protoreflect.StringKind:
		return appendQuoted(text, value.String())
	case protoreflect.BoolKind:
		return strconv.AppendBool(text, value.Bool()), true
	case protoreflect.Int32Kind:
		return strconv.AppendInt(text, value.Int(), 10), true
	case protoreflect.Int64Kind:
		return appendQuoted(text, strconv.FormatInt(value.Int(), 10))
	case protoreflect.Uint64Kind:
		return appendQuoted(text, strconv.FormatUint(value.Uint(), 10))
	case protoreflect.MessageKind:
		return appendMessage(text, value.Message())
	case protoreflect.EnumKind:
		if named := f.desc.Enum().Values().ByNumber(value.Enum()); named != nil {
			return appendQuoted(text, string(named.Name()))
		}
	}
	return nil, false
}

func appendQuoted(text []byte, s string) ([]byte, bool) {
	text = append(append(text, '"'), s...)
	return append(text, '"'), isPlain(text[len(text)-len(s):])
}
