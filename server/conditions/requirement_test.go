package conditions

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func TestWhiteSpaceDoesNotMatter(t *testing.T) {
	want := []string{"status != archived", "tier not in free, trial", "author is principal"}
	for _, space := range []string{" ", "  ", "\t", "\n", "\r\n", " \n  ", "\u00a0", "\u2003"} {
		text := space + strings.ReplaceAll(strings.Join(want, " and "), " ", space) + space
		if got, err := ParseStrictly(text); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	if got, err := ParseStrictly(strings.Join(want, "\n") + "\n"); !slices.Equal(got, want) {
		t.Errorf("one per line: got %q, %v", got, err)
	}
	for _, text := range []string{"name = Anna  Berg", "name = Anna\u00a0Berg"} {
		if got, err := ParseStrictly(text); !slices.Equal(got, []string{text}) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

func TestOfRole(t *testing.T) {
	for _, text := range []string{
		"status != archived and tier != free", "status != archived && tier != free", "status != archived, deleted", "status != a and Region in eu",
		"region = eu or us", "owner = $principal", "author != principal", "status != a\u00a0and\u00a0tier != free",
	} {
		if stored, err := OfRole([]string{text}, nil); err == nil {
			t.Errorf("%q is stored as %q", text, stored)
		}
	}
	for text, want := range map[string]string{
		"dept = Research and Development": "dept = Research and Development", `status != "a, b"`: "status != a, b", "mfa\t= true\n": "mfa = true",
		"amount <= 5 and region = eu": "amount <= 5|region = eu", "nonsense": "nonsense",
	} {
		if stored, err := OfRole([]string{text}, nil); strings.Join(stored, "|") != want || err != nil {
			t.Errorf("%q: got %q, %v", text, stored, err)
		}
	}
}

// requirements has the canonical text of each, which is empty for an invalid one.
var requirements = map[string]string{
	"plan on /ws/*": "plan on /ws/*", "plan on /a b": `plan on "/a b"`, "mfa=true": "(mfa = true)", "if mfa = true": "(mfa = true)",
	"(a=1 && b is principal)\n OR p on /ws/* or q": "(a = 1 and b is principal) or p on /ws/* or q",
	`(a = "x) or (b = 1")`:                         `(a = "x) or (b = 1")`,
	"a = 1 or b = 2":                               "", "a = 1 or p": "", "p or a = 1": "", "(a = 1) and p": "", "p or": "", "()": "", "(a = 1": "", "p, q": "",
	"s != archived tier in pro": "", "s not in a\nb": "", "s != a # old": "", "s != “a”": "", "s != a;": "", "s != a\u200b": "", "mfa = true on /ws/*": "",
	"p on /a and mfa = true": "", "p on /a or(b = 1)": "p on /a or (b = 1)",
	"((a = 1) or p)": "", "a != 1, 2": "", "p on": "", "p or.q": "", "": "", strings.Repeat("p or ", 16) + "p": "",
}

func TestParseRequirement(t *testing.T) {
	for text, want := range requirements {
		if got, err := ParseRequirement(text); got.String() != want || (err == nil) == (want == "") {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}

// What a node returns means the same when a client writes it back, with all fields or only the released ones.
func FuzzRequirement(f *testing.F) {
	for text := range requirements {
		f.Add(text, "Region in eu", "/a or b")
	}
	f.Add("a != x", "b = it's (not) so, \"really", `/a='b`)
	f.Fuzz(func(t *testing.T, text, condition, pattern string) {
		r, err := ParseRequirement(text)
		c, invalid := fsm.ParseCondition(condition)
		if pattern, _ = index.ParsePattern(pattern); err != nil || invalid != nil || len(r) > 10 || c.Name == "z" {
			return
		}
		r = append(r, fsm.Alternative{Name: "p", On: pattern}, fsm.Alternative{Conditions: []string{"z != 1", c.String(), "z is principal"}})
		for _, m := range []*permissionsv1.Requirement{r.Message(), {Permission: r.String()}} {
			if again, err := RequirementOf(m); !reflect.DeepEqual(again, r) {
				t.Fatalf("%q is read as %q, %v", r, again, err)
			}
		}
	})
}
