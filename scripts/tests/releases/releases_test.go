package main

import (
	"archive/zip"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/replay"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// afterRecovery matches what a restore or a recovery changes in every release: it drops the deleted roles and permissions that were kept
// for an undo.
var afterRecovery = regexp.MustCompile(`^ListEvents .*\.comes_back is false, was true$`)

// afterRestore matches the limits of the history, which a running cluster keeps.
var afterRestore = regexp.MustCompile(`^GetHistoryLimits \{\}: limits\.max_bytes is `)

// unrepaired matches the checks of keys that cannot allow stale data, as the root key does. A node authorizes them before it says that.
var unrepaired = regexp.MustCompile(`^Check .*"no relay has repaired the mapping app since a restore`)

// derived matches what a node works out from the data: estimates of memory, which depend on the level, and whether a mapping's relay has
// reported lately.
var derived = regexp.MustCompile(`^(GetQuotas .*: usage\.bytes|GetHistoryLimits \{\}: bytes|ListMappings .*: mappings\[\]\.state) is `)

func TestReleasedData(t *testing.T) {
	testsize.Slow(t)
	binary := buildBinary(t)
	archives, err := filepath.Glob("testdata/*.zip")
	must(t, err)
	if !slices.Contains(archives, "testdata/"+harness.PreviousRelease+".zip") {
		t.Errorf("the data of the previous release is missing: run go run ./scripts/tests/releases %s", harness.PreviousRelease)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".zip"), func(t *testing.T) {
			t.Parallel()
			ways := map[string]func(*release){
				"directory":        (*release).openDirectory,
				"recover":          (*release).recoverDirectory,
				"recover on hold":  (*release).recoverOnHold,
				"restore snapshot": func(r *release) { r.restore(r.path(snapshotFile)) },
				"recover snapshot": func(r *release) { r.recoverFrom(r.path(snapshotFile)) },
			}
			if hasBackup(t, archive) {
				ways["verify backup"] = (*release).verifyBackup
				ways["restore backup"] = func(r *release) { r.restore(r.backup()...) }
				ways["recover backup"] = func(r *release) { r.recoverFrom(r.backup()...) }
			}
			for name, open := range ways {
				t.Run(name, func(t *testing.T) { open(unpack(t, archive, binary)) })
			}
			t.Run("missing record", func(t *testing.T) { unpack(t, archive, binary).missRecord() })
		})
	}
}

// openDirectory starts on the data directory twice, since the second start reads what the first has added.
func (r *release) openDirectory() {
	for range 2 {
		n := r.start(dataDir)
		r.expectContent(n, derived)
		must(r.t, n.Stop())
	}
}

func (r *release) recoverDirectory() {
	r.run("recover", "--data-dir", r.path(dataDir), "--yes", "--hold=false")
	r.expectContent(r.start(dataDir), derived, afterRecovery)
}

func (r *release) recoverOnHold() {
	r.run("recover", "--data-dir", r.path(dataDir), "--yes")
	n := r.start(dataDir)
	allowed := r.reads[slices.IndexFunc(r.reads, func(e exchange) bool { return e.Method == "Check" })]
	response, err := r.api(n).call(r.t.Context(), n, allowed)
	must(r.t, err)
	if !strings.Contains(replay.Text(response), "NODE_ON_HOLD") {
		r.t.Errorf("a check during the hold: got %s, want NODE_ON_HOLD", replay.Text(response))
	}
	r.endHold(n)
	r.expectContent(n, derived, afterRecovery)
}

// restore restores a snapshot or a backup into a running cluster.
func (r *release) restore(source ...string) {
	n := r.start("new", "--bootstrap-expect", "1")
	_, err := n.CLI(r.t.Context(), append([]string{"snapshot", "restore", "--yes"}, source...)...)
	must(r.t, err)
	r.endHold(n)
	r.restored = true
	r.expectContent(n, derived, afterRecovery, afterRestore, unrepaired)
}

// recoverFrom starts a new cluster from a snapshot or a backup.
func (r *release) recoverFrom(source ...string) {
	r.run(append([]string{"recover", "snapshot", "--data-dir", r.path("new"), "--root-key", rootKey}, source...)...)
	n := r.start("new")
	r.endHold(n)
	r.restored = true
	r.expectContent(n, derived, afterRecovery, unrepaired)
}

// endHold releases the cluster without a repair, since nothing was revoked after the archive was written.
func (r *release) endHold(n *harness.Node) {
	r.t.Helper()
	_, err := n.CLI(r.t.Context(), "release", "--accept-restored-access")
	must(r.t, err)
}

func (r *release) verifyBackup() {
	r.run(append([]string{"backup", "verify", "--offline"}, r.backup()...)...)
}

// missRecord shows that the comparison notices one missing grant, in the snapshot's records and in those of the log.
func (r *release) missRecord() {
	n := r.start(dataDir)
	for _, project := range []string{"snapshot", "log"} {
		_, err := n.CLI(r.t.Context(), "revoke", "revoked", "--permission", "doc.read", "--on", "/", "--project", project)
		must(r.t, err)
		found := strings.Join(r.differences(n, derived, afterRecovery), "\n")
		for _, method := range []string{"ListPrincipals", "GetAllAssignmentsForPrincipal", "Check"} {
			if !strings.Contains(found, method+` {"project_name":"`+project+`"`) {
				r.t.Errorf("%s does not show the missing grant in the project %s; the differences are:\n%s", method, project, found)
			}
		}
	}
}

// A release is a private copy of the files that a release wrote. Its methods fail the test if something goes wrong.
type release struct {
	t      *testing.T
	binary string // of this tree
	dir    string
	reads  []exchange
	// restored says that the history has one more event, the restore, and that the mappings are stale, since no relay repairs them.
	restored bool
}

func unpack(t *testing.T, archive, binary string) *release {
	files, err := zip.OpenReader(archive)
	must(t, err)
	defer files.Close()
	r := &release{t: t, binary: binary, dir: t.TempDir()}
	must(t, os.CopyFS(r.dir, files))
	content, err := os.ReadFile(r.path(readsFile))
	must(t, err)
	must(t, json.Unmarshal(content, &r.reads))
	return r
}

func hasBackup(t *testing.T, archive string) bool {
	files, err := zip.OpenReader(archive)
	must(t, err)
	defer files.Close()
	return slices.ContainsFunc(files.File, func(f *zip.File) bool { return f.Name == backupKey })
}

func (r *release) path(name string) string { return filepath.Join(r.dir, name) }

// backup returns the arguments that name the continuous backup.
func (r *release) backup() []string {
	return []string{r.path(backupDir), "--private-key", r.path(backupKey)}
}

// run runs a command that needs no node.
func (r *release) run(args ...string) {
	r.t.Helper()
	_, err := harness.Run(harness.Command(r.t.Context(), nil, r.binary, args...))
	must(r.t, err)
}

// start starts a node on a data directory, and waits until it is ready and at the highest level.
func (r *release) start(data string, flags ...string) *harness.Node {
	r.t.Helper()
	ctx := r.t.Context()
	n := newNode(r.binary, r.path(data))
	r.t.Cleanup(n.Kill)
	must(r.t, n.StartReady(ctx, flags...))
	must(r.t, harness.Until(ctx, harness.Timeout, 20*time.Millisecond, "the level is not the highest", func() (bool, error) {
		member, err := self(ctx, n)
		return member.GetLevel() == member.GetSupportedLevel(), err
	}))
	return n
}

func (r *release) api(n *harness.Node) api {
	r.t.Helper()
	methods, err := readAPI(r.t.Context(), n)
	must(r.t, err)
	return methods
}

// differences repeats the recorded reads, and returns how the responses differ from the release's own, except as expected.
func (r *release) differences(n *harness.Node, expected ...*regexp.Regexp) []string {
	r.t.Helper()
	methods := r.api(n)
	var all []string
	for _, e := range r.reads {
		ctx := r.t.Context()
		if r.restored && e.Key == rootKey {
			ctx = metadata.AppendToOutgoingContext(ctx, "remit-allow-stale", "true")
		}
		response, err := methods.call(ctx, n, e)
		must(r.t, err)
		fields := response.(map[string]any)
		if events, _ := fields["events"].([]any); r.restored && len(events) > 0 {
			fields["events"] = events[1:]
		}
		for _, difference := range replay.Lost(e.Response, response, true) {
			line := e.Method + " " + string(e.Request) + ": " + difference
			if !slices.ContainsFunc(expected, func(pattern *regexp.Regexp) bool { return pattern.MatchString(line) }) {
				all = append(all, line)
			}
		}
	}
	return all
}

func (r *release) expectContent(n *harness.Node, expected ...*regexp.Regexp) {
	r.t.Helper()
	for _, difference := range slices.Compact(r.differences(n, expected...)) {
		r.t.Error(difference)
	}
}

// buildBinary builds the remit of this tree, unless REMIT_BINARY names one.
func buildBinary(t *testing.T) string {
	if given := os.Getenv("REMIT_BINARY"); given != "" {
		return given
	}
	const tree = "../../.."
	must(t, harness.DependOnSources(t.Context(), tree, "./cmd/remit"))
	binary := filepath.Join(t.TempDir(), "remit")
	_, err := harness.Go(t.Context(), tree, "build", "-buildvcs=false", "-o", binary, "./cmd/remit")
	must(t, err)
	return binary
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
