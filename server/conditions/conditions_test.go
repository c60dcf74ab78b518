package conditions

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
)

// In want, ⏎ separates comparisons, ? marks a doubt, and ! begins a part of an error.
var written = []struct{ text, want string }{
	{"amount<=500", "amount <= 500"},
	{"region == eu", "region = eu"},
	{"region = eu and amount <= 5", "region = eu⏎amount <= 5"},
	{"amount>=0 AND amount<=5 And region in eu, us", "amount >= 0⏎amount <= 5⏎region in eu, us"},
	{"region==eu&&tier==gold", "region = eu⏎tier = gold"},
	{"a = 1 and region in eu", "a = 1⏎region in eu"},
	{"a = 1 and Region in eu, us", "a = 1⏎Region in eu, us"},
	{"dept = Research and Development and amount ≤ 5", "dept = Research and Development⏎amount <= 5"},
	{"name = O'Brien and city = L'Aquila", "name = O'Brien⏎city = L'Aquila"},
	{"brand = acme android = 1", "!multiple comparisons"},

	{`region = "eu" and tier = 'gold'`, "region = eu⏎tier = gold"},
	{`region in "eu", us`, "region in eu, us"},
	{`query = "a and b = c"`, "query = a and b = c"},
	{`query = "a or ""b"" = c, d"`, `query = a or "b" = c, d`},
	{`title = say "a and b = c"`, `title = say "a and b = c"`},
	{`name in "Berg, Anna", ben`, "!cannot be stored"},
	{`name = " anna"`, "!cannot be stored"},
	{`name = ""`, "!invalid condition"},

	{"dept = Research and Development in Europe", "dept = Research and Development in Europe"},
	{"title = Trick or Treat", "title = Trick or Treat"},
	{"state = OR", "state = OR"},
	{"state in WA, OR, CA", "state in WA, OR, CA"},
	{"dn = CN=anna, OU=eng", "dn = CN=anna, OU=eng"},
	{"url = /a?x=1&y=2", "url = /a?x=1&y=2"},
	{"from = Anna Berg <anna@example.com>", "from = Anna Berg <anna@example.com>"},
	{"dept = R&D (Berlin)", "dept = R&D (Berlin)"},

	{"region = eu or region = us", `!contains "or"`},
	{"region = eu OR (amount < 5)", `!contains "or"`},
	{"region=eu||region=us", `!contains "or"`},
	{"region = eu || us", `!contains "or"`},
	{"a = 1 and b = 2 or c = 3", `!contains "or"`},
	{"region = eu, amount <= 5", "!multiple comparisons"},
	{"region in eu, us; tier in a, b", "!multiple comparisons"},
	{"region=eu&tier=gold", "!multiple comparisons"},
	{"region = eu amount <= 5", "!multiple comparisons"},
	{"a = 1 and not b = 2", "!invalid condition"},
	{"a = 1 and !(b = 2)", "!invalid condition"},
	{"a = 1 and b != 2", "a = 1⏎b != 2"},
	{"a = 1 and b < 2", "a = 1⏎b < 2"},
	{"a = 1 and b not in x", "a = 1⏎b not in x"},
	{"a = 1 and(b = 2)", "!invalid condition"},
	{"(a = 1) and (b = 2)", "!invalid condition"},
	{"not a = 1", "!invalid condition"},
	{"a = " + strings.Repeat("x", maxText), "!exceeds the limit of 4096"},

	{"a != x and author is principal and b is not $c and d<$e", "a != x⏎author is principal⏎b is not $c⏎d < $e"},
	{`a != "x or y" and b not in "principal", z`, "a != x or y⏎b not in principal, z"},
	{"title = War and Peace is long", "title = War and Peace is long"},
	{"author = $principal", "author = $principal?"},
	{"a in x, $b", "a in x, $b?"},
	{`a = "$b"`, "a = $b"},
	{"price = $5", "price = $5"},
	{"a != x or author is principal", `!contains "or"`},
	{"a != x, y", "!region not in eu, us"},
	{"a != x and Status is draft", "!with the string"},
	{"author != principal", "!author is not principal"},
	{"status is published", "!status = published"},

	{"ip within 10.0.0.0/8,fd00::/8 and ip not within ::1 && mfa = true", "ip within 10.0.0.0/8, fd00::/8⏎ip not within ::1⏎mfa = true"},
	{`mfa = true and IP within "fd00::/8", '10.1.2.3'`, "mfa = true⏎IP within fd00::/8, 10.1.2.3"},
	{"title = Signed and Delivered within 30 days", "title = Signed and Delivered within 30 days"},
	{"mfa = true and ip within 10.1.2.3/8", "!write 10.0.0.0/8"},
	{"mfa = true or ip within 10.0.0.0/8", `!contains "or"`},
	{"mfa = true, ip within 10.0.0.0/8", "!multiple comparisons"},
	{"mfa = true and ip within office", "mfa = true and ip within office?"},

	{"region = eu or us", "region = eu or us?"},
	{"region = EU or US", "region = EU or US?"},
	{"region = eu, us", "region = eu, us?"},
	{"region = eu|us", "region = eu|us?"},
	{"region = not eu", "region = not eu?"},
	{"region = eu and verified", "region = eu and verified?"},
	{"region = eu and", "region = eu and?"},
	{"region = eu)", "region = eu)?"},
}

func TestParse(t *testing.T) {
	for _, test := range written {
		all, err := Parse(test.text)
		if part, fails := strings.CutPrefix(test.want, "!"); fails {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%.80s: %v, %v; want an error with %q", test.text, all, err, part)
			}
			continue
		}
		var got []string
		for _, c := range all {
			got = append(got, c.Text+strings.Repeat("?", min(len(c.Doubt), 1)))
		}
		if err != nil || strings.Join(got, "⏎") != test.want {
			t.Errorf("%s: %q, %v; want %s", test.text, got, err, test.want)
		}
	}
}

// FuzzFormat checks that whatever a node can have stored survives an export.
func FuzzFormat(f *testing.F) {
	for _, test := range written {
		f.Add(test.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Parse(text)
		c, err := fsm.ParseCondition(text)
		if err != nil {
			return
		}
		if all, err := Parse(Format(c.String())); err != nil || len(all) != 1 || all[0].Text != c.String() || all[0].Doubt != "" {
			t.Errorf("%q is written as %q, and read as %v, %v", c, Format(c.String()), all, err)
		}
	})
}
