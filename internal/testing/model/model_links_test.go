package model_test

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/model"
)

// This file has the steps of TestModel_Long for a project that uses links.

// modelLinkSteps are what such a run also chooses from.
var modelLinkSteps = []modelStep{
	{14, (*modelRun).link}, {14, (*modelRun).moveToParent}, {6, (*modelRun).unlink}, {5, (*modelRun).checkWithParents},
	{5, (*modelRun).importLinks}, {3, (*modelRun).close}, {3, (*modelRun).open}, {8, (*modelRun).undo},
}

var modelLinkCoverage = []string{
	"resource link", "resource link --from", "resource unlink", "link cycle", "move from no parent", "move of links", "allowed by --parent",
	"import --links", "copy of links", string(model.Relinked), string(model.MovedAgain), string(model.Reparented),
}

// anyLink returns a link, which may form a cycle.
func (r *modelRun) anyLink() model.Item {
	return model.Item{Kind: model.Link, Path: oneOf(r, modelResources), What: r.someResource()}
}

// relink runs a command that names a link, and has to lead to a state or fail if that has a cycle.
func (r *modelRun) relink(name string, named []model.Item, next model.State, format string, args ...any) {
	r.t.Helper()
	if next.HasCycle() {
		r.rejected(format, args...)
		r.cover("link cycle")
		return
	}
	r.change(name, model.Action{Names: named}, next, format, args...)
}

func (r *modelRun) link() {
	r.addLink("resource link", r.anyLink(), model.Never)
}

func (r *modelRun) moveToParent() {
	old, ok := r.recent(model.Link)
	if !ok {
		return
	}
	parent := oneOf(r, modelResources)
	command := fmt.Sprintf("resource link %s --to %s --from %s --yes", old.Path, parent, old.What)
	next, moved := r.project.State.MoveLinks(old, parent)
	if len(moved) == 0 {
		r.rejected("%s", command)
		r.cover("move from no parent")
		return
	}
	if slices.ContainsFunc(moved, isBypassed) {
		return
	}
	name := "resource link --from"
	if slices.ContainsFunc(moved, model.Item.HasLimits) {
		name = "move with limits"
	}
	r.relink(name, moved, next, "%s%s", command, r.besideOthers(next, moved, command))
}

func (r *modelRun) unlink() {
	if l, ok := r.recent(model.Link); ok {
		action := model.Action{Names: []model.Item{l.Ends()}, Unlinks: l.Ends()}
		r.change("resource unlink", action, r.project.State.Unlink(l), "resource unlink %s --from %s --yes", l.Path, l.What)
	}
}

// checkWithParents checks a comment in a document in a folder. The links of the request have to count as stored ones do.
func (r *modelRun) checkWithParents() {
	s, comment, document, folder := r.project.State, oneOf(r, modelResources)+"/comment", "/doc", r.someResource()
	linked := s.Add(model.State{{Kind: model.Link, Path: comment, What: document}: model.Never, {Kind: model.Link, Path: document, What: folder}: model.Never})
	for _, who := range modelPeople {
		check, code := []model.Check{{Who: who, Permission: oneOf(r, model.Permissions), Path: comment}}, cli.ExitDenied
		if linked.Allowed(check)[0] {
			code = cli.ExitOK
		}
		r.run(code, "check %s %s --on %s --parent %s --parent %s=%s %s", who, check[0].Permission, comment, document, document, folder,
			oneOf(r, []string{"", "--explain", "--group nobody"}))
		if !slices.Equal(linked.Allowed(check), s.Allowed(check)) {
			r.cover("allowed by --parent")
		}
	}
}

// importLinks imports a link, in addition to the others or instead of those on and below its child.
func (r *modelRun) importLinks() {
	s, l, flags := r.project.State, r.anyLink(), ""
	if r.oneIn(2) {
		s, flags = s.Without(func(i model.Item) bool { return i.Kind == model.Link && model.Below(i.Path, l.Path) }), "--yes --replace-below "+l.Path
	}
	rows := model.State{l: model.Never}
	if !r.isNewImport(rows, flags) {
		return
	}
	path := r.write("csv", "resource,parent\n"+l.Path+","+l.What+"\n")
	liftsLimits := !r.project.State.Has(l) && len(r.project.State.Between(l)) > 0
	if next := s.Add(rows); liftsLimits || len(next.Between(l)) > 1 {
		r.rejected("import %s --links %s", path, flags)
	} else {
		r.relink("import --links", nil, next, "import %s --links %s", path, flags)
	}
}

// withEditedLinks returns the items of a policy file, maybe without one of its links, and maybe with a new one.
func (r *modelRun) withEditedLinks(items model.State, owns string) model.State {
	if links := items.Items(model.Link); len(links) > 0 && r.oneIn(2) {
		items = items.Set(oneOf(r, links), model.Absent)
	}
	l, expiry := r.anyLink(), model.Never
	if r.limits && r.oneIn(2) {
		l, expiry = r.someLimitedLink()
	}
	if model.Below(l.Path, owns) && !r.project.State.Set(l, expiry).HasCycle() {
		items = items.Set(l, expiry)
	}
	return items
}
