package fsm

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"slices"
	"testing"
)

// cursorsOfLevel33 stores declarations as that release's remit deploy did.
func cursorsOfLevel33(s Scope, lines string) (all []Body) {
	var compressed bytes.Buffer
	writer, _ := gzip.NewWriterLevel(&compressed, gzip.NoCompression) // whose output does not depend on Go's release
	_, _ = writer.Write([]byte(lines))
	_ = writer.Close()
	for part := range slices.Chunk(base64.StdEncoding.AppendEncode(nil, compressed.Bytes()), 128) {
		all = append(all, &SetCursor{s, fmt.Sprint("deployment.declared.1.", len(all)), "", string(part)})
	}
	return append(all, &SetCursor{s, "deployment.declared", "", fmt.Sprintf("1 1 %d HOLDER", len(all))})
}

// goldenStateOfDeployments has a migrated deployment and a new one.
func goldenStateOfDeployments(t testing.TB) *State {
	s := goldenScope
	pay, clerk, other := ID{0x34, 3}, ID{0x34, 4}, ID{0x34, 5}
	const earlier = `display_name false "" "" "" "mapping"
grant true "group:staff" "/books" "viewer" ""
permission false "" "" "books.read" ""
`
	billing := &UpdateDeployment{Scope: s, Name: "billing", Version: &FilesVersion{"p1", "m1", true}, Added: []Declaration{
		permissionDeclaration("books.pay"), roleDeclaration("bookkeeper"), roleDeclaration("bookkeeper").With(PermissionPart + "books.pay"),
		{Kind: "grant", Name: "bookkeeper", Principal: Everyone, Resource: "/books", IsRole: true},
	}}
	steps := []goldenStep{{transactionOf(cursorsOfLevel33(s, earlier)...), ""}}
	steps = append(steps, []goldenStep{
		{transactionOf(billing, &PutPermission{s, pay, "books.pay", "", nil}, &PutRole{s, clerk, "bookkeeper", "", []ID{pay}, nil}), ""},
		{&UpdateDeployment{Scope: s, Name: "billing", Added: []Declaration{permissionDeclaration("books.read")}}, DeclaredRecordReason},
		{&PutPermission{s, other, "books.burn", "", nil}, ""},
		{&UpdateRole{s, clerk, "", "", []ID{pay, other}, nil}, DeclaredRecordReason},
		{&UpdateRole{s, clerk, "", "", nil, nil}, ""},
		{&UpdateDeployment{Scope: s, Name: "retired"}, ""},
		{&UpdateDeployment{Scope: s, Name: "retired", Deleted: true}, ""},
	}...)
	return stateAfterSteps(t, goldenStateOfWriters(t), steps, 0xc1)
}
