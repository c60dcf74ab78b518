package mapping

import (
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
)

func conditionTemplate(t testing.TB, text string) *template {
	parsed, err := parseTemplate(text, conditionsSlot, "")
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func always(value string) func(string) []byte {
	return func(string) []byte { return []byte(value) }
}

// In want, ⏎ separates comparisons, and ! begins a part of an error.
func TestValuesInConditions(t *testing.T) {
	for _, c := range []struct{ template, value, want string }{
		{"region = {v}", "North America", "region = North America"},
		{`region = "{v}"`, `say "hi"`, `region = say "hi"`},
		{"region = {v}", "eu and tier = gold", "region = eu and tier = gold"},
		{"region != {v}", "eu or region = us", "region != eu or region = us"},
		{"region = {v} and mfa = true", "a, b", "region = a, b⏎mfa = true"},
		{"region != {v}", "principal", "region != principal"},
		{"region = {v}", "$other", "region = $other"},
		{"region in eu, {v}", "South Asia", "region in eu, South Asia"},
		{"team = t-{v}", "and", "team = t-and"},
		{"{v} = 1", "tier", "tier = 1"},
		{"amount <= {v}", "-12.50", "amount <= -12.50"},
		{"ip within {v}", "10.0.0.0/8", "ip within 10.0.0.0/8"},
		{"mfa = true and ip within {v}", "fe::", "mfa = true⏎ip within fe::"},
		{"author is {v}", "principal", "author is principal"},
		{"{v}", "a = 1 and b = 2", "a = 1⏎b = 2"},
		{"ip not in 10.0.0.0/8 and tier != {v}", "free", "ip not in 10.0.0.0/8⏎tier != free"}, // a finding, but it may be deployed
		{`email != "{v}"`, "*@rival.com", "email != *@rival.com"},
		{"title = {v}", "what?", "title = what?"},

		{"email != {v}", "*@rival.com", "!looks like a wildcard pattern"},
		{"ip not in {v}", "10.0.0.0/8", "!ip not within 10.0.0.0/8"},
		{"{v}", "ip not in 10.0.0.0/8", "!ip not within 10.0.0.0/8"},
		{"region in {v}", "eu, us", "!cannot be stored"},
		{"region = {v}", " eu", "!cannot be stored"},
		{"region = {v}", "", "!is empty"},
		{"region = {v}", "eu\nmfa = true", "!invalid condition"},
		{"region = {v}", "= eu", "!invalid condition"},
		{"region != {v}", "$other", "!$other"},
		{"amount <= {v}", "$other", "!$other"},
		{"amount <= {v}", "5 and a = 1", "!cannot be an operator or a comparison"},
		{"{v} = 1", "a = 1 and b", "!cannot be stored"},
		{"amount {v} 5", "<=", "!cannot be an operator"},
		{"mfa = true and ip within {v}", "office", "!an IP range"},
		{"mfa = true and amount <{v}", "much", "!a number"},
	} {
		all, err := conditionTemplate(t, c.template).comparisons(always(c.value))
		part, fails := strings.CutPrefix(c.want, "!")
		if fails && (err == nil || !strings.Contains(err.Error(), part)) || !fails && (err != nil || strings.Join(all, "⏎") != c.want) {
			t.Errorf("%s with %q: got %q and %v, want %s", c.template, c.value, all, err, c.want)
		}
	}
}

func TestListsInConditions(t *testing.T) {
	for _, c := range []struct {
		template string
		operands []string
		want     string
	}{
		{"region in {v:list}", []string{"North America", "eu"}, "region in North America, eu"},
		{"ip not within {v:list}", []string{"10.0.0.0/8", "::1"}, "ip not within 10.0.0.0/8, ::1"},
		{"ip not in {v:list}", []string{"10.0.0.0/8"}, "looks like an IP range"},
		{`path not in "{v:list}"`, []string{"*", "a"}, "path not in *, a"},
		{"region not in {v:list}", nil, ""},
		{"region in {v:list}", nil, errNeverMet.Error()},
		{"region in {v:list}", []string{"eu, us"}, "cannot be stored"},
		{"ip within {v:list}", []string{"office"}, "office"},
	} {
		all, err := conditionTemplate(t, c.template).comparisonWith(c.operands)
		if err == nil && strings.Join(all, "") != c.want || err != nil && (c.want == "" || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s with %q: got %q and %v, want %s", c.template, c.operands, all, err, c.want)
		}
	}
}

// Whatever a value is, it is the operand of the template's own comparison, or the row is bad.
func FuzzConditionValue(f *testing.F) {
	for _, seed := range []string{"North America", "5", "1.2.3.4", "a and b = c", "principal", "$x", `"`, "a, b", "or", "=1"} {
		f.Add(seed)
	}
	operators := map[string]fsm.Operator{
		"=": fsm.Equal, "!=": fsm.NotEqual, "in": fsm.In, "not in": fsm.NotIn, "<": fsm.Less, ">=": fsm.AtLeast, "within": fsm.Within,
	}
	templates := map[*template]fsm.Operator{}
	for text, operator := range operators {
		templates[conditionTemplate(f, "first = 1 and name "+text+" {v} and last != 2")] = operator
	}
	f.Fuzz(func(t *testing.T, value string) {
		for template, operator := range templates {
			all, err := template.comparisons(always(value))
			if err != nil {
				continue
			}
			if len(all) != 3 || all[0] != "first = 1" || all[2] != "last != 2" {
				t.Fatalf("%s with %q has become %q", template.text, value, all)
			}
			c, err := fsm.ParseCondition(all[1])
			if err != nil || c.Name != "name" || c.Operator != operator || !slices.Equal(c.Operands, []string{value}) {
				t.Fatalf("%s with %q has become %+v, %v", template.text, value, c, err)
			}
		}
	})
}

// What a template yields, its pattern must own. Otherwise no audit would ever delete it.
func FuzzTemplate(f *testing.F) {
	f.Add("./doc/{id}", "a/b", uint8(resourceSlot))
	f.Add("role:{id}@.", "x", uint8(roleSlot))
	f.Add("region in {regions:list}", "eu", uint8(conditionsSlot))
	f.Add("a = {x} and {y} < 5", "b c", uint8(conditionsSlot))
	f.Fuzz(func(t *testing.T, text, value string, number uint8) {
		s := slot(number) % slotCount
		template, err := parseTemplate(text, s, "/ws/{ws}")
		if err != nil {
			return
		}
		if s == conditionsSlot {
			requireStoredForm(t, template, value)
			return
		}
		yielded, err := template.render(always(value))
		if err != nil || s >= untilSlot || !isOrdinaryText(text+value) {
			return
		}
		r, err := newRule(&Rule{Kind: "grant", Fields: map[string][]string{"on": {text}}}, "/ws/{ws}")
		if s == resourceSlot && err == nil && !r.patterns[s][0].MatchString(yielded) {
			t.Fatalf("%q yields %q, which its pattern does not match", text, yielded)
		}
		if s == resourceSlot && !strings.Contains(text, ":path}") && strings.Count(yielded, "/") != strings.Count(shapeOf(template), "/") {
			t.Fatalf("%q with %q has gained a segment: %q", text, value, yielded)
		}
	})
}

// isOrdinaryText excludes what no name can have.
func isOrdinaryText(text string) bool {
	return strings.ToValidUTF8(text, "") == text && !strings.Contains(text, "\n")
}

func requireStoredForm(t *testing.T, template *template, value string) {
	all, err := template.comparisons(always(value))
	if len(template.parts) > 0 && template.parts[0].isList() {
		all, err = template.comparisonWith([]string{value})
	}
	if err != nil {
		return
	}
	for _, text := range all {
		if c, err := fsm.ParseCondition(text); err != nil || c.String() != text || strings.Contains(text, standInPrefix) {
			t.Fatalf("%q with %q yields %q, which a node does not store as it is: %v", template.text, value, text, err)
		}
	}
}
