package base

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/index"
)

// TestStoredMessages pins every message that levels below 4 can store, as release c100ae5e words it. A different byte
// would make the digests of a mixed-version cluster differ. -update adds new problems. Never change a line.
func TestStoredMessages(t *testing.T) {
	samples := map[string]*Error{}
	for name, p := range problems {
		var values []any
		for _, v := range p.values {
			values = append(values, "<"+v+">")
		}
		if p.code != CodeUnavailable {
			samples[name] = p.With(values...)
		}
	}
	for _, problem := range []index.URIProblem{
		index.NotAbsolute, index.TooLong, index.NotUTF8, index.ControlCharacter, index.TooManySegments, index.EmptySegment,
		index.DotSegment, index.WildcardNotHere, index.WildcardNotAlone,
	} {
		samples[UriWrong.name+"/"+string(problem)] = InvalidURI(&index.URIError{URI: "<resource>", Problem: problem, Value: "<value>"})
	}
	samples[UriWrong.name+"/cut"] = InvalidURI(&index.URIError{URI: "/" + strings.Repeat("é", 200), Problem: index.TooLong, Value: "<value>"})

	path := filepath.Join("testdata", "stored_messages.txt")
	data, err := os.ReadFile(path)
	if err != nil && !*update {
		t.Fatal(err)
	}
	pinned := map[string]string{}
	for line := range strings.Lines(string(data)) {
		name, message, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		pinned[name] = message
	}
	for _, name := range slices.Sorted(maps.Keys(samples)) {
		for level := range uint32(MaxLevel + 1) {
			got := StoredError(samples[name], level).Message
			want, known := pinned[name]
			switch {
			case level >= LevelOfReasons:
				want = "" // these levels store the problem and its values
			case !known && *update:
				want, pinned[name], data = got, got, fmt.Appendf(data, "%s %s\n", name, got)
			}
			if got != want {
				t.Errorf("level %d stores %s as\n%s\nwant\n%s", level, name, got, want)
			}
		}
	}
	if *update {
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
