package operate

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup/objectstore"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
)

// standardStream is the name of a file that stands for standard input or output.
const standardStream = "-"

// isStandardInput reports whether a path names standard input, which is what the command has as such.
func isStandardInput(path string) bool {
	return slices.Contains([]string{standardStream, "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"}, path)
}

func isStandardOutput(path string) bool {
	return slices.Contains([]string{standardStream, "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"}, path)
}

// A saving writes a snapshot, and verifies it before anybody can read it.
type saving struct {
	replace bool
	// write writes the snapshot, and returns how old its data may be, if that is not known to be the newest.
	write func(file io.Writer) (ageMs int64, err error)
}

// to saves to a file, a pipe or standard output.
func (s *saving) to(cmd *cobra.Command, path string) (*backup, error) {
	if isStandardOutput(path) {
		return s.toStandardOutput(cmd)
	} else if objectstore.IsURL(path) {
		return nil, &cli.Failure{
			Message: "a snapshot is saved to a file, not to a URL",
			Hint:    "name a file, or - for a pipe; to back up to S3, start the nodes with --backup-url",
		}
	} else if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return s.toPipe(cmd, path)
	}
	return s.toFile(path)
}

// printSaved describes a snapshot that was saved.
func (b *backup) printSaved(cmd *cobra.Command, output cli.Format) error {
	if b.state == nil {
		return b.printUnread(cmd, output)
	}
	if output == cli.AsJSON {
		return b.print(cmd, cli.AsJSON)
	}
	return cli.Printf(cmd, "saved revision %d to %s: %s, SHA-256 %s\n", b.Revision, b.place(), cli.ByteSize(b.Size), b.SHA256)
}

func newSnapshotSaveCommand(c *api.Connection) *cobra.Command {
	var s saving
	var stale bool
	cmd := &cobra.Command{
		Use:   "save FILE",
		Short: "Save a snapshot to a file or pipe",
		Long: `Saves a snapshot of all data, including every change made before the command started. The cluster
stays online. The file appears under its final name only after it is complete and verified. If the
nodes run a newer version than this binary, it may be able to verify only the checksum, and prints a
warning.

If FILE is -, the snapshot is staged in the temporary directory (TMPDIR), and written to standard
output once it is complete and verified. The exit code is 0 only if all of it was written. The same
applies if FILE is a pipe or device.

If the cluster has lost quorum, --stale saves the data of a single node, and reports how stale it
may be. Run the command on that node's machine.

Requires a cluster key or a backup key.`,
		Example: `  remit snapshot save backup.remit
  remit snapshot save /backup/latest.remit --replace
  remit snapshot save - | gzip > backup.remit.gz`,
		Args: cli.ExactArgs("FILE"),
		RunE: c.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, args []string) error {
			s.write = func(file io.Writer) (int64, error) { return receive(cmd, client, stale, file) }
			b, err := s.to(cmd, args[0])
			if err != nil {
				return adviseStale(err, stale)
			}
			if b.AgeMs > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: no quorum confirms that this is the latest data: it may be %s old, and lack later changes\n",
					(time.Duration(b.AgeMs) * time.Millisecond).Round(time.Second))
			}
			return b.printSaved(cmd, c.Output)
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().BoolVar(&s.replace, "replace", false, "overwrite the file if it exists")
	cmd.Flags().BoolVar(&stale, "stale", false, "save the local node's data even if the cluster has no quorum")
	return cmd
}

// adviseStale says how to save a snapshot without a majority.
func adviseStale(err error, stale bool) error {
	switch kind := reason.Of(err); {
	case kind == "STALE_NOT_LOCAL":
		return cli.SetHint(err, "run this on the node's machine, with --addr 127.0.0.1:7601 or the address that it listens on")
	case !stale && (kind == "QUORUM_LOST" || kind == "READ_NOT_CONFIRMED"):
		return cli.SetHint(err, "to save a single node's data, run this with --stale on that node's machine")
	}
	return err
}

// place is where a snapshot is, for people.
func (b *backup) place() string {
	if b.File == standardStream {
		return "standard output"
	}
	return cli.Name(b.File)
}

// toStandardOutput writes a snapshot to standard output, and all words to standard error.
func (s *saving) toStandardOutput(cmd *cobra.Command) (*backup, error) {
	out := cmd.OutOrStdout()
	cmd.SetOut(cmd.ErrOrStderr())
	// A reader that ends makes the write fail, and does not end this program without a word.
	signal.Ignore(syscall.SIGPIPE)
	return s.toStream(cmd, out, standardStream)
}

// toPipe writes a snapshot to a pipe or a device, which has to stay what it is.
func (s *saving) toPipe(cmd *cobra.Command, path string) (*backup, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	isDisk := info.Mode().Type() == os.ModeDevice
	if isDisk && !s.replace {
		return nil, existsAlready(path)
	}
	out, err := cli.Await(cmd, cli.PipeNotice(path, "reads from", path), func() (*os.File, error) {
		return os.OpenFile(path, os.O_WRONLY, 0)
	})
	if err != nil {
		return nil, err
	}
	b, err := s.toStream(cmd, out, path)
	if err == nil && isDisk {
		err = out.Sync()
	}
	return b, errors.Join(err, out.Close())
}

// toStream first saves and checks a snapshot in a temporary file, so that nobody reads the beginning of one that fails.
func (s *saving) toStream(cmd *cobra.Command, out io.Writer, name string) (*backup, error) {
	is := &backup{File: name}
	if cli.IsTerminal(out) {
		return nil, &cli.Failure{
			Message: fmt.Sprintf("a snapshot is binary data, and %s is a terminal: nothing was saved", is.place()),
			Hint:    "specify a file name, or use a pipe: remit snapshot save - | ...",
		}
	}
	file, err := os.CreateTemp("", "remit-snapshot-*") // for the owner alone
	if err != nil {
		return nil, adviseTemporary(err)
	}
	defer os.Remove(file.Name())
	defer file.Close()
	b, err := s.fetch(file)
	if err != nil {
		return nil, adviseTemporary(err)
	}
	b.File = name
	if _, err := cli.Await(cmd, "", func() (any, error) { return nil, b.copyTo(out, file) }); err != nil {
		return nil, &cli.Failure{
			Message: fmt.Sprintf("the snapshot was not completely written to %s: %v", b.place(), err),
			Hint:    "discard the partial output",
			Cause:   err,
		}
	}
	return b, nil
}

// copyTo copies the file of a snapshot, and checks that it is still the same.
func (b *backup) copyTo(out io.Writer, file io.ReadSeeker) error {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	hash := sha256.New()
	if _, err := io.Copy(out, io.TeeReader(file, hash)); err != nil {
		return err
	}
	if sum := hex.EncodeToString(hash.Sum(nil)); sum != b.SHA256 {
		return fmt.Errorf("the temporary file has changed: its SHA-256 is %s, expected %s", sum, b.SHA256)
	}
	return nil
}

// printUnread is for a snapshot that a later version wrote.
func (b *backup) printUnread(cmd *cobra.Command, output cli.Format) error {
	fmt.Fprintf(cmd.ErrOrStderr(), "warning: the nodes run a newer version of remit than this binary (%s), which cannot read their snapshot. "+
		"Its checksum is correct. To restore it, use the nodes' version.\n", cli.ReadBuild().Version)
	if output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), struct {
			File   string `json:"file"`
			Size   uint64 `json:"size"`
			SHA256 string `json:"sha256"`
		}{b.File, b.Size, b.SHA256})
	}
	return cli.Printf(cmd, "saved %s: %s, SHA-256 %s\n", b.place(), cli.ByteSize(b.Size), b.SHA256)
}

// mayWrite refuses a file that exists.
func mayWrite(path string, replace bool) error {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return &cli.Failure{Message: fmt.Sprintf("%s is a directory", path), Hint: "specify a file in it"}
	case err == nil && !replace:
		return existsAlready(path)
	case err != nil && !errors.Is(err, os.ErrNotExist):
		return err
	}
	return nil
}

func existsAlready(path string) error {
	return &cli.Failure{Message: fmt.Sprintf("%s already exists: nothing was saved", path), Hint: "use --replace to overwrite it"}
}

// behindLinks returns the path of the file that a symbolic link leads to, whether it exists or not.
func behindLinks(path string) string {
	for range 40 { // as many as Linux follows
		next, err := os.Readlink(path)
		if err != nil {
			break
		}
		if !filepath.IsAbs(next) {
			folder, _ := filepath.Split(path)
			next = folder + next
		}
		path = next
	}
	return path
}

// toFile saves to a file with another name first, and renames it when it is checked. A link stays one.
func (s *saving) toFile(named string) (*backup, error) {
	path := behindLinks(named)
	if err := mayWrite(path, s.replace); err != nil {
		return nil, err
	}
	file, err := fileutil.Create(path, fileutil.Options{TempPrefix: filepath.Base(path) + ".part-"})
	if err != nil {
		return nil, notSaved(named, err)
	}
	defer file.Discard()
	b, err := s.fetch(file.File)
	if err != nil {
		return nil, notSaved(named, err)
	}
	b.File = named
	if s.replace {
		err = file.Commit()
	} else {
		err = file.CommitNew()
	}
	switch {
	case err == nil:
		return b, nil
	case file.IsRenamed():
		return nil, &cli.Failure{Message: fmt.Sprintf("%s is complete, but may not survive a power failure: %v", path, err), Cause: err}
	case errors.Is(err, fs.ErrExist):
		return nil, existsAlready(path)
	}
	return nil, notSaved(named, err)
}

// notSaved explains an error of the file that a snapshot has until it gets its name.
func notSaved(named string, err error) error {
	failed, isOfFile := errors.AsType[*fs.PathError](err)
	if !isOfFile {
		return err
	}
	hint := "save it to another directory"
	if errors.Is(err, fs.ErrNotExist) {
		hint = "create the directory first"
	}
	return &cli.Failure{Message: fmt.Sprintf("%s was not saved: %v", cli.Name(named), failed.Err), Hint: hint, Cause: err}
}

// fetch writes a snapshot to a file, and checks it.
func (s *saving) fetch(file *os.File) (*backup, error) {
	ageMs, err := s.write(file)
	if err != nil {
		return nil, err
	}
	b, err := readBackup(file.Name())
	if errors.Is(err, fsm.ErrUpgrade) { // it is whole, and worth more than none
		b, err = weighBackup(file.Name())
	}
	if err != nil {
		return nil, err
	}
	b.AgeMs = ageMs
	return b, nil
}

// receive writes a snapshot as it comes. If a write fails, it ends the call. It returns how old the data may be, if that
// is not known to be the newest.
func receive(cmd *cobra.Command, client clusterv1.ClusterServiceClient, stale bool, file io.Writer) (ageMs int64, err error) {
	ctx, enough := context.WithCancel(cmd.Context())
	defer enough()
	saved := cli.NewMeter(cmd, "received", 0)
	out := bufio.NewWriterSize(file, 1<<20)
	stream, err := client.SaveSnapshot(ctx, &clusterv1.SaveSnapshotRequest{Stale: stale})
	var writeErr error
	_, err = follow(stream, err, func(piece *clusterv1.SaveSnapshotResponse) {
		if _, writeErr = out.Write(piece.GetData()); writeErr != nil {
			enough()
		}
		ageMs = max(ageMs, piece.GetAgeMs())
		saved.Add(len(piece.GetData()))
	})
	if writeErr != nil {
		return 0, writeErr
	}
	if err != nil {
		return 0, err
	}
	if err := out.Flush(); err != nil {
		return 0, err
	}
	saved.Tell()
	return ageMs, nil
}
