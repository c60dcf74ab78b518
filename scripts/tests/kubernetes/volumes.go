package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// A file of a volume that Kubernetes writes.
type file struct {
	path, text string
	mode       fs.FileMode
}

// volumeDir is where the node keeps a volume of a pod.
func (p *pod) volumeDir(v volume) string {
	if claim := v.PersistentVolumeClaim; claim != nil {
		return filepath.Join(p.cluster.dir, "claims", claim.volume)
	}
	return filepath.Join(p.dir, "volumes", v.Name)
}

// prepareVolumes makes all volumes of a pod. It fails as long as something is missing that they need.
func (p *pod) prepareVolumes() error {
	for _, v := range p.Spec.Volumes {
		dir := p.volumeDir(v)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if v.PersistentVolumeClaim != nil { // like a new file system
			if err := errors.Join(os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700), p.own(dir, false)); err != nil {
				return err
			}
		}
		if v.EmptyDir != nil {
			if err := os.Chmod(dir, 0o777); err != nil {
				return err
			}
			if err := p.own(dir, false); err != nil {
				return err
			}
		}
	}
	return p.refreshVolumes()
}

// refreshVolumes writes what Secrets and ConfigMaps have now.
func (p *pod) refreshVolumes() error {
	for _, v := range p.Spec.Volumes {
		if v.EmptyDir != nil || v.PersistentVolumeClaim != nil {
			continue
		}
		files, err := p.files(v)
		if err != nil {
			return fmt.Errorf("volume %s: %w", v.Name, err)
		}
		if err := p.publish(p.volumeDir(v), files); err != nil {
			return err
		}
	}
	return nil
}

// files returns what a volume has now.
func (p *pod) files(v volume) ([]file, error) {
	type source struct {
		kind, name string
		*projection
	}
	var sources []source
	var mode int
	switch {
	case v.Secret != nil:
		sources, mode = []source{{"Secret", v.Secret.SecretName, v.Secret}}, v.Secret.DefaultMode
	case v.ConfigMap != nil:
		sources, mode = []source{{"ConfigMap", v.ConfigMap.Name, v.ConfigMap}}, v.ConfigMap.DefaultMode
	case v.Projected != nil:
		mode = v.Projected.DefaultMode
		for _, s := range v.Projected.Sources {
			sources = append(sources, source{"Secret", s.Secret.Name, &s.Secret})
		}
	default:
		return nil, errors.New("the stand-in does not know its source")
	}
	var files []file
	for _, s := range sources {
		values, err := p.mountedValues(s.kind, s.name)
		if err != nil {
			return nil, err
		}
		if s.Items == nil {
			for key, value := range values {
				files = append(files, file{key, value, fs.FileMode(mode)})
			}
		}
		for _, item := range s.Items {
			value, ok := values[item.Key]
			if !ok {
				return nil, fmt.Errorf("%s %s has no key %q", s.kind, s.name, item.Key)
			}
			files = append(files, file{item.Path, value, fs.FileMode(mode)})
		}
	}
	return files, nil
}

// publish changes all files of a volume at once, as the kubelet does: each name is a link into ..data, which is
// a link to the newest folder.
func (p *pod) publish(dir string, files []file) error {
	data := filepath.Join(dir, "..data")
	old, _ := os.Readlink(data)
	if old != "" && same(filepath.Join(dir, old), files) {
		return nil
	}
	newest := time.Now().UTC().Format("..2006_01_02_15_04_05.000000000")
	for _, f := range files {
		path := filepath.Join(dir, newest, f.path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(f.text), f.mode); err != nil {
			return err
		}
		if err := os.Chmod(path, f.mode); err != nil { // whatever the umask is
			return err
		}
	}
	if err := os.MkdirAll(filepath.Join(dir, newest), 0o755); err != nil {
		return err
	}
	if err := p.own(filepath.Join(dir, newest), true); err != nil {
		return err
	}
	if err := os.Symlink(newest, data+"_tmp"); err != nil {
		return err
	}
	if err := os.Rename(data+"_tmp", data); err != nil {
		return err
	}
	for _, f := range files {
		first, _, _ := strings.Cut(f.path, "/")
		if err := os.Symlink(filepath.Join("..data", first), filepath.Join(dir, first)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if old == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(dir, old))
}

// same reports whether a folder has these files and no others.
func same(dir string, files []file) bool {
	count := 0
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			count++
		}
		return err
	})
	for _, f := range files {
		if text, err := os.ReadFile(filepath.Join(dir, f.path)); err != nil || string(text) != f.text {
			return false
		}
	}
	return count == len(files)
}

// own gives what is in a folder to the group of the pod.
func (p *pod) own(dir string, readOnly bool) error {
	group := p.Spec.SecurityContext.FSGroup
	if group == nil {
		return nil
	}
	rights := fs.FileMode(0o660)
	if readOnly {
		rights = 0o440
	}
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type()&fs.ModeSymlink != 0 {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		mode := info.Mode() | rights
		if entry.IsDir() {
			mode |= fs.ModeSetgid | 0o110
		}
		return errors.Join(os.Lchown(path, -1, *group), os.Chmod(path, mode))
	})
}

// mounts returns what a container has besides its image.
func (p *pod) mounts(c *container) (all []mount) {
	for _, m := range c.VolumeMounts {
		for _, v := range p.Spec.Volumes { // the API server has verified that one matches
			if v.Name == m.Name {
				all = append(all, mount{Source: p.volumeDir(v), Target: m.MountPath, ReadOnly: m.ReadOnly})
			}
		}
	}
	return all
}

func orElse[T any](value *T, standard T) T {
	if value == nil {
		return standard
	}
	return *value
}
