// Package registry has the descriptors and types of remit's protobuf messages.
//
// They are not in Go's global registry, which panics if two files declare one name: an application that imports the SDK may well have
// its own pagination.v1.PaginationRequest.
package registry

import (
	"errors"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// The generated packages fill these as they are initialized. Afterwards they are only read.
var (
	Files = new(FileRegistry)
	Types = new(protoregistry.Types)
)

// A FileRegistry has remit's files, and finds all others in the global registry, such as the well-known types that they import.
type FileRegistry struct{ protoregistry.Files }

// FindFileByPath implements protodesc.Resolver.
func (r *FileRegistry) FindFileByPath(path string) (protoreflect.FileDescriptor, error) {
	file, err := r.Files.FindFileByPath(path)
	if errors.Is(err, protoregistry.NotFound) {
		return protoregistry.GlobalFiles.FindFileByPath(path)
	}
	return file, err
}

// FindDescriptorByName implements protodesc.Resolver.
func (r *FileRegistry) FindDescriptorByName(name protoreflect.FullName) (protoreflect.Descriptor, error) {
	descriptor, err := r.Files.FindDescriptorByName(name)
	if errors.Is(err, protoregistry.NotFound) {
		return protoregistry.GlobalFiles.FindDescriptorByName(name)
	}
	return descriptor, err
}
