// Command protoc-gen-remit is protoc-gen-go, but its code registers with proto/registry instead of Go's global registry.
package main

import (
	"bytes"
	"fmt"
	"go/format"

	gengo "google.golang.org/protobuf/cmd/protoc-gen-go/internal_gengo"
	"google.golang.org/protobuf/compiler/protogen"
)

const registry = protogen.GoImportPath("github.com/remit-io/remit/proto/registry")

func main() {
	protogen.Options{}.Run(func(plugin *protogen.Plugin) error {
		plugin.SupportedFeatures = gengo.SupportedFeatures
		plugin.SupportedEditionsMinimum = gengo.SupportedEditionsMinimum
		plugin.SupportedEditionsMaximum = gengo.SupportedEditionsMaximum
		for _, file := range plugin.Files {
			if !file.Generate {
				continue
			}
			if err := generate(plugin, file); err != nil {
				return fmt.Errorf("%s: %w", file.Desc.Path(), err)
			}
		}
		return nil
	})
}

func generate(plugin *protogen.Plugin, file *protogen.File) error {
	standard := gengo.GenerateFile(plugin, file)
	standard.Skip()
	files := standard.QualifiedGoIdent(registry.Ident("Files")) // which also adds the import
	types := standard.QualifiedGoIdent(registry.Ident("Types"))
	code, err := standard.Content()
	if err != nil {
		return err
	}
	for builder, field := range map[string]string{
		"protoimpl.TypeBuilder{\n": "TypeRegistry: " + types + ",\n",
		"protoimpl.DescBuilder{\n": "FileRegistry: " + files + ",\n",
	} {
		if bytes.Count(code, []byte(builder)) != 1 {
			return fmt.Errorf("expected one %q in the code of protoc-gen-go: adapt this plugin to its version", builder)
		}
		code = bytes.Replace(code, []byte(builder), []byte(builder+field), 1)
	}
	if code, err = format.Source(code); err != nil {
		return err
	}
	_, err = plugin.NewGeneratedFile(file.GeneratedFilenamePrefix+".pb.go", file.GoImportPath).Write(code)
	return err
}
