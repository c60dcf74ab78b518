package remit

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/remit-io/remit/proto/registry"
)

// An application panics at its start if one of its own messages has a name that is in the global registry.
func TestNoProtobufNameIsGlobal(t *testing.T) {
	if _, err := registry.Types.FindMessageByName("pagination.v1.PaginationRequest"); err != nil {
		t.Fatal(err)
	}
	for file := range protoregistry.GlobalFiles.RangeFiles {
		if !isStandard(file.Package()) {
			t.Errorf("the SDK registers %s", file.Path())
		}
	}
	for message := range protoregistry.GlobalTypes.RangeMessages {
		if name := message.Descriptor().FullName(); !isStandard(name) {
			t.Errorf("the SDK registers %s", name)
		}
	}
}

func isStandard(name protoreflect.FullName) bool {
	first, _, _ := strings.Cut(string(name), ".")
	return first == "google" || first == "grpc"
}
