package base

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

var update = flag.Bool("update", false, "add new problems to the files in testdata")

// TestProblems compares the errors of this package with the list of those that a snapshot may have.
// -update adds lines to the list. Never change a line. Levels below 4 store messages, so the list
// has these too.
func TestProblems(t *testing.T) {
	path := filepath.Join("testdata", "problems.txt")
	data, err := os.ReadFile(path)
	if err != nil && !*update {
		t.Fatal(err)
	}
	frozen := map[string]string{}
	for line := range strings.Lines(string(data)) {
		name, _, _ := strings.Cut(line, " ")
		frozen[name] = line
	}
	valid := regexp.MustCompile(`^[A-Z][A-Z0-9_]+(\.[A-Z0-9_]+)?$`)
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		p := problems[name]
		var samples []any
		for _, v := range p.values {
			samples = append(samples, "<"+v+">")
		}
		sample := p.With(samples...)
		line := fmt.Sprintf("%s %d (%s)\n", name, p.code, strings.Join(p.values, ", "))
		if _, ok := frozen[name]; !ok && *update {
			frozen[name] = line
			data = append(data, line...)
			if err := os.WriteFile(path, data, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		worded := strings.TrimSuffix(line, "\n") + " " + StoredError(sample, 1).Message + "\n"
		if frozen[name] != line && frozen[name] != worded {
			t.Errorf("snapshots hold this otherwise, and levels below 4 the words, too:\ngot  %swant %s", worded, frozen[name])
		}
		if !valid.MatchString(name) || strings.Contains(sample.Message, "%!") || len(sample.Metadata()) != len(p.values) {
			t.Errorf("%s is worded %s, with %v", name, sample, sample.Metadata())
		}
		delete(frozen, name)
	}
	for _, line := range frozen {
		t.Errorf("a problem is gone that snapshots may have: %s", line)
	}
}

// TestMessages has the messages that the state never stores. They may change, and so may this list.
func TestMessages(t *testing.T) {
	for _, c := range []struct {
		err     *Error
		message string
	}{
		{CheckpointNotKept.With(7, 5), "this node, at revision 7, no longer has the checkpoint of revision 5 because it loaded a snapshot or has a newer checkpoint: create a new one"},
		{CheckNotNamed.With(), "a check requires at least one resource URI and one permission"},
		{TooManyWildcards.With("u", "/a", 5), `"u" has too many wildcard grants that overlap "/a" (the limit is 5): grant on fewer resources`},
		{ResourceBeingDeleted.With("/a"), "'/a' belongs to a project that is still being deleted: retry in a moment"},
		{ProjectBeingDeleted.With("beta"), `project "beta" is still being deleted: retry in a moment`},
		{ProjectNameNotFound.With("beta"), `project "beta" does not exist`},
		{RequestIDReused.With("aa"), "remit-request-id aa was already used for a different request: generate a new one"},
		{CheckTooLarge.With(101, 100, 10_000), "the check is too large: 101 resources times 100 permissions exceeds the limit of 10000 pairs; split the check"},
		{CommandTooLarge.With(6, 5), "the request is too large: its command of 6 bytes exceeds the limit of 5; split it"},
		{RevisionNotReached.With(1, 99), "this node is at revision 1 and did not reach 99 in time: retry, or use another node"},
		{TooManyWaiting.With(5), "5 reads are already waiting for a newer revision on this node: retry, or use another node"},
	} {
		if c.err.Error() != c.message {
			t.Errorf("%s has the message\n%s\nwant\n%s", c.err.problem.name, c.err, c.message)
		}
	}
}

func TestReasons(t *testing.T) {
	all := map[string]Reason{}
	for _, r := range Reasons() {
		all[r.Name] = r
	}
	want := Reason{"API_KEY_NOT_FOUND", CodeNotFound, []string{"key", "project_name", "principal", "prefix"}}
	if got := all[want.Name]; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	for name, p := range problems {
		r := all[p.reason()]
		if r.Code != p.code || slices.ContainsFunc(p.values, func(v string) bool { return !slices.Contains(r.Values, v) }) {
			t.Errorf("%s does not fit its reason %+v", name, r)
		}
	}
}

// TestStoredErrorBytes: stored errors have limited size, and their values are valid UTF-8.
func TestStoredErrorBytes(t *testing.T) {
	long := strings.Repeat("é", 5000)
	_, refused := ValidatePattern("/\xff" + long)
	for name, err := range map[string]*Error{
		"denial":     PermissionMissing.With(long, long),
		"resource":   refused,
		"principal":  NameNotUTF8.With("principal", "\xff\xfe"+long),
		"many":       GrantTooLarge.With(long, long, long, long),
		"no problem": {Code: CodeNotFound, Message: long},
	} {
		for _, level := range []uint32{LevelOfClusters, LevelOfReasons} {
			kept, size := StoredError(err, level), 0
			for _, v := range append(kept.values, kept.Message) {
				size += len(v)
			}
			if size > maxStoredBytes+5*len("…") {
				t.Errorf("%s: level %d keeps %d bytes", name, level, size)
			}
			record := RecordOfError(kept, 0)
			if back, err := record.Error(level); err != nil || !reflect.DeepEqual(back, kept) {
				t.Errorf("%s: level %d: %+v comes back as %+v, %v", name, level, kept, back, err)
			}
		}
		for _, v := range err.Metadata() {
			if !utf8.ValidString(v) || len(v) > maxMetadataBytes+len("…") {
				t.Errorf("%s: the value %q has %d bytes, or is not valid UTF-8", name, v, len(v))
			}
		}
	}
}

// TestLimitsNeverChange has the private limit of this package. Package fsm has a test of the same name for the others.
func TestLimitsNeverChange(t *testing.T) {
	if maxStoredBytes != 512 {
		t.Errorf("bytes of a remembered error: %d, and in earlier releases 512", maxStoredBytes)
	}
}
