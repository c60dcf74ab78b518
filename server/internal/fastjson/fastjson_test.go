package fastjson

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	_ "google.golang.org/protobuf/types/known/structpb"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	_ "github.com/remit-io/remit/proto/changes/v1"
	_ "github.com/remit-io/remit/proto/cluster/v1"
	_ "github.com/remit-io/remit/proto/history/v1"
	_ "github.com/remit-io/remit/proto/identity/v1"
	_ "github.com/remit-io/remit/proto/mappings/v1"
	_ "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/registry"
	_ "github.com/remit-io/remit/proto/usage/v1"
)

// allTypes returns the messages of the API and the well-known types, by name.
func allTypes() (all []protoreflect.MessageType) {
	all = slices.AppendSeq(all, registry.Types.RangeMessages)
	all = slices.AppendSeq(all, protoregistry.GlobalTypes.RangeMessages)
	slices.SortFunc(all, func(a, b protoreflect.MessageType) int {
		return cmp.Compare(a.Descriptor().FullName(), b.Descriptor().FullName())
	})
	return all
}

// populate sets about half of the fields.
func populate(m protoreflect.Message, random *rand.Rand, text string, depth int) protoreflect.Message {
	value := func(f protoreflect.FieldDescriptor, zero protoreflect.Value) protoreflect.Value {
		switch v := zero.Interface().(type) {
		case protoreflect.Message:
			populate(v, random, text, depth-1)
		case string:
			return protoreflect.ValueOf([]string{"", "a", "/é <b>", text}[random.IntN(4)])
		case bool:
			return protoreflect.ValueOf(random.IntN(2) == 0)
		case int32:
			return protoreflect.ValueOf(int32(random.Uint32()))
		case int64:
			return protoreflect.ValueOf(int64(random.Uint64()))
		case uint64:
			return protoreflect.ValueOf(random.Uint64())
		case protoreflect.EnumNumber:
			return protoreflect.ValueOf(protoreflect.EnumNumber(random.IntN(f.Enum().Values().Len() + 1)))
		}
		return zero
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		for f := fields.Get(i); depth > 0 && random.IntN(2) == 0; {
			switch {
			case f.IsMap():
				entries := m.Mutable(f).Map()
				entries.Set(value(f.MapKey(), f.MapKey().Default()).MapKey(), value(f.MapValue(), entries.NewValue()))
			case f.IsList():
				list := m.Mutable(f).List()
				list.Append(value(f, list.NewElement()))
			default:
				m.Set(f, value(f, m.NewField(f)))
			}
		}
	}
	return m
}

func wantSameMessage(t *testing.T, kind protoreflect.MessageType, text []byte) {
	t.Helper()
	for _, kind := range []protoreflect.MessageType{kind, dynamicpb.NewMessageType(kind.Descriptor())} {
		got, want, reused := kind.New().Interface(), kind.New().Interface(), bytes.Clone(text)
		err, wantErr := Unmarshal(reused, got), protojson.Unmarshal(text, want)
		clear(reused)
		if (err == nil) != (wantErr == nil) || !proto.Equal(got, want) {
			t.Fatalf("%s from %q: got %v, %v; want %v, %v", kind.Descriptor().FullName(), text, got, err, want, wantErr)
		}
	}
}

func FuzzUnmarshal(f *testing.F) {
	types := allTypes()
	for name, texts := range map[protoreflect.FullName][]string{
		"permissions.v1.CheckPermissionRequest": {
			``, `{`, `{}`, `{}x`, `{}{}`, `{,}`, `null`, " {\t\"token\" :\r\n\"a\" } ", "{\v}", `{"token":"a",}`, `{"token""a"}`, `{"token":"a`, `{"token":null}`,
			`{"token":"a" "everyone":true}`, `{"token":"a\"b"}`, `{"token":"\u00e9"}`, "{\"token\":\"\xff\"}", "{\"token\":\"\n\"}", `{"Token":"a"}`,
			`{"project_name":"","projectName":"b"}`, `{"groups":[],"groups":["a"]}`, `{"groups":["a",]}`, `{"groups":["a"}}`, `{"groups":"a"}`, `{"groups":[null]}`,
			`{"expected":false}`, `{"everyone":truefalse}`, `{"everyone":"true"}`, `{"consistency":"FULLY_CONSISTENT"}`, `{"consistency":"x"}`, `{"consistency":2}`,
			`{"values":{"a":"b","":""}}`, `{"values":{"a":"","a":"b"}}`, `{"values":{"a":1}}`, `{"acting":{}}`, `{"parents":[{},{"parent_uri":"/a"}]}`,
		},
		"changes.v1.Change":         {`{"grant":{},"until":""}`, `{"grant":{},"revoke":{}}`},
		"google.protobuf.Timestamp": {`{}`},
		"google.protobuf.Value":     {`{"string_value":"a"}`, strings.Repeat("[", 100)},
	} {
		i := slices.IndexFunc(types, func(t protoreflect.MessageType) bool { return t.Descriptor().FullName() == name })
		if i < 0 {
			f.Fatalf("no message %s", name)
		}
		for _, text := range texts {
			f.Add(uint16(i), []byte(text))
		}
	}
	f.Fuzz(func(t *testing.T, kind uint16, text []byte) { wantSameMessage(t, types[int(kind)%len(types)], text) })
}

// FuzzRoundTrip encodes a random message of every type, and decodes it, intact and with one byte changed.
func FuzzRoundTrip(f *testing.F) {
	types := allTypes()
	for i, text := range []string{"b", `"`, `\`, "\n", "\x1f", "\x7f", "\xff", "\u2028\ufffd&"} {
		f.Add(uint64(i), text)
	}
	f.Fuzz(func(t *testing.T, seed uint64, text string) {
		random := rand.New(rand.NewPCG(seed, 0))
		for _, kind := range types {
			m := populate(kind.New(), random, text, 3).Interface()
			got, err := Append([]byte("x"), m)
			want, wantErr := appendProtoJSON([]byte("x"), m)
			if (err == nil) != (wantErr == nil) || !bytes.Equal(got, want) {
				t.Fatalf("%s: got %s, %v; want %s, %v", kind.Descriptor().FullName(), got, err, want, wantErr)
			}
			if sent, err := (protojson.MarshalOptions{UseProtoNames: seed&1 == 0, Multiline: seed&2 == 0}).Marshal(m); err == nil {
				wantSameMessage(t, kind, sent)
				const syntax = `{}[]:,"\ a0`
				sent[random.IntN(len(sent))] = syntax[random.IntN(len(syntax))]
				wantSameMessage(t, kind, sent)
			}
		}
	})
}

func TestChecksTakeTheFastPath(t *testing.T) {
	for text, m := range map[string]proto.Message{
		`{"principal_id": "é", "resourceUris": ["/a", "/b"], "consistency": "FULLY_CONSISTENT", "values": {"a": "b"}}`: &permissionsv1.CheckPermissionRequest{},
		`{"checks":[{"principal_id":"a","permission":"read","resource_uri":"/a"}]}`:                                    &accessv1.BatchCheckRequest{},
	} {
		if !decode([]byte(text), m) {
			t.Errorf("%s was left to protojson", text)
		}
	}
	for _, m := range []proto.Message{
		&permissionsv1.CheckPermissionResponse{MissingPermissions: []*permissionsv1.MissingPermission{{MissingPermissions: []string{"read"}}}},
		&accessv1.BatchCheckResponse{Results: []*accessv1.Answer{{Allowed: true}, {}}},
	} {
		if _, ok := appendMessage(nil, m.ProtoReflect()); !ok {
			t.Errorf("%v was left to protojson", m)
		}
	}
}
