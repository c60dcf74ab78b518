// Go leaves a directory with its own go.mod out of the enclosing module, so users of the Go SDK do not download the golden files.
module github.com/remit-io/remit/fsm/testdata

go 1.26
