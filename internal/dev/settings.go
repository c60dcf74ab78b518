package dev

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/remit-io/remit/internal/relay/store"
)

// urlFile has the URL of the database, while that is one to which the developer has agreed. As a file, it keeps the password out of the
// environment, and loses against a REMIT_DATABASE that the same shell later sets for production.
const urlFile = "database-url"

// publishSettings saves the variables for the CLI if they have changed. It does nothing before the node is ready.
func (s *session) publishSettings() error {
	if s.nodeSettings == nil {
		return nil
	}
	settings := slices.Clone(s.nodeSettings)
	if s.current.HasMapping() && s.current.MappingSchema != store.DefaultSchema {
		settings = append(settings, "REMIT_MAPPING_SCHEMA="+s.current.MappingSchema)
	}
	var admittedURL string
	if s.database != nil && s.database.admitted.Load() != nil {
		path, err := filepath.Abs(s.state.path(urlFile))
		if err != nil {
			return err
		}
		admittedURL = s.database.resolvedURL
		settings = append(settings, "REMIT_DATABASE_FILE="+path)
	}
	if slices.Equal(settings, s.settings) {
		return nil
	}
	s.settings = settings // also after an error, which each look would repeat
	if err := s.state.writeURL(admittedURL); err != nil {
		return err
	}
	return s.state.writeSettings(settings)
}

// writeURL deletes the file for an empty URL, so that a shell which has read the settings earlier cannot use the database either.
func (s stateDir) writeURL(url string) error {
	if url != "" {
		return s.write(urlFile, url+"\n")
	}
	if err := os.Remove(s.path(urlFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
