package nodeevents

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/remit-io/remit/cluster/fileutil"
)

// pathIn returns the file of a data directory, which exists only while events wait.
func pathIn(dataDir string) string { return filepath.Join(dataDir, "pending-events.json") }

// AddOffline adds an event to the outbox of a node that does not run.
func AddOffline(dataDir string, e Event) error {
	path := pathIn(dataDir)
	events, readErr := readFile(path)
	return errors.Join(readErr, writeFile(path, append(events, e)))
}

func readFile(path string) ([]Event, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var events []Event
	if err := json.Unmarshal(data, &events); err != nil {
		return nil, fmt.Errorf("%s is corrupt: %w", path, err)
	}
	return events, nil
}

func writeFile(path string, events []Event) error {
	if len(events) == 0 {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	data, err := json.Marshal(events)
	if err != nil {
		return err
	}
	return fileutil.WriteFile(path, data, fileutil.Options{})
}
