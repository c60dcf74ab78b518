package clustertest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// A SecretVolume is a folder of files as Kubernetes makes it from a secret: each is a symbolic link through ..data,
// itself a link to a folder, so that all files change in one step.
type SecretVolume struct {
	t   testing.TB
	dir string
}

// NewSecretVolume makes a volume with these files.
func NewSecretVolume(t testing.TB, files map[string][]byte) *SecretVolume {
	t.Helper()
	v := &SecretVolume{t, t.TempDir()}
	v.Replace(files)
	return v
}

// File is the path of a file.
func (v *SecretVolume) File(name string) string { return filepath.Join(v.dir, name) }

// Replace gives the volume other files, which have the same names.
func (v *SecretVolume) Replace(files map[string][]byte) {
	v.t.Helper()
	data := v.File("..data")
	before, err := os.Readlink(data)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		v.t.Fatal(err)
	}
	next, err := os.MkdirTemp(v.dir, "..2026_12_01_10_00_00.")
	must(v.t, err)
	for name, content := range files {
		must(v.t, os.WriteFile(filepath.Join(next, name), content, 0o600))
		if err := os.Symlink(filepath.Join("..data", name), v.File(name)); err != nil && !errors.Is(err, fs.ErrExist) {
			v.t.Fatal(err)
		}
	}
	must(v.t, errors.Join(os.Symlink(filepath.Base(next), data+"_tmp"), os.Rename(data+"_tmp", data)))
	if before != "" {
		must(v.t, os.RemoveAll(v.File(before)))
	}
}
