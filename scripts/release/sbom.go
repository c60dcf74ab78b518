package main

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/google/licensecheck"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const mainModule = "github.com/remit-io/remit"

// makeSBOM lists the modules in the programs, with their versions, checksums and licences. What is in no
// program, such as libraries for tests, is not in the list.
func makeSBOM(r *release) error {
	folders, err := r.moduleFolders()
	if err != nil {
		return err
	}
	modules := map[string]cdx.Component{}
	for _, p := range r.programs {
		info, err := buildinfo.ReadFile(p.path)
		if err != nil {
			return err
		}
		standard := component("std", strings.TrimPrefix(info.GoVersion, "go"))
		standard.Licenses = &cdx.Licenses{{License: &cdx.License{ID: "BSD-3-Clause"}}}
		modules[standard.BOMRef] = standard
		for _, module := range info.Deps {
			c, err := componentOf(module, folders[module.Path])
			if err != nil {
				return err
			}
			modules[c.BOMRef] = c
		}
	}
	needs := slices.Sorted(maps.Keys(modules))
	components := slices.SortedFunc(maps.Values(modules), func(a, b cdx.Component) int { return cmp.Compare(a.BOMRef, b.BOMRef) })

	remit := component(mainModule, "v"+r.version)
	remit.Type = cdx.ComponentTypeApplication
	remit.Licenses = &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: r.time.Format(time.RFC3339), Component: &remit}
	bom.Components = &components
	bom.Dependencies = &[]cdx.Dependency{{Ref: remit.BOMRef, Dependencies: &needs}}
	return create(filepath.Join(r.dist, "remit_"+r.version+"_sbom.json"), func(w io.Writer) error {
		return cdx.NewBOMEncoder(w, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6)
	})
}

// moduleFolders says where the source of each module is.
func (r *release) moduleFolders() (map[string]string, error) {
	output, err := harness.Go(context.Background(), r.root, "list", "-m", "-f", "{{.Path}} {{.Dir}}", "all")
	folders := map[string]string{}
	for line := range strings.SplitSeq(output, "\n") {
		path, folder, _ := strings.Cut(line, " ")
		folders[path] = folder
	}
	return folders, err
}

func component(path, version string) cdx.Component {
	url := "pkg:golang/" + path + "@" + strings.ReplaceAll(version, "+", "%2B")
	return cdx.Component{Type: cdx.ComponentTypeLibrary, BOMRef: url, PackageURL: url, Name: path, Version: version}
}

// componentOf describes a module whose source is in a folder.
func componentOf(module *debug.Module, folder string) (cdx.Component, error) {
	c := component(module.Path, module.Version)
	if sum, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(module.Sum, "h1:")); err == nil && len(sum) > 0 {
		c.Hashes = &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: hex.EncodeToString(sum)}}
	}
	if folder == "" {
		return c, fmt.Errorf("the source of %s is not here, so its licence is unknown: run go mod download", module.Path)
	}
	licences, err := licencesIn(folder)
	if err != nil {
		return c, err
	}
	if licences == nil {
		return c, fmt.Errorf("no file in %s has a licence that is known: look at it", folder)
	}
	c.Licenses = &licences
	return c, nil
}

var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying)([.-].*)?$`)

// licencesIn returns the licences in the files of a module that have the usual names.
func licencesIn(folder string) (cdx.Licenses, error) {
	files, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, file := range files {
		if !file.Type().IsRegular() || !licenceFile.MatchString(file.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(folder, file.Name()))
		if err != nil {
			return nil, err
		}
		for _, match := range licensecheck.Scan(text).Match {
			if !match.IsURL {
				ids = append(ids, match.ID)
			}
		}
	}
	slices.Sort(ids)
	var licences cdx.Licenses
	for _, id := range slices.Compact(ids) {
		licences = append(licences, cdx.LicenseChoice{License: &cdx.License{ID: id}})
	}
	return licences, nil
}
