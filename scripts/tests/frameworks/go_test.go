package frameworks

import "github.com/remit-io/remit/scripts/framework/harness"

var buildGo = []string{harness.GoTool(), "build", "-o", "bin/frameworks-go", "./scripts/tests/frameworks/goapp"}

// goApplications are those of the Go SDK.
var goApplications = []application{
	{name: "go-http", prepare: buildGo, command: []string{"bin/frameworks-go", "http"}},
	{name: "go-grpc", prepare: buildGo, command: []string{"bin/frameworks-go", "grpc"}},
}
