package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

const (
	raft     = "github.com/hashicorp/raft"
	raftBolt = "github.com/hashicorp/raft-boltdb"
	bbolt    = "go.etcd.io/bbolt"
	wire     = "google.golang.org/protobuf/encoding/protowire"
	btree    = "github.com/tidwall/btree"
	msgpack  = "github.com/vmihailenco/msgpack"
	grpc     = "google.golang.org/grpc"
	protobuf = "google.golang.org/protobuf"
	rpcTypes = "google.golang.org/genproto/googleapis/rpc"
	uuid     = "github.com/google/uuid"
	xsync    = "golang.org/x/sync"
	norm     = "golang.org/x/text/unicode/norm"
	jose     = "github.com/go-jose/go-jose/v4"
	xsys     = "golang.org/x/sys"
)

// A room is a folder with everything below it that is no room of its own.
type room struct {
	folder string
	// rooms of the module that it may import, beside itself.
	rooms []string
	// testRooms is what its tests may import beyond that.
	testRooms []string
	// modules is what it may import from outside, by path prefix.
	modules []string
	// testModules is what its tests may import from outside beyond that.
	testModules []string
	// onlyTests means that only tests may import it.
	onlyTests bool
	// anyTest lets the tests of every other package import it.
	anyTest bool
	// everything lifts these lists.
	everything bool
	// refused lists packages of the standard library that its code may not
	// import; its tests may.
	refused []string
}

// nondeterministic is what apply must not use: it has to come to the same state on every node and on every replay.
var nondeterministic = []string{"time", "math/rand", "crypto/rand", "net", "os", "syscall"}

// rooms is the house. A folder that is not below one of these is refused.
var rooms = []room{
	// The benchmarks measure the index against other people's trees.
	{folder: "index", testModules: []string{btree, "github.com/hashicorp/go-immutable-radix"}},
	{folder: "index/sqlfilter", rooms: []string{"index", "proto"}, testModules: []string{protobuf}},
	{
		folder:  "fsm",
		rooms:   []string{"fsm/history", "fsm/internal/codec", "fsm/internal/delta", "fsm/internal/eval", "fsm/internal/packed", "fsm/internal/visible", "index"},
		modules: []string{msgpack, btree, wire},
		refused: nondeterministic,
	},
	{folder: "fsm/history"},
	{folder: "fsm/internal/codec", modules: []string{msgpack}, refused: nondeterministic},
	{folder: "fsm/internal/eval", rooms: []string{"fsm/internal/packed", "index"}, modules: []string{btree}, refused: nondeterministic},
	{folder: "fsm/internal/delta"},
	{folder: "fsm/internal/packed"},
	{folder: "fsm/internal/visible", refused: nondeterministic, testModules: []string{norm}},
	{folder: "cluster/clustertest", modules: []string{uuid}, onlyTests: true},
	{
		folder: "cluster/disk", testRooms: []string{"cluster/clustertest"},
		modules: []string{raft, raftBolt, bbolt, "github.com/hashicorp/go-hclog", uuid},
	},
	{
		folder: "cluster/gossip", rooms: []string{"cluster/limit", "cluster/wire", "proto"}, testRooms: []string{"cluster/clustertest"},
		modules: []string{"github.com/hashicorp/memberlist", "github.com/hashicorp/go-msgpack", protobuf, uuid},
	},
	{folder: "cluster/limit"},
	{folder: "cluster/mismatch", rooms: []string{"cluster/disk", "proto"}, modules: []string{uuid}},
	{folder: "cluster/textfile", modules: []string{"golang.org/x/text"}},
	{
		folder: "cluster/wire", rooms: []string{"cluster/limit", "cluster/textfile", "proto"},
		testRooms: []string{"cluster/clustertest"}, modules: []string{grpc, uuid},
	},
	{
		folder:    "cluster",
		rooms:     []string{"cluster/disk", "cluster/gossip", "cluster/limit", "cluster/mismatch", "cluster/wire", "proto"},
		testRooms: []string{"cluster/clustertest"},
		modules:   []string{raft, "github.com/hashicorp/go-hclog", grpc, protobuf, uuid, xsync},
		// They write logs as the release before does.
		testModules: []string{raftBolt, bbolt},
	},
	{
		folder: "server",
		rooms: slices.Concat(ofHandlers, []string{
			"server/internal/api/access", "server/internal/api/changes", "server/internal/api/cluster", "server/internal/api/history",
			"server/internal/api/identity", "server/internal/api/organisation", "server/internal/api/permissions", "server/internal/api/usage",
			"server/internal/api/replica",
		}),
		modules: []string{grpc, protobuf, rpcTypes, uuid, xsync},
		// Its tests call it over REST too.
		testRooms: []string{"server/httpcall", "server/lines", "server/rest", "server/signin/signintest"},
	},
	service("access"), service("changes"), service("cluster"), service("history"),
	service("identity"), service("organisation"), service("permissions"), service("usage"), service("replica"),
	{folder: "server/internal/rpc", rooms: ofPipeline, modules: []string{grpc, protobuf, rpcTypes, uuid, xsync}},
	{folder: "server/internal/leader", rooms: slices.Concat(ofPipeline, []string{"server/internal/rpc"}), modules: []string{xsync}},
	{
		folder: "server/internal/convert", modules: []string{protobuf},
		rooms: []string{"fsm", "index", "proto", "server/internal/problem", "server/moment", "server/usage"},
	},
	{folder: "server/internal/problem", rooms: []string{"fsm", "index", "proto"}, modules: []string{grpc}},
	{folder: "server/internal/codec", rooms: []string{"proto", "server/internal/problem"}, modules: []string{grpc, protobuf}},
	{folder: "server/internal/local", rooms: []string{"proto", "server/internal/codec", "server/internal/problem"}, modules: []string{grpc, protobuf}},
	{folder: "server/internal/rights", rooms: []string{"fsm", "index", "proto"}, modules: []string{grpc}},
	{folder: "server/internal/tokens", rooms: []string{"fsm"}},
	{folder: "server/internal/fairqueue", rooms: []string{"fsm", "proto"}, modules: []string{grpc}},
	{folder: "server/internal/wait"},
	{
		folder: "server/internal/routes", rooms: []string{"cluster/textfile", "fsm", "index", "server/internal/wait"},
		testRooms: []string{"cluster/clustertest"}, modules: []string{"go.yaml.in/yaml/v4", norm},
	},
	{
		folder: "server/internal/forwardauth", rooms: []string{"fsm", "proto", "server/httpcall", "server/internal/routes", "server/ratelimit", "server/signin"},
		modules: []string{grpc, protobuf},
	},
	{folder: "server/internal/listfilter", rooms: []string{"fsm", "index", "proto", "server/internal/problem"}, modules: []string{protobuf}},
	{folder: "server/internal/undo", rooms: []string{"fsm", "index", "proto", "server/events", "server/internal/problem"}, modules: []string{protobuf}},
	{folder: "server/internal/recordtest", testRooms: []string{"fsm", "index", "proto", "server", "server/seed"}, testModules: []string{grpc, protobuf}},
	{folder: "server/seed", rooms: []string{"fsm"}},
	{folder: "server/events", rooms: []string{"fsm", "index", "proto", "server/internal/convert"}, modules: []string{protobuf}},
	{folder: "server/auditlog", rooms: []string{"proto", "server/internal/wait"}, testRooms: []string{"cluster/clustertest"}, modules: []string{protobuf, xsys}},
	{folder: "server/comparison"},
	{folder: "server/console"},
	{
		folder: "server/session", rooms: []string{"fsm", "server/signin"}, testRooms: []string{"server/signin/signintest"},
		modules: []string{msgpack, "golang.org/x/oauth2"},
	},
	{folder: "server/ingress"},
	{folder: "server/relay", rooms: []string{"proto"}, modules: []string{grpc, protobuf, "google.golang.org/genproto/googleapis/rpc"}},
	{folder: "server/kept", rooms: []string{"fsm"}},
	{folder: "server/rows", rooms: []string{"fsm", "index", "proto", "server/internal/convert"}, modules: []string{protobuf}},
	{folder: "server/lines", rooms: []string{"proto", "server/moment"}, modules: []string{protobuf}},
	{folder: "server/lookalike", rooms: []string{"fsm"}, modules: []string{norm}},
	{folder: "server/moment"},
	{folder: "server/metrics", rooms: []string{"cluster", "fsm", "proto", "server"}, modules: []string{"github.com/prometheus/client_golang", grpc}},
	{folder: "server/ratelimit"},
	{
		folder: "server/signin", rooms: []string{"fsm"}, testRooms: []string{"server/signin/signintest"},
		modules: []string{jose, msgpack, "golang.org/x/crypto/chacha20poly1305", "golang.org/x/oauth2"},
	},
	{folder: "server/signin/signintest", modules: []string{jose}, onlyTests: true},
	{folder: "server/tracing", modules: []string{"go.opentelemetry.io", grpc, rpcTypes}},
	{folder: "server/usage", modules: []string{"github.com/cespare/xxhash/v2"}},
	{folder: "server/httpcall", rooms: []string{"proto", "server/internal/local"}, modules: []string{grpc}},
	{folder: "server/rest", rooms: []string{"proto", "server/httpcall", "server/internal/fastjson", "server/internal/local", "server/internal/wait", "server/lines"}, modules: []string{grpc, protobuf}},
	{folder: "server/internal/fastjson", testRooms: []string{"proto"}, modules: []string{protobuf}},
	{folder: "server/authzen", rooms: []string{"proto", "server/httpcall"}, testRooms: []string{"server/node"}, modules: []string{grpc, protobuf}},
	{
		folder: "server/scim", rooms: []string{"proto", "server/httpcall"},
		testRooms: []string{"scripts/framework/freeport", "server/node", "server/signin/signintest"},
		modules:   []string{grpc, "github.com/elimity-com/scim/schema"},
	},
	{
		folder:      "server/node",
		rooms:       []string{"cluster", "cluster/limit", "cluster/mismatch", "cluster/wire", "fsm", "proto", "server", "server/auditlog", "server/authzen", "server/console", "server/httpcall", "server/ingress", "server/internal/convert", "server/internal/forwardauth", "server/internal/local", "server/internal/routes", "server/internal/wait", "server/metrics", "server/rest", "server/scim", "server/seed", "server/session", "server/signin", "server/tracing"},
		testRooms:   []string{"cluster/clustertest", "server/signin/signintest"},
		modules:     []string{grpc, protobuf, raft, uuid},
		testModules: []string{"go.opentelemetry.io/proto/otlp", xsync, jose},
	},
	{folder: "proto", modules: []string{grpc, protobuf, rpcTypes}},
	{folder: "cmd", everything: true},
	{folder: "cmd/remit/table", rooms: []string{"cluster/textfile"}, modules: []string{"golang.org/x/text", "github.com/xuri/excelize/v2"}},
	{folder: "cmd/remit/internal/linkgraph", rooms: []string{"fsm"}},
	{folder: "cmd/remit/zanzibar", rooms: []string{"fsm", "index", "cluster/textfile", "cmd/remit/internal/linkgraph"}, modules: []string{"go.yaml.in/yaml/v4"}},
	{folder: "scripts", everything: true},
	{folder: "scripts/framework/freeport"},                                                                                 // for the tests in cmd too
	{folder: "scripts/framework/mutant", rooms: []string{"scripts/framework/harness"}},                                     // the same
	{folder: "scripts/framework/harness", rooms: []string{"scripts/framework/freeport", "proto"}, modules: []string{grpc}}, // the same
	{folder: "scripts/framework/harness/fixture", rooms: []string{"fsm"}},
	{folder: "scripts/framework/testsize", onlyTests: true, anyTest: true},
	{folder: "scripts/framework/checker"}, // so that it shares no mistake with what it judges
	// What it imports, its tests too, comes into the programs and the go.sum of its users.
	{folder: "clients/remit", rooms: []string{"fsm", "index", "index/sqlfilter", "proto"}, modules: []string{grpc, protobuf}},
	// The fake runs the server's handlers. No other package of the SDK imports it, even in tests, which go mod tidy follows.
	{folder: "clients/remit/remittest", rooms: []string{"clients/remit", "fsm", "proto", "server", "server/seed"}, modules: []string{grpc, protobuf}},
	{folder: "clients/remit/internal/integration", testRooms: []string{"clients/remit", "clients/remit/remittest", "fsm", "proto", "server", "server/seed"}, testModules: []string{grpc}},
	{folder: "clients", rooms: []string{"proto"}, modules: []string{grpc, protobuf}},
}

// closed rooms are ends: only they import themselves.
var closed = []string{"cmd", "scripts", "clients"}

// vague names say nothing of what a package is for. Packages below a folder "internal" have names of their own.
var vague = []string{"util", "utils", "common", "shared", "pkg", "helper", "helpers", "misc"}

// A sourceFile is one Go file: its path from the root, its package's name, its
// imports. Imports of the module itself begin with "./".
type sourceFile struct {
	path, name string
	imports    []importSpec
}

type importSpec struct {
	path string
	line int
}

// check returns what the file breaks, one line for each.
func (f sourceFile) check() []string {
	var findings []string
	add := func(line int, format string, args ...any) {
		findings = append(findings, fmt.Sprintf("%s:%d: ", f.path, line)+fmt.Sprintf(format, args...))
	}
	for _, name := range append(strings.Split(path.Dir(f.path), "/"), strings.TrimSuffix(f.name, "_test")) {
		if slices.Contains(vague, name) {
			add(1, "package or folder %q: name it for what it does", name)
			break
		}
	}
	here, found := roomOf(path.Dir(f.path))
	if !found {
		add(1, "folder %s belongs to no room", path.Dir(f.path))
		return findings
	}
	for _, spec := range f.imports {
		if reason := here.refuses(f.path, spec.path); reason != "" {
			add(spec.line, "%s", reason)
		}
	}
	return findings
}

// refuses says why a file of the room may not import a package, or nothing.
func (r room) refuses(file, imported string) string {
	test := strings.HasSuffix(file, "_test.go")
	if own, ok := strings.CutPrefix(imported, "./"); ok {
		there, found := roomOf(own)
		switch {
		case found && there.folder == r.folder:
			return ""
		case there.anyTest && test:
			return ""
		case !found:
			return fmt.Sprintf("%s imports %q, which belongs to no room", r.folder, own)
		case slices.Contains(closed, there.folder):
			return fmt.Sprintf("%s imports %s: nothing imports %s", r.folder, own, there.folder)
		case there.onlyTests && !test:
			return fmt.Sprintf("%s imports %s: only tests may", r.folder, own)
		case !r.everything && !slices.Contains(r.rooms, there.folder) && !(test && slices.Contains(r.testRooms, there.folder)):
			return fmt.Sprintf("%s must not know %s (imports %s)", r.folder, there.folder, own)
		}
		return ""
	}
	if first, _, _ := strings.Cut(imported, "/"); !strings.Contains(first, ".") {
		if !test && slices.ContainsFunc(r.refused, below(imported)) {
			return fmt.Sprintf("%s must not use %s", r.folder, imported)
		}
		return ""
	}
	if !r.everything && !slices.ContainsFunc(r.modules, below(imported)) &&
		!(test && slices.ContainsFunc(r.testModules, below(imported))) {
		return fmt.Sprintf("%s must not import %s", r.folder, imported)
	}
	return ""
}

// roomOf returns the innermost room that a folder belongs to.
func roomOf(folder string) (innermost room, found bool) {
	for _, r := range rooms {
		if below(folder)(r.folder) && len(r.folder) > len(innermost.folder) {
			innermost, found = r, true
		}
	}
	return innermost, found
}

// below returns whether the path is one of its arguments or lies below it.
func below(path string) func(prefix string) bool {
	return func(prefix string) bool {
		return path == prefix || strings.HasPrefix(path, prefix+"/")
	}
}

// ofPipeline is what the request pipeline may import, and ofHandlers what the services may.
var (
	ofPipeline = []string{
		"fsm", "index", "proto", "server/comparison", "server/events", "server/internal/codec", "server/internal/convert", "server/internal/local",
		"server/internal/problem", "server/internal/rights", "server/internal/tokens", "server/internal/fairqueue", "server/internal/undo", "server/internal/wait",
		"server/kept", "server/lookalike", "server/ratelimit", "server/relay", "server/seed", "server/signin", "server/usage",
	}
	ofHandlers = slices.Concat(ofPipeline, []string{
		"server/internal/leader", "server/internal/listfilter", "server/internal/rpc", "server/moment", "server/rows",
	})
)

// service returns the rule for the handlers of one service. They reach those of another only through the table of operations.
func service(name string) room {
	return room{folder: "server/internal/api/" + name, rooms: ofHandlers, modules: []string{grpc, protobuf, uuid}}
}
