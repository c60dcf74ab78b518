package main

import (
	"bytes"
	"encoding/pem"
	"io"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

const (
	imageName = "ghcr.io/remit-io/remit"
	source    = "https://github.com/remit-io/remit"
	// imageUser runs remit in a container. It has no name on most machines, and no rights.
	imageUser = 65532
)

// makeImage writes a container image for all Linux platforms, as an OCI layout in one file.
func makeImage(r *release) error {
	var images []mutate.IndexAddendum
	for _, p := range r.programs {
		if p.os != "linux" {
			continue
		}
		image, err := r.imageOf(p)
		if err != nil {
			return err
		}
		platform := &v1.Platform{OS: p.os, Architecture: p.arch}
		images = append(images, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: platform}})
	}
	if images == nil {
		return nil
	}
	folder := filepath.Join(r.work, "image")
	if err := os.RemoveAll(folder); err != nil {
		return err
	}
	// Tools that load the file take the image's name from here.
	names := map[string]string{
		"org.opencontainers.image.ref.name": r.version,
		"io.containerd.image.name":          imageName + ":" + r.version,
	}
	_, err := layout.Write(folder, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{
		Add: mutate.AppendManifests(empty.Index, images...), Descriptor: v1.Descriptor{Annotations: names},
	}))
	if err != nil {
		return err
	}
	entries, err := filesBelow(folder)
	if err != nil {
		return err
	}
	return create(filepath.Join(r.dist, "remit_"+r.version+"_image.tar"), func(w io.Writer) error {
		return writeTar(w, r.time, entries)
	})
}

// imageOf is the image for one platform.
func (r *release) imageOf(p program) (v1.Image, error) {
	content := new(bytes.Buffer)
	if err := writeTar(content, r.time, imageFiles(p)); err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(content.Bytes())), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{
		OS: p.os, Architecture: p.arch, Created: v1.Time{Time: r.time}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{"/usr/bin/remit"},
			Cmd:        []string{"serve"},
			User:       "65532:65532",
			WorkingDir: "/",
			Env: []string{
				"PATH=/usr/bin",
				"REMIT_DATA_DIR=/var/lib/remit",
				"XDG_STATE_HOME=/tmp", // outlives a restart of the container, after which a bind mount may lack its disk
				"REMIT_HTTP_ADDR=0.0.0.0:7600",
				"REMIT_GRPC_ADDR=0.0.0.0:7601",
				"REMIT_METRICS_ADDR=0.0.0.0:7604",
			},
			Volumes: map[string]struct{}{"/var/lib/remit": {}},
			ExposedPorts: map[string]struct{}{
				"7600/tcp": {}, "7601/tcp": {}, "7602/tcp": {}, "7603/tcp": {}, "7603/udp": {}, "7604/tcp": {},
			},
			Labels: map[string]string{
				"org.opencontainers.image.title":         "remit",
				"org.opencontainers.image.description":   "A distributed authorization service",
				"org.opencontainers.image.version":       r.version,
				"org.opencontainers.image.revision":      r.commit,
				"org.opencontainers.image.created":       r.time.Format(time.RFC3339),
				"org.opencontainers.image.source":        source,
				"org.opencontainers.image.documentation": source + "/tree/main/docs",
				"org.opencontainers.image.licenses":      "Apache-2.0",
			},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(image, mutate.Addendum{
		Layer: layer, History: v1.History{Created: v1.Time{Time: r.time}, CreatedBy: "make release"},
	})
}

// imageFiles is everything in the image. A new volume takes its owner from the folder that it covers.
func imageFiles(p program) []entry {
	return []entry{
		{name: "etc/"},
		{name: "etc/group", content: []byte("root:x:0:\nremit:x:65532:\n")},
		{name: "etc/passwd", content: []byte("root:x:0:0:root:/:/nonexistent\nremit:x:65532:65532:remit:/var/lib/remit:/nonexistent\n")},
		{name: "etc/ssl/"},
		{name: "etc/ssl/certs/"},
		{name: "etc/ssl/certs/ca-certificates.crt", content: webAuthorities()},
		{name: "tmp/", mode: 0o1777},
		{name: "usr/"},
		{name: "usr/bin/"},
		{name: "usr/bin/remit", path: p.path, mode: 0o755},
		{name: "var/"},
		{name: "var/lib/"},
		{name: "var/lib/remit/", mode: 0o700, owner: imageUser},
	}
}

// webAuthorities are the certificates that browsers trust: a node may send traces to a public address.
// Authorities that are trusted only for a part of their certificates are left out, since the file cannot
// say so.
func webAuthorities() []byte {
	var all []byte
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			all = append(all, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return all
}
