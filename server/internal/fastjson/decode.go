package fastjson

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Unmarshal is protojson.Unmarshal. The message keeps no reference to the text.
func Unmarshal(text []byte, m proto.Message) error {
	if decode(text, m) {
		return nil
	}
	return protojson.Unmarshal(text, m)
}

func decode(text []byte, m proto.Message) bool {
	proto.Reset(m)
	d := decoder{text: text}
	ok := d.message(m.ProtoReflect(), maxDepth)
	d.skipSpace()
	return ok && d.at == len(text)
}

// A decoder's methods report false when they give up.
type decoder struct {
	text []byte
	at   int
}

func (d *decoder) message(m protoreflect.Message, depth int) bool {
	l := layoutOf(m.Descriptor())
	var seen uint64
	return l != nil && depth > 0 && d.sequence('{', '}', func() bool {
		name, ok := d.quoted()
		f := l.byName[string(name)]
		if !ok || f == nil || seen&f.bit != 0 || f.oneof != nil && m.WhichOneof(f.oneof) != nil {
			return false
		}
		seen |= f.bit
		return d.take(':') && d.field(m, f, depth-1)
	})
}

func (d *decoder) field(m protoreflect.Message, f *field, depth int) bool {
	switch {
	case f.isMap:
		return f.textMap && d.textMap(m.Mutable(f.desc).Map())
	case f.isList:
		return d.list(m.Mutable(f.desc).List(), f, depth)
	case f.kind == protoreflect.MessageKind:
		return d.message(m.Mutable(f.desc).Message(), depth)
	}
	value, ok := d.scalar(f)
	if ok {
		m.Set(f.desc, value)
	}
	return ok
}

func (d *decoder) list(list protoreflect.List, f *field, depth int) bool {
	return d.sequence('[', ']', func() bool {
		if f.kind == protoreflect.MessageKind {
			return d.message(list.AppendMutable().Message(), depth)
		}
		value, ok := d.scalar(f)
		if ok {
			list.Append(value)
		}
		return ok
	})
}

func (d *decoder) textMap(entries protoreflect.Map) bool {
	return d.sequence('{', '}', func() bool {
		name, ok := d.quoted()
		key := protoreflect.ValueOfString(string(name)).MapKey()
		if !ok || entries.Has(key) || !d.take(':') {
			return false
		}
		text, ok := d.quoted()
		entries.Set(key, protoreflect.ValueOfString(string(text)))
		return ok
	})
}

func (d *decoder) scalar(f *field) (protoreflect.Value, bool) {
	switch f.kind {
	case protoreflect.StringKind:
		text, ok := d.quoted()
		return protoreflect.ValueOfString(string(text)), ok
	case protoreflect.BoolKind:
		is := d.word("true")
		return protoreflect.ValueOfBool(is), is || d.word("false")
	case protoreflect.EnumKind:
		name, ok := d.quoted()
		if value := f.desc.Enum().Values().ByName(protoreflect.Name(name)); value != nil {
			return protoreflect.ValueOfEnum(value.Number()), ok
		}
	}
	return protoreflect.Value{}, false
}

// sequence reads comma-separated items between brackets.
func (d *decoder) sequence(opening, closing byte, item func() bool) bool {
	if !d.take(opening) {
		return false
	}
	if d.take(closing) {
		return true
	}
	for item() {
		if !d.take(',') {
			return d.take(closing)
		}
	}
	return false
}

// quoted reads a string without escapes.
func (d *decoder) quoted() ([]byte, bool) {
	if !d.take('"') {
		return nil, false
	}
	rest := d.text[d.at:]
	length := bytes.IndexByte(rest, '"')
	if length < 0 || !isPlain(rest[:length]) {
		return nil, false
	}
	d.at += length + 1
	return rest[:length], true
}

func (d *decoder) word(word string) bool {
	d.skipSpace()
	if !bytes.HasPrefix(d.text[d.at:], []byte(word)) {
		return false
	}
	d.at += len(word)
	return true
}

func (d *decoder) take(c byte) bool {
	d.skipSpace()
	if d.at == len(d.text) || d.text[d.at] != c {
		return false
	}
	d.at++
	return true
}

func (d *decoder) skipSpace() {
	for ; d.at < len(d.text); d.at++ {
		if c := d.text[d.at]; c != ' ' && c != '\n' && c != '\r' && c != '\t' {
			return
		}
	}
}
