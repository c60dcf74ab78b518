package fsm

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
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

// goldenStepsOfDeployments migrate one deployment, and create another. They are of the same level as goldenStepsOfWriters, and follow those.
func goldenStepsOfDeployments() []goldenStep {
	s := goldenScope
	pay, clerk, other := ID{0x34, 3}, ID{0x34, 4}, ID{0x34, 5}
	const earlier = `display_name false "" "" "" "mapping"
grant true "group:staff" "/books" "viewer" ""
permission false "" "" "books.read" ""
`
	billing := &UpdateDeployment{Scope: s, Name: "billing", Version: &FilesVersion{PolicyDigest: "p1", MappingDigest: "m1", IsUnfinished: true}, Added: []Declaration{
		permissionDeclaration("books.pay"), roleDeclaration("bookkeeper"), roleDeclaration("bookkeeper").With(PermissionPart + "books.pay"),
		{Kind: "grant", Name: "bookkeeper", Principal: Everyone, Resource: "/books", IsRole: true},
	}}
	steps := []goldenStep{{transactionOf(cursorsOfLevel33(s, earlier)...), ""}}
	return append(steps, []goldenStep{
		{transactionOf(billing, &PutPermission{s, pay, "books.pay", "", nil}, &PutRole{s, clerk, "bookkeeper", "", []ID{pay}, nil, nil}), ""},
		{&UpdateDeployment{Scope: s, Name: "billing", Added: []Declaration{permissionDeclaration("books.read")}}, DeclaredRecordReason},
		{&PutPermission{s, other, "books.burn", "", nil}, ""},
		{&UpdateRole{s, clerk, "", "", []ID{pay, other}, nil, nil}, DeclaredRecordReason},
		{&UpdateRole{s, clerk, "", "", nil, nil, nil}, ""},
		{&UpdateDeployment{Scope: s, Name: "retired"}, ""},
		{&UpdateDeployment{Scope: s, Name: "retired", Deleted: true}, ""},
	}...)
}

func goldenStateOfDeployments(t testing.TB) *State {
	return stateAfterSteps(t, goldenStateOfWriters(t), goldenStepsOfDeployments(), 0xc1)
}

// A namedLog is a golden log, with the name of its file.
type namedLog struct {
	name     string
	level    uint32
	commands []*Command
}

// goldenLogs are in the order of their levels. A level has a further one if it got commands after its log was frozen.
func goldenLogs(t *testing.T) (all []namedLog) {
	for level := uint32(1); level <= MaxLevel; level++ {
		commands := goldenLog(t, level)
		all = append(all, namedLog{fmt.Sprint("log_of_level_", level), level, commands})
		if level == base.LevelOfDeployments {
			commands = slices.Concat(commands, goldenLogOfSteps(goldenStepsOfDeployments(), 0xc1))
			all = append(all, namedLog{"log_of_deployments", level, commands})
			commands = slices.Concat(commands, goldenLogOfSteps(goldenStepsOfLagBounds(), 0xc2))
			all = append(all, namedLog{"log_of_lag_bounds", level, commands})
			commands = slices.Concat(commands, goldenLogOfSteps(goldenStepsOfNodeEvents(), 0xc3))
			all = append(all, namedLog{"log_of_node_events", level, commands})
			commands = slices.Concat(commands, goldenLogOfSteps(goldenStepsOfLimitedLinks(), 0xc4))
			all = append(all, namedLog{"log_of_limited_links", level, commands})
		}
	}
	return all
}
