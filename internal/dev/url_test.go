package dev

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFindURL(t *testing.T) {
	for _, c := range []struct{ flag, variable, local, shared, want, wantSource string }{
		{"a", "b", "c", "d", "a", "--database"},
		{"", "b", "c", "d", "b", "DATABASE_URL in the environment"},
		{"", "", "c", "d", "c", "DATABASE_URL in .env.local"},
		{"", "", "", "d", "d", "DATABASE_URL in .env"},
		{"", "", "", "", "", ""},
	} {
		dir := t.TempDir()
		t.Chdir(dir)
		t.Setenv("REMIT_DATABASE", "production")
		t.Setenv(urlVariable, c.variable)
		save(t, filepath.Join(dir, ".env.local"), "DATABASE_URL="+c.local)
		save(t, filepath.Join(dir, ".env"), "DATABASE_URL="+c.shared)
		got, source := findURL(t.Context(), c.flag, ".")
		if got != c.want || source != c.wantSource {
			t.Errorf("%+v: got %q from %q", c, got, source)
		}
	}
}

func save(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestURLInEnvFile(t *testing.T) {
	for text, want := range map[string]string{
		"DATABASE_URL=a":                     "a",
		"\ufeffDATABASE_URL=a\r\n":           "a",
		"  export DATABASE_URL = a # a note": "a",
		`DATABASE_URL="host=a dbname=b" # c`: "host=a dbname=b",
		"DATABASE_URL='a#b'":                 "a#b",
		"DATABASE_URL=a\nDATABASE_URL=b":     "b",
		"DATABASE_URL=a\n# DATABASE_URL=b":   "a",
		"DATABASE_URL=\nOTHER=b":             "",
		"PROD_DATABASE_URL=a":                "",
		"DATABASE_URL_PROD=a":                "",
		"REMIT_DATABASE=a":                   "",
	} {
		if got := urlInEnvFile(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
