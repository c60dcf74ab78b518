package main

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	_ "github.com/remit-io/remit/proto/access/v1"
	_ "github.com/remit-io/remit/proto/changes/v1"
	_ "github.com/remit-io/remit/proto/cluster/v1"
	_ "github.com/remit-io/remit/proto/history/v1"
	_ "github.com/remit-io/remit/proto/identity/v1"
	_ "github.com/remit-io/remit/proto/mappings/v1"
	_ "github.com/remit-io/remit/proto/organisation/v1"
	_ "github.com/remit-io/remit/proto/permio/organisation/v1"
	_ "github.com/remit-io/remit/proto/permio/permissions/v1"
	_ "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/registry"
	_ "github.com/remit-io/remit/proto/replica/v1"
	_ "github.com/remit-io/remit/proto/usage/v1"
)

// TestCalls: today's protos know every call and field of the examples. A release leaves out what it does not know, and
// would leave out a mistake, too.
func TestCalls(t *testing.T) {
	methods := map[string]protoreflect.MethodDescriptor{}
	registry.Files.RangeFiles(func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			for k := range f.Services().Get(i).Methods().Len() {
				m := f.Services().Get(i).Methods().Get(k)
				methods[nameOf(m)] = m
			}
		}
		return true
	})
	tried := 0
	for _, name := range []string{"write", "read", "more", "wrong", "delete"} {
		lines := section(name)
		if len(lines) == 0 {
			t.Errorf("calls.txt has no section %s", name)
		}
		for _, line := range lines {
			words, body, _ := strings.Cut(line, " {")
			if strings.Contains(words, " ") {
				continue // a path, or whose key is used
			}
			tried++
			if methods[words] == nil {
				t.Errorf("no service has %s", words)
			} else if err := protojson.Unmarshal([]byte("{"+body), dynamicpb.NewMessage(methods[words].Input())); err != nil {
				t.Errorf("%s: %v", line, err)
			}
		}
	}
	if tried < 100 {
		t.Errorf("calls.txt has %d calls alone", tried)
	}
}
