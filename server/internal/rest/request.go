package rest

import (
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/fastjson"
	"github.com/remit-io/remit/server/internal/httpapi"
)

// plainAddress finds an email address with a plus sign that was put into a query as it is. The plus sign means a blank
// there, so the call would be about somebody else. Libraries that write blanks so also write @ as %40.
var plainAddress = regexp.MustCompile(`([^&=]*)=[^&]*\+[\w.-]*@`)

// fill makes the request message: POST and PUT take the fields from the body, the
// other methods from the query, and all of them the path's variables. With a nil
// call, the body holds JSON lines and is left unread, so the fields are in the query.
func fill(m proto.Message, r *http.Request, variables []variable, call *httpapi.Call) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return queryWrong.With(err)
	}
	if err := noConditions(r); err != nil {
		return err
	}
	message := m.ProtoReflect()
	switch {
	case call == nil:
	case r.Method == http.MethodPost || r.Method == http.MethodPut:
		if len(query) > 0 {
			return queryWithBody.With(names(slices.Sorted(maps.Keys(query))), r.Method)
		}
		if err := call.ReadBody(func(body []byte) error { return parseBody(body, m) }); err != nil {
			return err
		}
		return setVariables(message, variables)
	default:
		if err := noBody(r); err != nil {
			return err
		}
	}
	if plain := plainAddress.FindStringSubmatch(r.URL.RawQuery); plain != nil {
		return plusInAddress.With(httpapi.Excerpt(plain[1]))
	}
	if err := setQuery(message, query, variables); err != nil {
		return err
	}
	return setVariables(message, variables)
}

// conditions are headers by which a request does something else, or nothing, if a service knows them.
var conditions = []struct{ name, canonical string }{
	{"If-Match", "If-Match"}, {"If-None-Match", "If-None-Match"}, {"If-Unmodified-Since", "If-Unmodified-Since"},
	{"X-HTTP-Method-Override", "X-Http-Method-Override"},
}

// noConditions refuses a request that means something else than remit would do. Reads may have such headers.
func noConditions(r *http.Request) error {
	for _, header := range conditions {
		values := r.Header[header.canonical]
		if len(values) > 0 && values[0] != "" && !strings.EqualFold(values[0], r.Method) && r.Method != http.MethodGet && r.Method != http.MethodHead {
			return headerUnsupported.With(header.name, httpapi.Excerpt(values[0]), r.Method)
		}
	}
	return nil
}

// setVariables sets what the path says. A body may repeat it, not contradict it.
func setVariables(m protoreflect.Message, variables []variable) error {
	for _, v := range variables {
		field := m.Descriptor().Fields().ByName(protoreflect.Name(v.name))
		if body := m.Get(field).String(); body != "" && body != v.value {
			return bodyContradicts.With(v.name, httpapi.Excerpt(body), httpapi.Excerpt(v.value))
		}
		m.Set(field, protoreflect.ValueOfString(v.value))
	}
	return nil
}

// setQuery sets the fields that query parameters name.
func setQuery(m protoreflect.Message, query url.Values, variables []variable) error {
	var unknown []string
	for _, name := range slices.Sorted(maps.Keys(query)) {
		plain, marked := withoutIndex(name)
		target, field := parameter(m, plain)
		if field == nil || isInPath(variables, field) || marked && !field.IsList() {
			unknown = append(unknown, name)
			continue
		}
		if n := len(query[name]); n > 1 && !field.IsList() {
			return parameterRepeated.With(name, n)
		}
		for _, text := range query[name] {
			if !utf8.ValidString(text) {
				return parameterNoText.With(name, httpapi.Excerpt(text))
			}
			value, ok := parse(field, text)
			if !ok {
				return parameterWrong.With(name, taken(field), httpapi.Excerpt(text))
			}
			if field.IsList() {
				target.Mutable(field).List().Append(value)
			} else if field.IsMap() {
				_, key, _ := strings.Cut(plain, ".")
				target.Mutable(field).Map().Set(protoreflect.ValueOfString(key).MapKey(), value)
			} else {
				target.Set(field, value)
			}
		}
	}
	if len(unknown) > 0 {
		return parameterUnknown.With(names(unknown), strings.Join(parameters(m, variables), ", "))
	}
	return nil
}

// withoutIndex cuts what marks a parameter as one of a list: members[] as axios and jQuery write it, members[0] as PHP does. They write
// what has a name as values[amount], which is values.amount.
func withoutIndex(name string) (plain string, marked bool) {
	plain, index, marked := strings.Cut(name, "[")
	if marked && strings.Trim(index, "0123456789") == "]" {
		return plain, true
	}
	if inner, ends := strings.CutSuffix(index, "]"); ends {
		return plain + "." + inner, false
	}
	return name, false
}

func isInPath(variables []variable, field protoreflect.FieldDescriptor) bool {
	return slices.ContainsFunc(variables, func(v variable) bool { return v.name == string(field.Name()) })
}

// parameters are the names of all that a query can set.
func parameters(m protoreflect.Message, variables []variable) (all []string) {
	for _, name := range fieldNames(m.Descriptor()) {
		field := m.Descriptor().Fields().ByName(protoreflect.Name(name))
		switch {
		case name == "pagination":
			all = append(all, "limit", "cursor")
		case isInPath(variables, field):
		case isTextsByName(field):
			all = append(all, name+".NAME")
		case hasParameters(field):
			for _, inner := range fieldNames(field.Message()) {
				all = append(all, name+"."+inner)
			}
		default:
			if _, found := parameter(m, name); found != nil {
				all = append(all, name)
			}
		}
	}
	return all
}

// isTextsByName reports whether a field takes parameters such as values.amount, with any name after the dot.
func isTextsByName(field protoreflect.FieldDescriptor) bool {
	return field.IsMap() && field.MapValue().Kind() == protoreflect.StringKind
}

// hasParameters reports whether a field holds a record whose fields are parameters, such as acting.actor_id.
func hasParameters(field protoreflect.FieldDescriptor) bool {
	return isOurs(field) && !field.IsList() && field.Name() != "pagination"
}

// timestampName is the only message that a query parameter can set.
var timestampName = (*timestamppb.Timestamp)(nil).ProtoReflect().Descriptor().FullName()

// parameter answers the field that a query parameter sets and the message that
// holds it: the request, a record in it or, for limit and cursor, its pagination.
func parameter(m protoreflect.Message, name string) (protoreflect.Message, protoreflect.FieldDescriptor) {
	fields := m.Descriptor().Fields()
	if outer, inner, dotted := strings.Cut(name, "."); dotted {
		field := fields.ByName(protoreflect.Name(outer))
		switch {
		case field == nil || inner == "":
			return nil, nil
		case isTextsByName(field):
			return m, field
		case hasParameters(field) && field.Message().Fields().ByName(protoreflect.Name(inner)) != nil:
			return parameter(m.Mutable(field).Message(), inner)
		}
		return nil, nil
	}
	if field := fields.ByName(protoreflect.Name(name)); field != nil {
		if field.Message() != nil && (field.Message().FullName() != timestampName || field.IsList()) {
			return nil, nil
		}
		return m, field
	}
	if pagination := fields.ByName("pagination"); pagination != nil && pagination.Message().Fields().ByName(protoreflect.Name(name)) != nil {
		return parameter(m.Mutable(pagination).Message(), name)
	}
	return nil, nil
}

// parse reads the text of a query parameter as a field's value.
func parse(field protoreflect.FieldDescriptor, text string) (value protoreflect.Value, ok bool) {
	if field.IsMap() {
		field = field.MapValue()
	}
	switch field.Kind() {
	case protoreflect.MessageKind:
		at, err := parseTime(text)
		return protoreflect.ValueOfMessage(timestamppb.New(at).ProtoReflect()), err == nil
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(text), true
	case protoreflect.Int32Kind:
		number, err := strconv.ParseInt(text, 10, 32)
		return protoreflect.ValueOfInt32(int32(number)), err == nil
	case protoreflect.Uint32Kind:
		number, err := strconv.ParseUint(text, 10, 32)
		return protoreflect.ValueOfUint32(uint32(number)), err == nil
	case protoreflect.Int64Kind:
		number, err := strconv.ParseInt(text, 10, 64)
		return protoreflect.ValueOfInt64(number), err == nil
	case protoreflect.Uint64Kind:
		number, err := strconv.ParseUint(text, 10, 64)
		return protoreflect.ValueOfUint64(number), err == nil
	case protoreflect.BoolKind:
		is, err := strconv.ParseBool(text) // Python writes True
		return protoreflect.ValueOfBool(is), err == nil
	case protoreflect.EnumKind:
		if value := field.Enum().Values().ByName(protoreflect.Name(strings.ToUpper(text))); value != nil {
			return protoreflect.ValueOfEnum(value.Number()), true
		}
	}
	return protoreflect.Value{}, false
}

// parseTime reads a time of RFC 3339, which also allows a space and small letters. A query has a space for the plus of
// an offset.
func parseTime(text string) (time.Time, error) {
	const date = len("2026-01-31")
	if text = strings.ToUpper(text); len(text) > date {
		text = text[:date] + strings.Replace(text[date:date+1], " ", "T", 1) + strings.Replace(text[date+1:], " ", "+", 1)
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Parse("2006-01-02T15:04Z07:00", text) // as Java writes a whole minute
	}
	return at, nil
}

// noBody refuses a body on a method that takes none.
func noBody(r *http.Request) error {
	var first [1]byte
	switch n, err := io.ReadFull(r.Body, first[:]); {
	case n > 0:
		return bodyNotTaken.With(r.Method)
	case err != io.EOF:
		return httpapi.BodyUnreadable.With(err)
	}
	return nil
}

// maxStrings is how many strings a body may have: read, each takes some 16 bytes, even if
// it is empty. No call names as many.
const maxStrings = 20_000

func parseBody(body []byte, m proto.Message) error {
	most := maxStrings
	switch m.(type) {
	case *changesv1.ApplyRequest, *changesv1.ImportRequest: // whose changes and rows have a dozen each
		most = 6 * maxStrings
	}
	if n := bytes.Count(body, []byte{'"'}) / 2; n > most {
		return tooManyStrings.With(n, most)
	}
	if err := fastjson.Unmarshal(body, m); err != nil {
		if !utf8.Valid(body) {
			return bodyNoText.With()
		}
		if wrong := wrongField(body, m.ProtoReflect()); wrong != nil {
			return wrong
		}
		// The library begins its messages with its name and one of two kinds of space.
		message := strings.TrimLeft(strings.TrimPrefix(err.Error(), "proto:"), " \u00a0")
		return bodyWrong.With(httpapi.Shorten(message, 512))
	}
	return requireNoNullLimit(body)
}

// nullLimit finds a limit of a link that is null. It cannot match inside a string, where quotes are escaped.
var nullLimit = regexp.MustCompile(`"(holders_of|holdersOf|up_to|upTo)"\s*:\s*null`)

// requireNoNullLimit makes an exception to the rule that null is an omitted field: a variable without a value must not lift a limit.
func requireNoNullLimit(body []byte) error {
	if !bytes.Contains(body, []byte("null")) {
		return nil
	}
	if found := nullLimit.FindSubmatch(body); found != nil {
		return limitNull.With(string(found[1]))
	}
	return nil
}

// names answers the first few of the names for a message.
func names(all []string) string {
	const most = 8
	var quoted []string
	for _, name := range all[:min(len(all), most)] {
		quoted = append(quoted, strconv.Quote(httpapi.Excerpt(name)))
	}
	if len(all) > most {
		quoted = append(quoted, "…")
	}
	return strings.Join(quoted, ", ")
}
