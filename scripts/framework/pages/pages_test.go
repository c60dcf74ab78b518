package pages

import (
	"testing"
)

const sample = "Text.\n" +
	"```sh\nnot run\n```\n" +
	"```console\n" +
	"$ first\n" +
	"one\n" +
	"    two\n" +
	"$ second \\\n" +
	"    -d 'a\n" +
	"       b'\n" +
	"$ third\n" +
	"```\n"

func TestSteps(t *testing.T) {
	steps, err := Steps(Blocks("PAGE", sample))
	if err != nil {
		t.Fatal(err)
	}
	want := []Step{
		{At: "PAGE:6", Command: "first", Output: "one\n    two\n"},
		{At: "PAGE:9", Command: "second \\\n    -d 'a\n       b'"},
		{At: "PAGE:12", Command: "third"},
	}
	if len(steps) != len(want) {
		t.Fatalf("got %d steps, want %d: %+v", len(steps), len(want), steps)
	}
	for i := range want {
		if steps[i] != want[i] {
			t.Errorf("step %d: got %+v, want %+v", i, steps[i], want[i])
		}
	}
	for _, text := range []string{"no blocks", "```console\noutput first\n```\n"} {
		if steps, err := Steps(Blocks("PAGE", text)); err == nil {
			t.Errorf("%q: got %+v, want an error", text, steps)
		}
	}
}

func TestDifference(t *testing.T) {
	for _, test := range []struct{ want, got, diff string }{
		{"allowed\n", "allowed\n", ""},
		{"allowed\n", "denied\n", "    - allowed\n    + denied\n"},
		{"allowed\n", "", "    - allowed\n"},
		{"", "allowed\n", "    + allowed\n"},
		{"a\nb\n", "a\nc\nd\n", "      a\n    - b\n    + c\n    + d\n"},
		{"ID: 5410fa52-e05f-40bf-a13d-86c642933024\n", "ID: e0c1cae6-dbe0-4fb6-9feb-a142dbf0eae7\n", ""},
		{"ID: 5410fa52-e05f-40bf-a13d-86c642933024\n", "ID: 5410fa52\n", "    - ID: <id>\n    + ID: 5410fa52\n"},
		{`{"passed":true,"token":"Ae5v"}`, `{"passed":true,"token":"BBBB"}`, ""},
		{"3 nodes formed a cluster in 0.91 s: node 2 leads\n", "3 nodes formed a cluster in 1.20 s: node 1 leads\n", ""},
		{"3 nodes formed a cluster in 0.91 s: node 2 leads\n", "2 nodes formed a cluster in 0.91 s: node 2 leads\n",
			"    - 3 nodes formed a cluster in <time>: node <n> leads\n    + 2 nodes formed a cluster in <time>: node <n> leads\n"},
		{`{"passed":true,"token":"Ae5v"}`, `{"passed":true,"token":""}`, "    - {\"passed\":true,\"token\":\"<token>\"}\n    + {\"passed\":true,\"token\":\"\"}\n"},
	} {
		if diff := Difference(test.want, test.got); diff != test.diff {
			t.Errorf("%q and %q: got\n%s\nwant\n%s", test.want, test.got, diff, test.diff)
		}
	}
}
