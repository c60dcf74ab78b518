package main

import (
	"os"
	"path/filepath"
)

// An image is what a container gets from its image.
type image struct {
	Root        string // a folder
	Entrypoint  []string
	Cmd         []string
	Env         []string
	User, Group int
}

// unpack makes a folder that has what is in the image of remit: the program, and nothing else.
func unpack(remit, dir string) (image, error) {
	program, err := os.ReadFile(remit)
	if err != nil {
		return image{}, err
	}
	if err := os.MkdirAll(filepath.Join(dir, "usr/bin"), 0o755); err != nil {
		return image{}, err
	}
	return image{
		Root: dir, Entrypoint: []string{"/usr/bin/remit"}, Cmd: []string{"serve"}, User: 65532, Group: 65532,
		Env: []string{"REMIT_DATA_DIR=/var/lib/remit", "REMIT_HTTP_ADDR=0.0.0.0:7600", "REMIT_GRPC_ADDR=0.0.0.0:7601", "REMIT_METRICS_ADDR=0.0.0.0:7604"},
	}, os.WriteFile(filepath.Join(dir, "usr/bin/remit"), program, 0o755)
}
