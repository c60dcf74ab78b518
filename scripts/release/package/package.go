// Package linuxpackage makes packages for Debian, Ubuntu, Fedora and their relatives.
package linuxpackage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers itself
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm" // registers itself
)

// A Program is remit for one processor, built already.
type Program struct {
	Version string    // such as 0.1.0 or 0.0.0-20261222135159-775edff0c0de
	Time    time.Time // of the commit: of everything in the package
	Arch    string    // as Go calls it: amd64 or arm64
	Binary  string    // path of the program
	// Completions is a folder with remit.bash, _remit (for zsh) and remit.fish.
	Completions string
	Root        string // folder of the repository, for LICENSE and the like
}

// rpmArchs are the names of processors in the names of rpm files.
var rpmArchs = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

// Build writes a deb and an rpm to the folder dist.
func Build(p Program, dist string) error {
	return errors.Join(
		p.write("deb", filepath.Join(dist, fmt.Sprintf("remit_%s_%s.deb", p.Version, p.Arch))),
		p.write("rpm", filepath.Join(dist, fmt.Sprintf("remit-%s-1.%s.rpm", p.Version, rpmArchs[p.Arch]))),
	)
}

// write makes one package.
func (p Program) write(format, path string) (err error) {
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, file.Close()); err != nil {
			os.Remove(path)
		}
	}()
	return packager.Package(nfpm.WithDefaults(p.describe(format)), file)
}

// describe says what is in a package. Each call makes a new description, since nfpm changes it.
func (p Program) describe(format string) *nfpm.Info {
	info := &nfpm.Info{
		Name:            "remit",
		Version:         p.Version,
		Arch:            p.Arch,
		MTime:           p.Time,
		Section:         "admin",
		Priority:        "optional",
		Maintainer:      "remit <remit-io@users.noreply.github.com>",
		Description:     "distributed authorization service\nStores who may do what on which resource, and serves permission checks to applications.",
		Homepage:        "https://github.com/remit-io/remit",
		License:         "Apache-2.0",
		DisableGlobbing: true,
	}
	info.Scripts = nfpm.Scripts{
		PreInstall:  p.source("before-install.sh"),
		PostInstall: p.source("after-install.sh"),
		PreRemove:   p.source("before-remove.sh"),
		PostRemove:  p.source("after-remove.sh"),
	}
	info.Recommends = []string{"logrotate"}
	zsh := "/usr/share/zsh/site-functions/_remit"
	// before-install.sh needs useradd.
	switch format {
	case "deb":
		zsh = "/usr/share/zsh/vendor-completions/_remit"
		info.Deb.Predepends = []string{"passwd"}
	case "rpm":
		info.Release = "1"
		info.Depends = []string{"/usr/sbin/useradd"}
		info.RPM.BuildHost = "remit"
	}
	info.Contents = files.Contents{
		p.file(p.Binary, "/usr/bin/remit", 0o755),
		p.file(p.source("remit.service"), "/usr/lib/systemd/system/remit.service", 0o644),
		p.file(p.source("remit.env"), "/usr/share/remit/remit.env", 0o644),
		p.file(p.source("remit-relay.service"), "/usr/lib/systemd/system/remit-relay.service", 0o644),
		p.file(p.source("relay.env"), "/usr/share/remit/relay.env", 0o644),
		p.file(p.source("remit.1"), "/usr/share/man/man1/remit.1", 0o644),
		p.file(filepath.Join(p.Root, "LICENSE"), "/usr/share/doc/remit/copyright", 0o644),
		p.file(filepath.Join(p.Completions, "remit.bash"), "/usr/share/bash-completion/completions/remit", 0o644),
		p.file(filepath.Join(p.Completions, "_remit"), zsh, 0o644),
		p.file(filepath.Join(p.Completions, "remit.fish"), "/usr/share/fish/vendor_completions.d/remit.fish", 0o644),
		p.folder("/etc/remit", "root", 0o750),
		p.folder("/var/lib/remit", "remit", 0o700),
		p.folder("/var/log/remit", "remit", 0o750),
	}
	rotation := p.file(p.source("logrotate"), "/etc/logrotate.d/remit", 0o644)
	rotation.Type = files.TypeConfigNoReplace
	info.Contents = append(info.Contents, rotation)
	return info
}

// source is the path of a file beside this one.
func (p Program) source(name string) string {
	return filepath.Join(p.Root, "scripts", "release", "package", name)
}

func (p Program) file(source, destination string, mode fs.FileMode) *files.Content {
	return &files.Content{
		Source: source, Destination: destination,
		FileInfo: &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: p.Time},
	}
}

// folder is one of those that the group remit may use.
func (p Program) folder(path, owner string, mode fs.FileMode) *files.Content {
	return &files.Content{
		Destination: path, Type: files.TypeDir,
		FileInfo: &files.ContentFileInfo{Owner: owner, Group: "remit", Mode: mode, MTime: p.Time},
	}
}
