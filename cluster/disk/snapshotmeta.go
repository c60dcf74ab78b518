package disk

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

const (
	metaFile = "meta.json" // of each snapshot, by Raft's name
	// metaSumFile holds the checksum of what meta.json says. Raft has one of the state alone.
	metaSumFile = "meta.sum"
)

// metaSum covers what the node that loads a snapshot goes by. The size, which is known only
// at the end, is compared with that of the file.
func metaSum(meta *raft.SnapshotMeta) string {
	sum := crc32.New(castagnoli)
	fmt.Fprintf(sum, "%d %q %d %d %x %d\n", meta.Version, meta.ID, meta.Index, meta.Term, meta.Peers, meta.ConfigurationIndex)
	for _, server := range meta.Configuration.Servers {
		fmt.Fprintf(sum, "%d %q %q\n", server.Suffrage, server.ID, server.Address)
	}
	return fmt.Sprintf("%08x\n", sum.Sum32())
}

// readMeta reads what meta.json says of a snapshot.
func (s *Snapshots) readMeta(id string) (*raft.SnapshotMeta, error) {
	content, err := os.ReadFile(filepath.Join(s.path, id, metaFile))
	if err != nil {
		return nil, err
	}
	meta := new(raft.SnapshotMeta)
	return meta, json.Unmarshal(content, meta)
}

// checkMeta refuses a description that is not as it was written.
func (s *Snapshots) checkMeta(id string, meta *raft.SnapshotMeta) error {
	sum, err := os.ReadFile(filepath.Join(s.path, id, metaSumFile))
	if err != nil {
		return err
	}
	file, err := os.Open(filepath.Join(s.path, id, stateFile)) // Raft would not say why it cannot
	if err != nil {
		return err
	}
	defer file.Close()
	state, err := file.Stat()
	if err != nil {
		return err
	}
	if meta.ID != id || string(sum) != metaSum(meta) || state.Size() != meta.Size {
		return fmt.Errorf("%s: %w", metaFile, errDamaged)
	}
	return nil
}

// verifiedMeta is readMeta and checkMeta.
func (s *Snapshots) verifiedMeta(id string) (*raft.SnapshotMeta, error) {
	meta, err := s.readMeta(id)
	if err != nil {
		return nil, err
	}
	return meta, s.checkMeta(id, meta)
}

// List returns the newest snapshot, or none. An older one is of no use where the newest is
// damaged: the entries between them may be those of a leader that was deposed, kept when the
// newest came from its successor.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	ids, err := completeSnapshots(s.path)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	id := ids[len(ids)-1]
	meta, err := s.verifiedMeta(id)
	if err != nil {
		return nil, damagedSnapshot(filepath.Join(s.path, id), err)
	}
	return []*raft.SnapshotMeta{meta}, nil
}

// sealMeta gives a snapshot, by the name of its folder, the checksum of its description. It
// syncs the folder.
func (s *Snapshots) sealMeta(folder string) error {
	meta, err := s.readMeta(folder)
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(s.path, folder, metaSumFile), []byte(metaSum(meta)))
}

// addChecksum gives the newest snapshot its checksum, if it is one of the release before.
func (s *Snapshots) addChecksum() (done bool, err error) {
	ids, err := completeSnapshots(s.path)
	if err != nil || len(ids) == 0 {
		return false, err
	}
	id := ids[len(ids)-1]
	if _, err := os.Stat(filepath.Join(s.path, id, metaSumFile)); !errors.Is(err, os.ErrNotExist) {
		return false, err
	}
	if err := s.sealMeta(id); err != nil {
		return false, damagedSnapshot(filepath.Join(s.path, id), err)
	}
	return true, nil
}

// completeSnapshots names the snapshots in a folder that were completed, readable or not,
// the newest last.
func completeSnapshots(path string) ([]string, error) {
	entries, err := os.ReadDir(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("read the snapshot directory: %w", err)
	}
	ages := map[string][]uint64{} // Raft's names are term, index and time
	for _, entry := range entries {
		age := make([]uint64, 3)
		if _, err := fmt.Sscanf(entry.Name(), "%d-%d-%d", &age[0], &age[1], &age[2]); err == nil && !strings.HasSuffix(entry.Name(), unfinishedSuffix) {
			ages[entry.Name()] = age
		}
	}
	return slices.SortedFunc(maps.Keys(ages), func(a, b string) int { return slices.Compare(ages[a], ages[b]) }), nil
}
