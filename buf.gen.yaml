version: v2
# go run heeds GOFLAGS. With go tool, a build with -trimpath would compile the standard library once more for each plugin.
plugins:
  - local: [go, -C, scripts/tools, run, ./protoc-gen-remit]
    out: .
    opt:
      - paths=source_relative
  - local: [go, run, -modfile=scripts/tools/go.mod, google.golang.org/grpc/cmd/protoc-gen-go-grpc]
    out: .
    opt:
      - paths=source_relative
      # One type serves both service names, so it cannot embed both Unimplemented types.
      - require_unimplemented_servers=false
