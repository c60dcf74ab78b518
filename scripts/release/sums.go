package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

const sumsFile = "SHA256SUMS"

// files are the names of what is in dist, in order. Other people's files may lie there too.
func (r *release) files() ([]string, error) { return fs.Glob(os.DirFS(r.dist), `remit[_\-]*`) }

// removeOld removes the files of an earlier release.
func (r *release) removeOld() error {
	names, err := r.files()
	for _, name := range names {
		err = errors.Join(err, os.Remove(filepath.Join(r.dist, name)))
	}
	return err
}

// writeSums writes the checksums of all files, as sha256sum -c reads them.
func (r *release) writeSums() error {
	names, err := r.files()
	if err != nil {
		return err
	}
	var sums []byte
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(r.dist, name))
		if err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(content), name)
	}
	return os.WriteFile(filepath.Join(r.dist, sumsFile), sums, 0o666)
}
