package conditions

import (
	"slices"
	"strings"
	"testing"
)

func TestPatternsNeedQuotes(t *testing.T) {
	for kind, values := range map[string][]string{
		"an IP range":          {"10.0.0.0/8", "2001:db8::/32", "10.0.0.0/255.0.0.0", "10.0.0.1-10.0.0.9", "10.0.0.1-9", "192.168.x.x"},
		"a numeric range":      {"1..10", "1-10", "18-65", "100-500", "200-299", "1024-65535", "0.5-1.5", "1 to 5", "3 - 7", "18+", "5.."},
		"a time range":         {"09:00-17:00", "2027-01-01..2027-12-31"},
		"a placeholder":        {"${owner}", "user:{{id}}"},
		"a regular expression": {"^admin", ".*@rival.com", ".+@rival.com", `rival\.com`, "rival.com$", `v\d+`, "eu-(west|east)", "/^a/", "~ rival", "a[0-9]+"},
		"a wildcard pattern":   {"*", "*@rival.com", "/docs/**", "10.0.*", "file?.txt", "eu-?", "user?", "node[1-3]", "eu-{west,east}"},
		"a LIKE pattern":       {"%", "%@rival.com", "admin%", "%acme.com", "10.0.%", "a%z"},
		"a domain suffix":      {"@rival.com", "@rival.de", ".rival.com"},
	} {
		for _, value := range values {
			if _, err := ParseStrictly("x = " + value); err == nil || !strings.Contains(err.Error(), " looks like "+kind) {
				t.Errorf("%s: got %v, want an error about %s", value, err, kind)
			}
			stored := "x != " + value
			if got, err := ParseStrictly(Format(stored)); err != nil || Format(stored) == stored || !slices.Equal(got, []string{stored}) {
				t.Errorf("%s is written as %s, and read as %q, %v", stored, Format(stored), got, err)
			}
		}
	}
	for _, value := range []string{
		"eu", "eu-west-1", "anna+x@example.com", "10.1.2.3", "fe80::1%eth0", "2027-01-05", "2027-01", "2026-27", "2029-2030", "555-1234", "12345-6789",
		"2027-01-05T09:00:00-05:00", "09:00", "-12.50", "1.2.3", "1.2.3-4", "1/2", "24/7", "50%", "100% cotton", "a%20b", "caf%c3%a9", "C++", "US$", "$5",
		"https://example.com/a?b=1&c=2", "Ready?", "Is it done?", "/docs/1/", "~/docs", "../a", `CORP\dave`, `C:\windows\system32`, "auth0|123",
		"items[0]", "Sales (EU)", "snake_case", "@anna", ".tar.gz", "application/ld+json", "+4930123", "550e8400-e29b-41d4-a716-446655440000",
	} {
		if got := patternOf(value); got != "" {
			t.Errorf("%s: %q", value, got)
		}
	}

	for text, want := range map[string]string{
		"ip within 10.0.0.0/8 and ip not within fd00::/8": "",
		`ip not in "10.0.0.0/8", 127.0.0.1`:               "",
		`ip not in "10.0.0.0/8", fc00::/7`:                "fc00::/7 looks like an IP range",
		"ip not in 127.0.0.1,10.0.0.0/8":                  "so every other value meets the condition; to compare IP addresses, write 'ip not within 127.0.0.1, 10.0.0.0/8'",
		"age=18-65":                                       "so only that exact text matches; compare numbers with >= and <=",
		"ip = 192.168.x.x":                                "use CIDR ranges as in 'ip within 10.0.0.0/8'",
	} {
		if _, err := ParseStrictly(text); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestExcludedValuesAreSuspectedSooner(t *testing.T) {
	for _, value := range []string{
		"@rival.dev", "@Rival.COM", ".rival.co.uk", "10/8", "192.168.0/24", "10.x.x.x", "fd00::1-fd00::ff", "09-17", "22-06", "9am-5pm",
		"1024-49151", "2020-2024", "principal.id", "Principal", "auth0|123",
	} {
		stored := "x != " + value
		if _, err := ParseStrictly(stored); err == nil {
			t.Errorf("%s is accepted", stored)
		}
		if got, err := ParseStrictly(Format(stored)); err != nil || !slices.Equal(got, []string{stored}) {
			t.Errorf("%s is written as %s, and read as %q, %v", stored, Format(stored), got, err)
		}
	}
	for _, text := range []string{"x = 555-1234", "x = auth0|123", "x in auth0|1, auth0|2", "x != 2027-01", "x != @anna", "x != a@rival.dev"} {
		if _, err := ParseStrictly(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// Earlier releases wrote a stored requirement without quotes around patterns.
func TestRequoted(t *testing.T) {
	for text, want := range map[string]string{
		"doc.read":                           "doc.read",
		"(ip within 10.0.0.0/8)":             "(ip within 10.0.0.0/8)",
		"(ip not in 10.0.0.0/8) or doc.read": `(ip not in "10.0.0.0/8") or doc.read`,
	} {
		if got := Requoted(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
