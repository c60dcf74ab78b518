package setup

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/remit-io/remit/cluster/fileutil"
)

// An update is the new content of several files, in the order in which they are replaced.
type update []fileUpdate

type fileUpdate struct {
	path    string
	content []byte
	mode    fs.FileMode // of a file that does not exist yet
}

func (u *update) addSecret(path string, content []byte) {
	*u = append(*u, fileUpdate{path, content, 0o600})
}

func (u *update) addPublic(path string, content []byte) {
	*u = append(*u, fileUpdate{path, content, 0o644})
}

// apply writes all files before it replaces the first, so a full disk or a read-only directory changes nothing.
func (u update) apply() error {
	var staged []*fileutil.PendingFile
	defer func() {
		for _, file := range staged {
			file.Discard()
		}
	}()
	for _, next := range u {
		file, err := next.stage()
		if err != nil {
			return err
		}
		staged = append(staged, file)
	}
	for _, file := range staged {
		if err := file.Commit(); err != nil {
			return err
		}
	}
	return nil
}

// stage writes the temporary file. An existing file keeps its mode, and a symbolic link keeps its target.
func (f fileUpdate) stage() (*fileutil.PendingFile, error) {
	path, mode := f.path, f.mode
	info, err := os.Stat(path)
	if err == nil {
		mode = info.Mode().Perm()
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	// The name is hidden, so that copying a node's files does not pick up what a crash has left.
	file, err := fileutil.Create(path, fileutil.Options{TempPrefix: ".remit-"})
	if err != nil {
		return nil, err
	}
	_, err = file.Write(f.content)
	if err := errors.Join(err, file.Chmod(mode), file.Finish()); err != nil {
		file.Discard()
		return nil, err
	}
	return file, nil
}

func encodeCertificates(certificates ...*x509.Certificate) (text []byte) {
	for _, certificate := range certificates {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})...)
	}
	return text
}

func encodeKey(pair *tls.Certificate) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}
