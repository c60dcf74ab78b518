package model_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/testing/model"
)

// This file has the steps of TestModel_Long for a project whose links have limits and expire.

// modelLimitSteps are what such a run also chooses from.
var modelLimitSteps = []modelStep{
	{14, (*modelRun).linkWithLimits}, {12, (*modelRun).changeLimits}, {6, (*modelRun).unlinkOne}, {8, (*modelRun).grantPass},
	{5, (*modelRun).importLimitedLinks}, {6, (*modelRun).undo},
}

var modelLimitCoverage = []string{
	"link with limits", "link beside another", "change of limits", "move with limits", "unlink one", "unlink --at", "import of limits",
	"pass decides", "role limit decides", string(model.Relimited),
}

// modelLimitRoles are edited, but never deleted.
var modelLimitRoles = []string{"reader", "editor", "limited"}

// isBypassed reports whether the child of a limited link inherits from the parent by path. A policy file cannot have such a link.
func isBypassed(l model.Item) bool { return l.HasLimits() && model.Below(l.Path, l.What) }

// withSomeLimits returns a link with a pass, a role or both.
func (r *modelRun) withSomeLimits(l model.Item) model.Item {
	l = l.Ends()
	passes := model.Permissions
	if r.rules { // a pass cannot have requirements
		passes = []string{"read"}
	}
	which := r.IntN(5)
	if which < 3 {
		l.Pass = oneOf(r, passes)
	}
	if which >= 2 {
		l.UpTo = oneOf(r, modelLimitRoles)
	}
	return l
}

// someLimitedLink returns a link that mostly has limits, often between resources that are linked already, and its expiry.
func (r *modelRun) someLimitedLink() (model.Item, model.Expiry) {
	l := r.anyLink()
	if old, ok := r.recent(model.Link); ok && r.oneIn(3) {
		l = old.Ends()
	}
	expiry := oneOf(r, modelExpiries)
	if expiry == model.Never || r.oneIn(2) {
		l = r.withSomeLimits(l)
	}
	if isBypassed(l) {
		return r.someLimitedLink()
	}
	return l, expiry
}

func limitFlags(l model.Item) (flags string) {
	if l.Pass != "" {
		flags += " --holders-of " + l.Pass
	}
	if l.UpTo != "" {
		flags += " --up-to " + l.UpTo
	}
	return flags
}

// besideOthers returns the flag that a command needs if the parent keeps links other than the new ones. Without it, it has to fail.
func (r *modelRun) besideOthers(next model.State, links []model.Item, command string) string {
	isOther := func(l model.Item) bool { return !slices.Contains(links, l) }
	if !slices.ContainsFunc(next.Between(links[0]), isOther) {
		return ""
	}
	r.rejected("%s", command)
	r.cover("link beside another")
	return " --keep-other-links"
}

// addLink adds a link, unless it exists and lasts as long.
func (r *modelRun) addLink(name string, l model.Item, expiry model.Expiry) {
	next := r.project.State.Add(model.State{l: expiry})
	command := fmt.Sprintf("resource link %s --to %s%s%s", l.Path, l.What, limitFlags(l), expiryFlag("--until", expiry))
	r.relink(name, []model.Item{l}, next, "%s%s", command, r.besideOthers(next, []model.Item{l}, command))
}

func (r *modelRun) linkWithLimits() {
	l, expiry := r.someLimitedLink()
	r.addLink("link with limits", l, expiry)
	r.coverLimits()
}

// coverLimits notes whether some check depends on each kind of limit.
func (r *modelRun) coverLimits() {
	s := r.project.State
	checks := modelChecks(s)
	allowed := s.Allowed(checks)
	withoutPasses, withoutRoles := model.State{}, model.State{}
	for i, expiry := range s {
		anyHolder, anyRole := i, i
		anyHolder.Pass = ""
		anyRole.UpTo = ""
		withoutPasses[anyHolder] = expiry
		withoutRoles[anyRole] = expiry
	}
	if !slices.Equal(allowed, withoutPasses.Allowed(checks)) {
		r.cover("pass decides")
	}
	if !slices.Equal(allowed, withoutRoles.Allowed(checks)) {
		r.cover("role limit decides")
	}
}

// changeLimits replaces a link with one that has other limits, another expiry, or both.
func (r *modelRun) changeLimits() {
	s := r.project.State
	old, ok := r.recent(model.Link)
	if !ok || !s.Has(old) {
		return
	}
	l := r.withSomeLimits(old)
	if old.HasLimits() && r.oneIn(4) {
		l = old.Ends()
	}
	if isBypassed(l) {
		return
	}
	command := fmt.Sprintf("resource link %s --to %s --from %[2]s --yes%s", l.Path, l.What, limitFlags(l))
	if l.Pass == "" {
		command += " --remove-limit holders-of"
	}
	if l.UpTo == "" {
		command += " --remove-limit up-to"
	}
	expiry := s[old]
	if other := oneOf(r, modelExpiries); other != model.Never {
		expiry = other
		command += expiryFlag("--until", other)
	}
	if len(s.Between(old)) > 1 {
		r.rejected("%s", command)
		return
	}
	r.change("change of limits", model.Action{Names: []model.Item{l}}, s.Set(old, model.Absent).Set(l, expiry), "%s", command)
}

// unlinkOne removes exactly one link, or brings its expiry forward.
func (r *modelRun) unlinkOne() {
	l, ok := r.recent(model.Link)
	if !ok {
		return
	}
	command := fmt.Sprintf("resource unlink %s --from %s --yes%s", l.Path, l.What, limitFlags(l))
	if !l.HasLimits() {
		command += " --without-limits"
	}
	if expiry := oneOf(r, modelExpiries); expiry != model.Never {
		r.set("unlink --at", l, min(r.project.State[l], expiry), "%s --at %v", command, expiry)
		return
	}
	r.set("unlink one", l, model.Absent, "%s", command)
}

// grantPass gives one end of a link a grant that its limits decide on: the pass on its child, or a role on its parent.
func (r *modelRun) grantPass() {
	l, ok := r.recent(model.Link)
	if !ok {
		return
	}
	g := model.Item{Kind: model.Grant, Who: r.someOf(modelHolders), What: "editor", Path: l.What}
	if l.Pass != "" && r.oneIn(2) {
		g.What = l.Pass
		g.Path = l.Path
	}
	r.set("grant", g, model.Never, "grant %s", grantArgs(g))
	r.coverLimits()
}

// importLimitedLinks imports a link, in addition to the others or instead of those on and below its child.
func (r *modelRun) importLimitedLinks() {
	s, flags := r.project.State, ""
	l, expiry := r.someLimitedLink()
	if r.oneIn(2) {
		s = s.Without(func(i model.Item) bool { return i.Kind == model.Link && model.Below(i.Path, l.Path) })
		flags = "--yes --replace-below " + l.Path
	}
	rows := model.State{l: expiry}
	if !r.isNewImport(rows, flags) {
		return
	}
	until := strings.TrimPrefix(expiryFlag("", expiry), "  ")
	row := strings.Join([]string{l.Path, l.What, l.Pass, l.UpTo, until}, ",")
	path := r.write("csv", "resource,limited_parent,holders_of,up_to,until\n"+row+"\n")
	if next := s.Add(rows); len(next.Between(l)) > 1 {
		r.rejected("import %s %s", path, flags)
	} else {
		r.relink("import of limits", nil, next, "import %s %s", path, flags)
	}
}

// linkInPolicy returns a link as a policy file has it among the parents of its child.
func linkInPolicy(l model.Item, expiry model.Expiry) any {
	if !l.HasLimits() && expiry == model.Never {
		return l.What
	}
	link := map[string]string{"parent": l.What}
	if l.Pass != "" {
		link["holders_of"] = l.Pass
	}
	if l.UpTo != "" {
		link["up_to"] = l.UpTo
	}
	if expiry != model.Never {
		link["until"] = expiry.String()
	}
	return link
}
