package dev

import (
	"context"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/deploy"
)

// The project file and the mapping are optional, so a renamed one looks like none. The data directory remembers which there were.

// expectedFile has a line for each of the following that the last valid files had.
const (
	expectedFile     = "files"
	expectedSettings = "project file"
	expectedMapping  = "mapping"
)

func (s stateDir) rememberFiles(l *deploy.Layout) error {
	text := ""
	if l.HasSettings {
		text += expectedSettings + "\n"
	}
	if l.Mapping != "" {
		text += expectedMapping + "\n"
	}
	return s.write(expectedFile, text)
}

// requireNothingLost fails if a file has disappeared since the last valid ones, also those of an earlier run.
func (s *session) requireNothingLost(l *deploy.Layout) error {
	text, err := s.state.read(expectedFile)
	if err != nil {
		return err
	}
	expected := strings.Split(text, "\n")
	if slices.Contains(expected, expectedSettings) && l.Path == "" {
		return &cli.Failure{
			Message: deploy.ProjectFile + " has disappeared from " + cli.Name(s.options.Dir),
			Hint:    "restore it or, to do without its settings, create an empty one",
		}
	}
	if slices.Contains(expected, expectedMapping) && lacksMapping(l) {
		return lostMapping()
	}
	if s.project == nil {
		return nil
	}
	// The application can still use the node after a signal.
	return s.requireNoLoadedMappingLost(context.WithoutCancel(s.cmd.Context()), l)
}

// requireNoLoadedMappingLost covers a mapping that the node has although the last valid files had none, as after an interrupted removal.
func (s *session) requireNoLoadedMappingLost(ctx context.Context, l *deploy.Layout) error {
	if !lacksMapping(l) {
		return nil
	}
	names, err := s.project.Mappings(ctx)
	if err == nil && len(names) > 0 {
		return lostMapping()
	}
	return err
}

func lacksMapping(l *deploy.Layout) bool { return l.Mapping == "" && !l.RulesOutMapping }

func lostMapping() error {
	return &cli.Failure{
		Message: "the mapping has disappeared: there is no mapping.yaml, and " + deploy.ProjectFile + " names no other file",
		Hint: "restore the file, or name it in " + deploy.ProjectFile + ", as in mapping: authz/tables.yaml\n" +
			"to delete all mapped grants and restrictions instead, put this into " + deploy.ProjectFile + ": mapping: none",
	}
}
