package transfer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/text/encoding"

	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/format/zanzibar"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/server/lazyregexp"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// isStore reports whether a file is to be read as a store of OpenFGA or SpiceDB, or a part of one.
func (o *options) isStore(content []byte) bool {
	return o.model != "" || zanzibar.IsStoreIn(cmp.Or(o.encoding, encoding.Nop), content)
}

// forTables are the flags that say how to read a table.
var forTables = []string{"column", "separator", "sheet", "dates", "ignore-column", "resource", "group", "role", "permission", "split", "links", "parent"}

// readStore reads a store of OpenFGA or SpiceDB.
func (o *options) readStore(c *api.Connection, cmd *cobra.Command, client clients, path, text string, s *source) error {
	store, rights, err := o.translate(cmd, path, text)
	if err != nil {
		return err
	}
	defined, err := store.Define(cmd.Context(), c, client.node)
	if err != nil {
		return api.ExplainLook(err, "an import first reads the existing permissions, roles and groups")
	}
	tell(cmd, "", defined.Changed...)
	if defined.TakesAway && !o.dryRun {
		if err := o.confirm.Agree(cmd, "This removes permissions from existing roles.", "this removes permissions from existing roles"); err != nil {
			return err
		}
	}
	s.model, s.narrowed, s.widenings = fmt.Sprint(rights.Permissions, rights.Roles), defined.Narrowed, defined.Widenings
	s.definitions, s.rows, s.bad, s.noun = defined.Calls, rights.Tuples, rights.LeftOut, "tuple"
	for _, m := range rights.Members {
		s.entries = append(s.entries, entry{line: m.Line, principal: m.Name, group: m.Group, until: m.Until})
	}
	for _, g := range rights.Grants {
		s.entries = append(s.entries, entry{line: g.Line, principal: g.Principal, role: g.Role, permission: g.Permission, resource: g.Resource, until: g.Until})
	}
	for _, e := range s.entries { // an ID such as eng@/ws/1 becomes a name with a scope in it
		if err := s.names.checkScopes(e); err != nil {
			return &cli.Failure{Message: fmt.Sprintf("nothing changed: line %d: %v", e.line, err), Hint: "rename the object so that its ID does not contain @/"}
		}
	}
	if s.names.failed != nil {
		return s.names.failed
	}
	return o.planStoreLinks(c, cmd, client, rights.Links, s)
}

// planStoreLinks compares the links of a store with those of the project.
func (o *options) planStoreLinks(c *api.Connection, cmd *cobra.Command, client clients, links []zanzibar.Link, s *source) error {
	if len(links) == 0 {
		if o.below == "" || o.noLinks {
			return nil
		}
		if has, err := hasLinksBelow(cmd.Context(), c, client, string(o.below)); !has { // an earlier import may have made some
			return err
		}
	}
	var named []string
	for _, l := range links {
		named = append(named, l.Child, l.Parent)
	}
	s.links = newLinkPlan(string(o.below), true, false, s.owners)
	if err := s.links.load(cmd.Context(), c, client, named); err != nil {
		return err
	}
	for _, l := range links {
		if err := s.links.add(linkRow{line: l.Line, resource: l.Child, parents: []string{l.Parent}}); err != nil {
			return &cli.Failure{
				Message: cli.Printable(fmt.Sprintf("nothing changed: line %d: %v", l.Line, err)),
				Hint:    "the project has links that the store does not: --replace-below removes them",
			}
		}
	}
	return nil
}

// translate converts a store to remit's model, and reports what it cannot convert.
func (o *options) translate(cmd *cobra.Command, path, text string) (*policy.Store, *zanzibar.Rights, error) {
	for _, flag := range forTables {
		if cmd.Flags().Changed(flag) {
			return nil, nil, cli.Usagef("--%s applies only to tables, but %s is an OpenFGA or SpiceDB store", flag, cli.Name(path))
		}
	}
	var model *zanzibar.File
	if o.model != "" {
		content, err := read(cmd, o.model)
		if err != nil {
			return nil, nil, err
		}
		model = &zanzibar.File{Path: o.model, Text: string(content)}
	}
	store, err := zanzibar.ReadIn(o.encoding, zanzibar.File{Path: path, Text: text}, model)
	if err == nil {
		translate := store.Translate
		if o.noLinks {
			translate = store.TranslateWithoutLinks
		}
		var rights *zanzibar.Rights
		if rights, err = translate(time.Now()); err == nil {
			translated := policy.NewStore(path, rights)
			return translated, rights, o.reportMisfits(cmd, path, translated, rights)
		}
	}
	if errors.As(err, new(*fileutil.EncodingError)) {
		return nil, nil, explainEncoding(err)
	}
	failure := &cli.Failure{Message: cli.Printable(err.Error()), Cause: err}
	if errors.As(err, new(*zanzibar.NoModelError)) || errors.As(err, new(*zanzibar.BesideError)) {
		failure.Hint = "specify the model with --model FILE; export it with fga model get or zed schema read"
	}
	return nil, nil, failure
}

// writeDefinitions writes a store as a file of definitions, without a node.
func (o *options) writeDefinitions(cmd *cobra.Command, path string) error {
	if err := keepSource("out", o.out, path, o.model); err != nil {
		return err
	}
	content, err := read(cmd, path)
	if err != nil {
		return err
	}
	if !o.isStore(content) {
		if _, err := fileutil.Decode(content, o.encoding); err != nil && !table.IsWorkbook(content) {
			return explainEncoding(err)
		}
		return cli.Usagef("--out applies only to OpenFGA and SpiceDB stores, and %s is not one", cli.Name(path))
	}
	store, _, err := o.translate(cmd, path, string(content))
	if err != nil {
		return err
	}
	var file bytes.Buffer
	if err := store.Write(&file); err != nil {
		return err
	}
	return os.WriteFile(o.out, file.Bytes(), 0o600)
}

var setOperation = lazyregexp.New(`it uses an (intersection|exclusion)`)

// maxShown is how much people see at once of what does not fit.
const maxShown = 50

// reportMisfits says what does not fit. Without --skip-bad, that is an error. It is always one if somebody would have more than in the store.
func (o *options) reportMisfits(cmd *cobra.Command, path string, store *policy.Store, rights *zanzibar.Rights) error {
	for flag, target := range map[string]string{"out": o.out, "rejected": o.rejected} {
		if err := keepSource(flag, target, rights.Files...); err != nil {
			return err
		}
	}
	surprises, err := store.Ask(cmd)
	if err != nil {
		return err
	}
	var notes, misfits []string
	for _, note := range rights.Notes { // before those on relations, which can be many: these say if the file is incomplete
		notes = append(notes, "note: "+note)
	}
	for _, m := range rights.Misfits {
		if m.IsNote {
			notes = append(notes, "note: "+m.String())
		} else {
			misfits = append(misfits, m.String())
		}
	}
	gained := false
	for _, q := range surprises {
		if q.IsAllowed {
			misfits = append(misfits, fmt.Sprintf("%s: %s would lose %s on %s", q.Where, q.Principal, q.Permission, q.Resource))
		} else {
			gained, misfits = true, append(misfits, fmt.Sprintf("%s: %s would gain %s on %s: %s", q.Where, q.Principal, q.Permission, q.Resource, q.Why))
		}
	}
	show(cmd, misfits, rights.MoreMisfits)
	show(cmd, notes, 0)
	all := slices.Concat(misfits, notes)
	if rights.MoreMisfits > 0 {
		all = slices.Insert(all, len(misfits), fmt.Sprintf("… and %d more", rights.MoreMisfits))
	}
	if o.rejected != "" {
		if err := keepSource("rejected", o.rejected, path, o.model); err != nil {
			return err
		}
		if err := os.WriteFile(o.rejected, []byte(strings.Join(all, "\n")+"\n"), 0o600); err != nil {
			return err
		}
	}
	switch {
	case len(misfits) == 0, o.skipBad && !gained:
		return nil
	case gained:
		return &cli.Failure{Message: "nothing changed: a principal would gain access that the store denies", Hint: "check that the store's assertions are correct, with fga model test or zed validate"}
	}
	failure := &cli.Failure{Message: "nothing changed: " + cli.Count(len(misfits)+rights.MoreMisfits, "item") + " cannot be translated"}
	if o.below == "" {
		failure.Hint = "--skip-bad imports the rest"
	}
	if slices.ContainsFunc(misfits, setOperation.MatchString) {
		failure.Hint = strings.TrimSpace(failure.Hint + "\nthe importer does not translate intersections and exclusions: " +
			"write them as requirements and stops, as in docs/guides/recipes.md")
	}
	return failure
}

// show prints the first lines, and how many others there are, with those that were only counted.
func show(cmd *cobra.Command, lines []string, counted int) {
	shown := min(len(lines), maxShown)
	tell(cmd, "", lines[:shown]...)
	if more := len(lines) - shown + counted; more > 0 {
		cmd.PrintErrf("… and %d more\n", more)
	}
}

// define makes changes that others need.
func (w *writer) define(cmd *cobra.Command, calls [][]*changesv1.Change) error {
	for _, changes := range calls {
		applied, err := w.apply(cmd, changes)
		if err != nil {
			return err
		}
		w.tokens = append(w.tokens, applied.GetToken())
	}
	return nil
}
