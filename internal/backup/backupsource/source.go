// Package backupsource has the flags and the code with which commands read a state from a continuous backup or a snapshot file.
package backupsource

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/objectstore"
	"github.com/remit-io/remit/internal/cli"
)

// maxKeyFileBytes is room for hundreds of keys.
const maxKeyFileBytes = 1 << 20

// A Source has the flags that select a state of a continuous backup, and decrypt it.
type Source struct {
	at      atFlag
	epoch   epochFlag
	keyFile string
}

// AddFlags adds --at, --epoch and --private-key.
func (s *Source) AddFlags(cmd *cobra.Command) {
	cmd.Flags().Var(&s.at, "at", "restore a continuous backup as of this `time` or revision: '2026-12-28 14:03' (UTC), 2026-12-28T15:03:00+01:00, "+
		"an age such as 2h, or 48213; defaults to the newest state")
	s.AddKeyFlags(cmd)
}

// AddKeyFlags adds --epoch and --private-key.
func (s *Source) AddKeyFlags(cmd *cobra.Command) {
	cmd.Flags().Var(&s.epoch, "epoch", "`id` of the epoch (timeline) in the continuous backup, if it has several; see remit backup list")
	s.AddPrivateKeyFlag(cmd)
}

// AddPrivateKeyFlag adds --private-key.
func (s *Source) AddPrivateKeyFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.keyFile, "private-key", "", "age identity `file` that decrypts the continuous backup")
	cli.OfferEnvAs(cmd.Flags(), "private-key", "REMIT_BACKUP_PRIVATE_KEY_FILE")
	cli.MarkFiles(cmd.Flags(), "private-key")
}

// Epoch returns the value of --epoch, or zero.
func (s *Source) Epoch() fsm.ID { return fsm.ID(s.epoch) }

type atFlag backup.Target

func (a *atFlag) Set(text string) error {
	if revision, err := strconv.ParseUint(text, 10, 64); err == nil {
		if revision == 0 {
			return errors.New("revisions begin with 1")
		}
		*a = atFlag{Revision: revision}
		return nil
	}
	var moment cli.Moment
	if err := moment.Set(text); err != nil || moment.Time.AsTime().IsZero() {
		return errors.New("must be a time such as '2026-12-28 14:03' (UTC) or 2026-12-28T15:03:00+01:00, an age such as 2h, or a revision")
	}
	*a = atFlag{Time: moment.Time.AsTime()}
	return nil
}

func (a *atFlag) String() string { return "" }
func (a *atFlag) Type() string   { return "time" }

type epochFlag fsm.ID

func (e *epochFlag) Set(text string) error {
	id, _ := fsm.ParseID(text)
	if id == (fsm.ID{}) {
		return errors.New("must be a UUID from remit backup list")
	}
	*e = epochFlag(id)
	return nil
}

func (e *epochFlag) String() string { return "" }
func (e *epochFlag) Type() string   { return "id" }

func isContinuous(location string) bool {
	info, err := os.Stat(location)
	return objectstore.IsURL(location) || err == nil && info.IsDir()
}

// RequireFile rejects a continuous backup, or one of its objects, where only a snapshot file can be read.
func RequireFile(location string) error {
	if isContinuous(location) {
		what := cli.Name(location) + " is a directory"
		if objectstore.IsURL(location) {
			what = "this is a URL" // which may contain a secret
		}
		return &cli.Failure{
			Message: what + ", but the command needs a snapshot file",
			Hint:    "to save one from a continuous backup, run remit backup extract URL FILE",
		}
	}
	if isEncrypted(location) {
		return &cli.Failure{
			Message: cli.Name(location) + " is encrypted with age, and so is not a snapshot file",
			Hint:    "if it is an object of a continuous backup, use the whole backup, as in remit backup extract URL FILE; otherwise decrypt it first",
		}
	}
	return nil
}

// isEncrypted reads only regular files, since a pipe can be read only once.
func isEncrypted(path string) bool {
	const header = "age-encryption.org/"
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	start := make([]byte, len(header))
	_, err = file.ReadAt(start, 0)
	return err == nil && string(start) == header
}

// IsContinuous reports whether a location names a continuous backup, and not a snapshot file. It rejects flags that a file would ignore.
func (s *Source) IsContinuous(location string) (bool, error) {
	if isContinuous(location) {
		return true, nil
	} else if err := RequireFile(location); err != nil || s.at == (atFlag{}) && s.epoch == (epochFlag{}) {
		return false, err
	} else if _, err := os.Stat(location); err != nil && location != "-" {
		return false, &cli.Failure{Message: fmt.Sprintf("cannot read the backup: %v", err), Cause: err}
	}
	return false, cli.Usagef("--at and --epoch need a continuous backup, such as s3://bucket/remit or a directory, but %s is a single snapshot",
		cli.Name(location))
}

// Loaded is a state, with where it is from.
type Loaded struct {
	State    *fsm.State
	Location string
	// Time is that of the state's last change or of its snapshot; zero for a file.
	Time time.Time
	// IsOwn says that it is a state of the given cluster, or of an ancestor before the recovery.
	IsOwn bool
}

// String describes the state within a sentence.
func (l *Loaded) String() string {
	if l.Time.IsZero() {
		return fmt.Sprintf("revision %d in %s", l.State.Revision, l.Location)
	}
	return fmt.Sprintf("revision %d of %s in %s", l.State.Revision, backup.FormatTime(l.Time), l.Location)
}

// Load reads the selected state of a continuous backup, or a snapshot file, which is standard input if the location is a hyphen.
//
// If the backup has several clusters, --at refers to the given one, or to its ancestor at that time. Without --at, the user has to choose:
// the newest state of a running cluster is hardly what they want to restore into it.
func (s *Source) Load(cmd *cobra.Command, location string, cluster fsm.ID, ancestors ...fsm.Ancestor) (*Loaded, error) {
	isContinuous, err := s.IsContinuous(location)
	var loaded *Loaded
	if err == nil && isContinuous {
		loaded, err = s.loadContinuous(cmd, location, cluster, ancestors)
	} else if err == nil {
		loaded, err = loadFile(cmd, location)
	}
	if err != nil {
		return nil, err
	}
	state := loaded.State
	loaded.IsOwn = state.Cluster == cluster ||
		slices.ContainsFunc(ancestors, func(a fsm.Ancestor) bool { return a.Cluster == state.Cluster && state.Revision <= a.Revision })
	if isContinuous && cluster != (fsm.ID{}) && !loaded.IsOwn {
		cmd.PrintErrf("note: this is the backup of cluster %s, and you are connected to cluster %s\n", state.Cluster, cluster)
	}
	return loaded, nil
}

func (s *Source) loadContinuous(cmd *cobra.Command, location string, cluster fsm.ID, ancestors []fsm.Ancestor) (*Loaded, error) {
	store, timelines, err := Open(cmd, location)
	if err != nil {
		return nil, err
	}
	reader, err := s.Reader(cmd)
	if err != nil {
		return nil, err
	}
	target := backup.Target(s.at)
	if target.Epoch = s.Epoch(); s.at != (atFlag{}) {
		target.Cluster = cluster
	}
	for _, a := range ancestors {
		if at := target.Time; !at.IsZero() && at.UnixMilli() <= a.Time && !backup.HasBegun(timelines, target.Cluster, at) {
			target.Cluster = a.Cluster
		}
	}
	restored, err := reader.Restore(cmd.Context(), timelines, target)
	if err != nil {
		message := fmt.Sprintf("cannot restore %s from %s: %v", target, cli.Name(store.String()), err)
		hint := Advice(err)
		if now := time.Now(); target.Time.After(now) {
			hint = fmt.Sprintf("that is in the future: it is now %s, and a time without an offset such as +01:00 is in UTC", now.UTC().Format(time.RFC3339))
		}
		return nil, &cli.Failure{Message: message, Hint: hint, Cause: err}
	}
	if target == (backup.Target{}) && backup.CountRestorable(timelines) > 1 {
		cmd.PrintErrf("warning: the backup has several timelines, and epoch %s is in the one that began last; "+
			"if that belongs to a copy of your cluster, choose another with --epoch\n", restored.State.Epoch)
	}
	return &Loaded{State: restored.State.Backup(), Location: cli.Name(store.String()), Time: restored.Time}, nil
}

// A Timeline is the part of a continuous backup in which an epoch lies.
type Timeline struct {
	// Newest is its last point that can be restored. IsCut says that it has objects beyond a missing one.
	Newest backup.Point
	IsCut  bool
	// Oldest is its first point that can be restored.
	Oldest backup.Point
	// HasOthers says that the backup has further timelines, which a recovery or another cluster has begun.
	HasOthers bool
	line      *backup.Timeline
	all       []*backup.Timeline
	reader    *backup.Reader
}

// OpenTimeline returns the timeline that has an epoch.
func (s *Source) OpenTimeline(cmd *cobra.Command, location string, epoch fsm.Epoch) (*Timeline, error) {
	reader, err := s.Reader(cmd)
	if err != nil {
		return nil, err
	}
	store, timelines, err := Open(cmd, location)
	if err != nil {
		return nil, err
	}
	for _, line := range timelines {
		if !line.HasEpoch(epoch) {
			continue
		}
		ranges, gaps, err := line.Ranges(cmd.Context())
		if err != nil {
			return nil, fmt.Errorf("cannot list the backup in %s: %w", cli.Name(store.String()), err)
		} else if len(ranges) > 0 {
			isCut := len(gaps) > 0 && gaps[len(gaps)-1].Before.Revision == 0
			return &Timeline{
				Newest: ranges[len(ranges)-1].Last, IsCut: isCut, Oldest: ranges[0].First, HasOthers: len(timelines) > 1,
				line: line, all: timelines, reader: reader,
			}, nil
		}
	}
	return nil, &cli.Failure{Message: fmt.Sprintf("the backup in %s has no epoch %s", cli.Name(store.String()), epoch), Hint: "remit backup list shows what it has"}
}

// Rivals returns the ends of the backup's other timelines that were written after this one began.
func (t *Timeline) Rivals(ctx context.Context) ([]backup.Ending, error) {
	return t.line.Rivals(ctx, t.all)
}

// StateAt returns the state at a revision.
func (t *Timeline) StateAt(ctx context.Context, revision uint64) (*fsm.State, error) {
	restored, err := t.reader.Restore(ctx, []*backup.Timeline{t.line}, backup.Target{Revision: revision})
	return restored.State, err
}

// Advice says what to do about an error of a continuous backup.
func Advice(err error) string {
	_, isAmbiguous := errors.AsType[*backup.AmbiguousError](err)
	switch {
	case isAmbiguous:
		return "choose one with --epoch; your newest data is in the one that ends latest, unless another cluster or a copy has written there"
	case errors.Is(err, backup.ErrUnavailable), errors.As(err, new(*fs.PathError)):
		return "this does not mean that the backup is damaged: check the storage and your access to it, and run the command again"
	case errors.Is(err, backup.ErrWrongKey):
		return "use the private key of the --backup-public-key that the nodes had then; the file can contain several keys"
	case errors.Is(err, fsm.ErrUpgrade):
		return "upgrade this CLI: use the version of remit that wrote the backup, or a newer one"
	case errors.Is(err, backup.ErrEmpty):
		return "use the nodes' --backup-url, which remit status shows"
	}
	return "remit backup list shows what can be restored: choose from that with --at and --epoch, or omit --at for the newest state"
}

// Open lists the timelines of a continuous backup.
func Open(cmd *cobra.Command, location string) (objectstore.Store, []*backup.Timeline, error) {
	if info, err := os.Stat(location); err == nil && !info.IsDir() {
		return nil, nil, &cli.Failure{
			Message: cli.Name(location) + " is a file, but a continuous backup is a URL or a directory",
			Hint:    "use the nodes' --backup-url; to check a snapshot file, run remit snapshot inspect",
		}
	}
	store, err := objectstore.OpenPatient(location)
	if err != nil {
		return nil, nil, cli.Usagef("invalid backup location: %v", err)
	}
	timelines, err := backup.Timelines(cmd.Context(), store)
	if err != nil {
		return nil, nil, &cli.Failure{Message: fmt.Sprintf("cannot list the backup in %s: %v", cli.Name(store.String()), err), Cause: err}
	}
	return store, timelines, nil
}

// Reader returns a reader with the private key, which reports to standard error.
func (s *Source) Reader(cmd *cobra.Command) (*backup.Reader, error) {
	if s.keyFile == "" {
		return nil, cli.Usagef("the backup is encrypted: name the file with its private key in --private-key or REMIT_BACKUP_PRIVATE_KEY_FILE")
	}
	if backup.LooksPrivate(s.keyFile) {
		return nil, cli.Usagef("--private-key takes the name of a file, not the key itself")
	}
	if _, err := backup.ParsePublicKeys(s.keyFile); err == nil {
		return nil, cli.Usagef("--private-key is a public key, which cannot decrypt: name the file that remit backup keygen wrote")
	}
	text, err := cli.ReadTextFile(cmd, s.keyFile, maxKeyFileBytes)
	if err != nil {
		return nil, err
	}
	keys, err := backup.ParsePrivateKeys(text)
	if err != nil {
		return nil, cli.Usagef("invalid --private-key %s: %v", cli.Name(s.keyFile), err)
	}
	tell := cli.NewProgress(cmd)
	return &backup.Reader{
		Keys:     keys,
		Progress: func(step string) { tell.Step("%s", step) },
		Warn:     func(err error) { tell.Step("warning: %v; an earlier snapshot and its log were used instead", err) },
	}, nil
}

func loadFile(cmd *cobra.Command, path string) (*Loaded, error) {
	in, name := cmd.InOrStdin(), "standard input"
	if path != "-" {
		file, err := cli.Await(cmd, cli.PipeNotice(path, "writes to", path), func() (*os.File, error) { return os.Open(path) })
		if err != nil {
			return nil, &cli.Failure{Message: fmt.Sprintf("cannot read the snapshot: %v", err), Cause: err}
		}
		defer file.Close()
		in, name = file, cli.Name(path)
	}
	if cli.IsTerminal(in) {
		return nil, &cli.Failure{Message: fmt.Sprintf("a snapshot is binary data, and %s is a terminal", name), Hint: "specify a file name, or use a pipe"}
	}
	state, err := cli.Await(cmd, "", func() (*fsm.State, error) { return fsm.ReadSnapshot(in) })
	if errors.Is(err, fsm.ErrUpgrade) {
		return nil, &cli.Failure{Message: fmt.Sprintf("%s cannot be read: %s", name, backup.Describe(err)), Hint: Advice(err), Cause: err}
	}
	if err != nil {
		return nil, &cli.Failure{Message: fmt.Sprintf("%s cannot be restored: %v", name, err), Hint: "remit snapshot inspect tells what is wrong with it", Cause: err}
	}
	return &Loaded{State: state, Location: name}, nil
}
