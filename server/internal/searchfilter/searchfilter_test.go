package searchfilter

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/proto/reason"
)

// These tests fix the JSON. make test-search runs such filters in the stores.

var columnTypes = map[string]accessv1.ColumnType{
	"id": accessv1.ColumnType_INT, "ws": accessv1.ColumnType_INT, "name": accessv1.ColumnType_TEXT, "open": accessv1.ColumnType_BOOL,
	"amount": accessv1.ColumnType_DECIMAL,
}

func leaf(operator accessv1.Operator, columns string, values ...string) *accessv1.Expression {
	e := &accessv1.Expression{Operator: operator, Values: values}
	for name := range strings.FieldsSeq(columns) {
		e.Columns = append(e.Columns, &accessv1.Column{Name: name, Type: columnTypes[name]})
	}
	return e
}

// render returns the JSON with single quotes, or the error.
func render(t *testing.T, store string, e *accessv1.Expression) string {
	t.Helper()
	described := &accessv1.SearchIndex{Store: store, Fields: map[string]string{"ws": "m.ws"}}
	x, err := ParseIndex(described, []string{"amount", "id", "name", "open", "ws"})
	if err != nil {
		t.Fatal(err)
	}
	text, err := x.Render(e)
	if err != nil {
		return reason.Of(err) + ": " + err.Error()
	}
	return strings.ReplaceAll(text, `"`, "'")
}

func TestRender(t *testing.T) {
	const large = "9007199254740993"
	either := leaf(accessv1.Operator_OR, "")
	either.Operands = []*accessv1.Expression{leaf(accessv1.Operator_IN, "open", "true"), leaf(accessv1.Operator_NOT_NULL, "name")}
	for _, c := range []struct {
		filter             *accessv1.Expression
		openSearch, qdrant string // a part of each
	}{
		{leaf(accessv1.Operator_NEVER, ""), `{'match_none':{}}`, `{'must':[{'has_id':[]}]}`},
		{leaf(accessv1.Operator_ALWAYS, ""), `{'match_all':{}}`, `{'must':[]}`},
		{
			leaf(accessv1.Operator_IN, "ws", large),
			`{'bool':{'filter':[{'terms':{'m.ws':['9007199254740993']}},{'function_score':{'functions':[{'random_score':{'field':'m.ws','seed':0}}]}}]}}`,
			`{'must':[{'key':'m.ws','match':{'any':[9007199254740993]}}]}`,
		},
		{
			leaf(accessv1.Operator_NOT_IN, "name", `<"a">`),
			`{'bool':{'filter':[{'exists':{'field':'name'}}],'must_not':[{'terms':{'name':['<\'a\'>']}}]}}`,
			`{'must':[{'must_not':[{'is_empty':{'key':'name'}}]}],'must_not':[{'key':'name','match':{'any':['<\'a\'>']}}]}`,
		},
		{
			either,
			`{'bool':{'minimum_should_match':1,'should':[{'terms':{'open':['true']}},{'exists':{'field':'name'}}]}}`,
			`{'must':[{'should':[{'key':'open','match':{'value':true}},{'must_not':[{'is_empty':{'key':'name'}}]}]}]}`,
		},
		{
			leaf(accessv1.Operator_IN, "ws id", "1", "7", "2", "8", "1", "9"),
			`'should':[{'bool':{'filter':[{'terms':{'m.ws':['1']}},{'terms':{'id':['7','9']}}]}},{'bool':{'filter':[{'terms':{'m.ws':['2']}},`,
			`'should':[{'must':[{'key':'m.ws','match':{'any':[1]}},{'key':'id','match':{'any':[7,9]}}]},{'must':[{'key':'m.ws','match':{'any':[2]}},`,
		},
		{
			leaf(accessv1.Operator_UNDER, "name", "/a"),
			`'should':[{'prefix':{'name':'/a/'}},{'terms':{'name':['/a']}}]`,
			`'should':[{'key':'name','match':{'prefix':'/a/'}},{'key':'name','match':{'any':['/a']}}]`,
		},
		{leaf(accessv1.Operator_UNDER, "name", "/d.1/*"), `{'regexp':{'name':'/d\\.1/[^/]+(/.*)?'}}`, "a grant on /d.1/* has a wildcard"},
		{leaf(accessv1.Operator_LESS, "id", large), `{'range':{'id':{'lt':'9007199254740993'}}}`, "ranges are exact only below 2^53"},
		{leaf(accessv1.Operator_AT_MOST, "id", "9007199254740991"), `{'lte':'9007199254740991'}`, `{'lte':9007199254740991}`},
		{leaf(accessv1.Operator_LESS, "amount", "0"), `{'lt':'-0.0'}`, `{'lt':0}`},
		{leaf(accessv1.Operator_GREATER, "amount", "-0"), `{'gt':'0'}`, `{'gt':0}`},
		{leaf(accessv1.Operator_EQUAL, "id ws"), "FILTER_NOT_EXPRESSIBLE", "compares the columns id and ws"},
		{leaf(accessv1.Operator_LESS, "id ws"), "compares the columns id and ws", "FILTER_NOT_EXPRESSIBLE"},
		{leaf(99, "id"), "cannot render the operator 99", "cannot render the operator 99"},
	} {
		for store, want := range map[string]string{"opensearch": c.openSearch, "qdrant": c.qdrant} {
			if got := render(t, store, c.filter); !strings.Contains(got, want) {
				t.Errorf("%v for %s:\ngot  %s\nwant %s", c.filter, store, got, want)
			}
		}
	}
}

func TestSizes(t *testing.T) {
	numbers := make([]string, 100_000)
	for i := range numbers {
		numbers[i] = strconv.Itoa(i)
	}
	if got := strings.Count(render(t, "opensearch", leaf(accessv1.Operator_IN, "id", numbers...)), "terms"); got != 2 {
		t.Errorf("100,000 values are in %d lists", got)
	}
	for store, limit := range map[string]int{"opensearch": 400, "qdrant": 2000} {
		if got := render(t, store, leaf(accessv1.Operator_IN, "ws id", numbers[:limit]...)); got[0] != '{' {
			t.Errorf("%s at its limit: %s", store, got)
		}
		if got := render(t, store, leaf(accessv1.Operator_IN, "ws id", numbers[:limit+2]...)); !strings.HasPrefix(got, "FILTER_TOO_LARGE") {
			t.Errorf("%s above its limit: %.100s", store, got)
		}
	}
	escaped := leaf(accessv1.Operator_IN, "name", strings.Repeat("\x01", maxBytes/6))
	if got := render(t, "qdrant", escaped); !strings.HasPrefix(got, "FILTER_TOO_LARGE") {
		t.Errorf("with many escapes: %.100s", got)
	}
}

// A rounded bound must agree with the exact one for the doubles around it.
func FuzzBound(f *testing.F) {
	for _, number := range []string{"0", "-0", "0.3", "0.30000000000000001", "0.29999999999999999", "-499.99", "9007199254740993", "007.0"} {
		f.Add(number)
	}
	f.Fuzz(func(t *testing.T, number string) {
		if len(number) > 60 || strings.Trim(number, "-.0123456789") != "" {
			return
		}
		exact, ok := new(big.Rat).SetString(number)
		if !ok {
			return
		}
		nearest, _ := exact.Float64()
		for _, value := range []float64{math.Nextafter(nearest, math.Inf(-1)), nearest, math.Nextafter(nearest, math.Inf(1))} {
			asChecked, _ := new(big.Rat).SetString(strconv.FormatFloat(value, 'f', -1, 64))
			order := asChecked.Cmp(exact)
			for operator, want := range map[accessv1.Operator]bool{
				accessv1.Operator_LESS: order < 0, accessv1.Operator_AT_MOST: order <= 0,
				accessv1.Operator_GREATER: order > 0, accessv1.Operator_AT_LEAST: order >= 0,
			} {
				b, err := boundOf(operator, accessv1.ColumnType_DECIMAL, number)
				if err != nil {
					t.Fatal(err)
				}
				limit, _ := strconv.ParseFloat(b.number, 64)
				results := map[string]bool{"lt": value < limit, "lte": value <= limit, "gt": value > limit, "gte": value >= limit}
				if results[b.operator()] != want {
					t.Errorf("%v %v %s is %t, but not as %s %s", value, operator, number, want, b.operator(), b.number)
				}
			}
		}
	})
}

func TestInvalidIndexes(t *testing.T) {
	for _, c := range []struct{ store, column, field, want string }{
		{"", "id", "id", `unknown store ""`},
		{"elasticsearch", "id", "id", "expected opensearch or qdrant"},
		{"qdrant", "page_id", "id", `no template has the column "page_id": name the fields of id, ws`},
		{"qdrant", "id", "ws", "the columns id and ws both have the field ws"},
		{"opensearch", "id", "_id", "store it in a field of its own"},
		{"qdrant", "id", "", "invalid field"},
		{"qdrant", "id", "pages[].id", "invalid field"},
		{"opensearch", "id", "meta*data", "invalid field"},
		{"opensearch", "id", "metadata..id", "invalid field"},
		{"opensearch", "id", strings.Repeat("a", maxFieldBytes+1), "invalid field"},
	} {
		_, err := ParseIndex(&accessv1.SearchIndex{Store: c.store, Fields: map[string]string{c.column: c.field}}, []string{"id", "ws"})
		if reason.Of(err) != "INVALID_SEARCH_INDEX" || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
