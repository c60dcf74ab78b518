package model_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/model"
)

// This file has the steps of TestModel_Long that read or write files: import, export, diff and apply.

// edited returns the items of a file after up to three edits by hand, on a resource and below it.
func (r *modelRun) edited(items model.State, below string, definitions model.State) model.State {
	for range r.IntN(4) {
		old := items.Items(model.Grant, model.Member)
		g := r.someGrant(definitions)
		m, hasGroups := r.someMember(definitions)
		switch n := r.IntN(5); {
		case n < 2 && len(old) > 0:
			items = items.Set(oneOf(r, old), model.Absent)
		case n == 2 && len(old) > 0:
			items = items.Set(oneOf(r, old), oneOf(r, modelExpiries))
		case n == 3 && hasGroups:
			items = items.Set(m, oneOf(r, modelExpiries))
		case model.Below(g.Path, below):
			items = items.Set(g, oneOf(r, modelExpiries))
		}
	}
	return items
}

// somePart returns a resource, or the root.
func (r *modelRun) somePart() string {
	if r.oneIn(2) {
		return "/"
	}
	return r.someResource()
}

func (r *modelRun) importRows() {
	s := r.project.State
	rows := r.edited(model.State{r.someGrant(s): oneOf(r, modelExpiries)}, "/", s).Add(model.State{r.someGrant(s): model.Never})
	if r.isNewImport(rows, "") {
		r.change("import", model.Action{Names: rows.Items(), InCalls: true}, s.Add(rows), "import %s", r.writeTable(rows))
	}
}

// isNewImport reports whether a run makes an import for the first time. The same one twice in a day is one operation in the history.
func (r *modelRun) isNewImport(rows model.State, below string) bool {
	name := fmt.Sprint(rows, below)
	isNew := !slices.Contains(r.imports, name)
	r.imports = append(r.imports, name)
	return isNew
}

func (r *modelRun) replace() {
	s, below := r.project.State, r.somePart()
	rows := r.edited(s.Where(model.GrantsBelow(below)), below, s)
	r.replaceWith("import --replace-below", r.writeTable(rows), rows, below)
}

// replaceFromBackup brings a resource back from the last snapshot, in which grants may have expired since.
func (r *modelRun) replaceFromBackup() {
	if r.backup.path == "" || r.backup.state.HasRules() {
		r.saveSnapshot()
		return
	}
	below := r.someResource()
	path := r.write("csv", r.run(cli.ExitOK, "export --backup %s --on %s", r.backup.path, below).Stdout)
	rows := r.backup.state.Where(func(i model.Item) bool {
		return model.GrantsBelow(below)(i) || i.Kind == model.Member && model.Below(i.Scope(), below)
	})
	r.replaceWith("replace from a backup", path, rows.At(r.project.Now), below)
}

// replaceWith imports a table with --replace-below, after the dry run that looks for drift.
func (r *modelRun) replaceWith(name, path string, rows model.State, below string) {
	s := r.project.State
	if !s.Defines(rows) {
		r.rejected("import %s --replace-below %s --yes", path, below)
		return
	}
	kept := s.Where(s.KeptAsReserved(rows))
	next, dryRun := s.Without(model.GrantsBelow(below)).Add(kept).Add(rows), fmt.Sprintf("import %s --replace-below %s --dry-run --exit-code", path, below)
	if maps.Equal(next, s) {
		r.run(cli.ExitOK, "%s", dryRun)
		r.cover("replace finds no drift")
	} else if !maps.Equal(next.Only(model.Grant), s.Only(model.Grant)) { // a new membership counts only if it gives access
		r.run(cli.ExitDenied, "%s", dryRun)
	}
	if r.isNewImport(rows, below) {
		r.change(name, model.Action{Names: rows.Items(model.Member), InCalls: true}, next, "import %s --replace-below %s --yes", path, below)
	}
}

// applyPolicy applies a policy file that is like the project, or a part of it, but for some edits.
func (r *modelRun) applyPolicy() {
	s, owns := r.project.State, r.somePart()
	items := s.Only(model.Role, model.Group, model.Member).Add(s.Where(func(i model.Item) bool { return model.Below(i.Path, owns) }))
	items = items.Where(func(i model.Item) bool { return i.Scope() == "" || model.Below(i.Scope(), owns) })
	extras := items.Where(func(i model.Item) bool {
		return i.Kind == model.Group || i.Kind == model.Role && strings.Contains(i.What, "-")
	}).Items()
	switch mark := (model.Item{Kind: model.Closed, Path: r.someResource()}); r.IntN(7) {
	case 0:
		items = items.Set(r.newRole(), model.Never)
	case 1:
		if group := (model.Item{Kind: model.Group, Who: oneOf(r, r.groups())}); group.Scope() == "" || model.Below(group.Scope(), owns) {
			items = items.Set(group, model.Never)
		}
	case 2:
		if len(extras) > 0 {
			items = items.Delete(oneOf(r, extras))
		}
	case 3:
		if model.Below(mark.Path, owns) {
			items = items.Set(mark, model.Never-items[mark])
		}
	case 4:
		if role, ok := r.someRole(items); ok {
			items = items.Set(role, items[role]^model.Expiry(1+r.IntN(3)))
		}
	}
	if r.links {
		items = r.withEditedLinks(items, owns)
	}
	file := model.Policy{Owns: owns, Items: r.edited(items, owns, items), HasLinks: r.links}
	r.diffAndApply(r.writePolicy(file), file, !r.oneIn(3))
}

// findDrift compares the project with an export from some commands ago, and applies that. Then it exports it for the next time.
func (r *modelRun) findDrift() {
	if then := r.export.state; then != nil && len(then.Only(model.Role).Without(r.project.State.Has)) == 0 {
		file := model.Policy{Owns: "/", Items: then.Only(model.Role, model.Group, model.Member, model.Grant, model.Closed, model.Link, model.StopOn, model.Rules)}
		text, err := os.ReadFile(r.export.path)
		r.must(err)
		file.HasLinks, file.OmitsScopes = strings.Contains(string(text), "\nlinks:"), !strings.Contains(string(text), "\nscopes:")
		file.HasStops = strings.Contains(string(text), "\nstops:")
		for key, rules := range map[string]model.Expiry{"requires:": model.RequiresRead | model.RequiresReadOnTop, "reserved:": model.Reserved} {
			if strings.Contains(string(text), key) {
				file.Rules |= rules
			}
		}
		if r.diffAndApply(r.export.path, file, true) {
			r.cover("diff finds drift")
		}
	}
	r.export = modelFile{r.write("yaml", r.run(cli.ExitOK, "export --format yaml").Stdout), r.project.State}
	r.run(cli.ExitOK, "diff -f %s --prune", r.export.path)
}

// diffAndApply wants diff to be empty exactly if applying the file changes nothing, and so after it is applied.
func (r *modelRun) diffAndApply(path string, file model.Policy, prune bool) (differs bool) {
	name, flags := "apply", ""
	if prune {
		name, flags = "apply --prune", " --prune"
	}
	if omissions := r.project.State.Omissions(file, prune); len(omissions) > 0 {
		r.run(cli.ExitError, "diff -f %s%s", path, flags)
		r.run(cli.ExitError, "apply -f %s%s --yes", path, flags)
		text, err := os.ReadFile(path)
		r.must(err)
		path = r.write("yaml", fmt.Sprintf("%s\nmanaged_elsewhere: [%s]\n", text, strings.Join(omissions, ", ")))
	}
	args := "-f " + path + flags
	next := r.project.State.Apply(file, prune, r.project.Now)
	if differs = !maps.Equal(next, r.project.State); differs {
		r.run(cli.ExitDenied, "diff %s", args)
		r.cover("diff is not empty")
	} else {
		r.run(cli.ExitOK, "diff %s", args)
		r.cover("diff is empty")
	}
	r.edit(name, next, "apply %s --yes", args)
	r.run(cli.ExitOK, "diff %s", args)
	return differs
}

// copyProject exports the project, a part of it or its backup, into a new project. That has to answer all checks alike, but for the
// restrictions that the export says it drops.
func (r *modelRun) copyProject() {
	s, format, on := r.project.State, oneOf(r, []string{"csv", "jsonl", "yaml"}), r.somePart()
	if s.HasRules() { // no other export has all of them
		format, on = "yaml", "/"
	}
	args := fmt.Sprintf("--format %s --on %s", format, on)
	if r.backup.path != "" && r.oneIn(3) && !r.backup.state.HasRules() {
		s = r.backup.state.At(r.project.Now).Only(model.Role, model.Group, model.Member, model.Grant, model.Closed, model.Link, model.Stop).
			Add(s.Only(model.Provisioned, model.ProvisionedMember, model.Deactivated))
		args += " --backup " + r.backup.path
		r.cover("copy from a backup")
	}
	exported := r.run(cli.ExitOK, "export %s", args)
	path, project := r.write(format, exported.Stdout), fmt.Sprint("copy-", r.nextNumber())
	r.run(cli.ExitOK, "project create %s", project)
	if format == "yaml" {
		r.run(cli.ExitOK, "apply -f %s --project %s --yes", path, project)
	} else {
		// A table has no roles and groups, and that of a part has no memberships.
		given := s.Only(model.Role, model.Group)
		if on != "/" {
			given = given.Add(s.Only(model.Member))
		}
		r.run(cli.ExitOK, "apply -f %s --project %s --yes", r.writePolicy(model.Policy{Owns: "/", Items: given}), project)
		if exported.Stdout != "" { // an empty file is an error
			r.run(cli.ExitOK, "import %s --project %s", path, project)
		}
		if slices.ContainsFunc(s.Items(model.Link), func(l model.Item) bool { return model.Below(l.Path, on) }) {
			if !strings.Contains(exported.Stderr, "--links") {
				r.failf("the table omits links, and the export does not say so:\n%s", exported.Stderr)
			}
			r.run(cli.ExitOK, "import %s --project %s", r.write(format, r.run(cli.ExitOK, "export --links %s", args).Stdout), project)
			r.cover("copy of links")
		}
	}
	r.cover("copy as " + format)

	want := s.Without(func(i model.Item) bool {
		return (i.Kind == model.Grant || i.Kind == model.Link) && !model.Below(i.Path, on) || i.Kind == model.Closed && !model.Overlap(i.Path, on)
	})
	copied := r.stored(project)
	want = r.withoutDropped(want, copied, on, exported.Stderr)
	if on == "/" {
		r.compare(project, want)
	} else {
		r.cover("copy of a part")
		if differing := copied.Only(model.Grant, model.Closed, model.Link).Differing(want.Only(model.Grant, model.Closed, model.Link)); len(differing) > 0 {
			r.failf("the copy differs in %v", differing)
		}
		r.compareChecks(project, want, modelChecks(want))
	}
	r.run(cli.ExitOK, "project delete %s --yes", project)
}

// withoutDropped returns a state without the closed marks and stops that its copy lacks. The notes of the export have to name these,
// and no others.
func (r *modelRun) withoutDropped(s, copied model.State, on, notes string) model.State {
	dropped := s.Only(model.Closed, model.Stop).Without(copied.Has)
	rest, checks := s.Without(dropped.Has), modelChecks(s)
	for _, note := range regexp.MustCompile(`(\S+) is (closed|stopped)`).FindAllStringSubmatch(notes, -1) {
		if !dropped.Has(model.Item{Kind: model.Closed, Path: note[1]}) && !dropped.Has(model.Item{Kind: model.Stop, Who: note[1]}) {
			r.failf("the copy drops only %v, and the export says:\n%s", dropped.Items(), notes)
		}
	}
	for _, i := range dropped.Items() {
		note := i.Path + " is closed"
		switch {
		case i.Kind == model.Stop && slices.Equal(rest.Allowed(checks), rest.Set(i, model.Never).Allowed(checks)):
			continue // nothing in the file is about this principal
		case i.Kind == model.Stop:
			note = i.Who + " is stopped"
		case !model.Below(i.Path, on) && s.Has(model.Item{Kind: model.Closed, Path: on}):
			continue // nothing gets past the closed resource inside it
		case !model.Below(i.Path, on):
			note = "inside the closed resource"
		}
		if !strings.Contains(notes, note) && !strings.Contains(notes, "lists them all") {
			r.failf("the copy drops %v, and the export does not say so:\n%s", i, notes)
		}
		r.cover("copy drops " + string(i.Kind))
	}
	return rest
}

// writeTable writes grants and memberships for remit import, as CSV or JSON lines.
func (r *modelRun) writeTable(rows model.State) string {
	columns := []string{"principal", "everyone", "role", "permission", "resource", "group", "until"}
	csv, jsonl := strings.Join(columns, ",")+"\n", ""
	for _, i := range rows.Items() {
		row := map[string]any{}
		if i.Who == model.Everyone {
			row["everyone"] = true
		} else {
			row["principal"] = i.Who
		}
		if i.Kind == model.Member {
			row["group"] = i.What
		} else {
			row[grantedKind(i)], row["resource"] = i.What, i.Path
		}
		if rows[i] != model.Never {
			row["until"] = rows[i].String()
		}
		cells := make([]string, len(columns))
		for n, column := range columns {
			if value, ok := row[column]; ok {
				cells[n] = fmt.Sprint(value)
			}
		}
		csv, jsonl = csv+strings.Join(cells, ",")+"\n", jsonl+r.json(row)+"\n"
	}
	if r.oneIn(2) && len(rows) > 0 {
		return r.write("jsonl", jsonl)
	}
	return r.write("csv", csv)
}

// writePolicy writes a policy file. Its sections are JSON, which is YAML too.
func (r *modelRun) writePolicy(file model.Policy) string {
	type object = map[string]any
	owns, closed := []string{file.Owns}, []string{}
	if file.Owns == "/" {
		owns = append(owns, "permissions", "roles", "groups")
	}
	permissions, roles, groups, scopes := object{}, object{}, object{}, map[string]map[string]object{}
	define := func(section string, unscoped object, name string, definition object) {
		scope := model.ScopeOf(name)
		if scope == "" {
			unscoped[name] = definition
			return
		}
		if scopes[scope] == nil {
			scopes[scope] = map[string]object{"roles": {}, "groups": {}}
		}
		scopes[scope][section][strings.TrimSuffix(name, "@"+scope)] = definition
	}
	everyone, grants := map[string][]object{}, map[string]map[string][]object{}
	links := map[string][]any{}
	for _, p := range model.Permissions {
		permissions[p] = ""
	}
	entry := func(key string, i model.Item, name string) object {
		if expiry := file.Items[i]; expiry != model.Never {
			return object{key: name, "until": expiry.String()}
		}
		return object{key: name}
	}
	for _, i := range file.Items.Items() {
		switch {
		case i.Kind == model.Role:
			d := model.Define(i.What, file.Items[i])
			role := object{"permissions": append([]string{}, d.Permissions...), "includes": append([]string{}, d.Includes...)}
			if define("roles", roles, i.What, role); d.Limit != 0 {
				role["if"] = []string{fmt.Sprint("amount <= ", d.Limit)}
			}
		case i.Kind == model.Group:
			members := []object{}
			for _, m := range file.Items.Items(model.Member) {
				if m.What == i.Who {
					members = append(members, entry("member", m, m.Who))
				}
			}
			define("groups", groups, i.Who, object{"members": members})
		case i.Kind == model.Link:
			links[i.Path] = append(links[i.Path], linkInPolicy(i, file.Items[i]))
		case i.Kind == model.Closed:
			closed = append(closed, i.Path)
		case i.Kind == model.Grant && i.Who == model.Everyone:
			everyone[i.Path] = append(everyone[i.Path], entry(grantedKind(i), i, i.What))
		case i.Kind == model.Grant:
			if grants[i.Path] == nil {
				grants[i.Path] = map[string][]object{}
			}
			grants[i.Path][i.Who] = append(grants[i.Path][i.Who], entry(grantedKind(i), i, i.What))
		}
	}
	text := fmt.Sprintf("owns: %s\npermissions: %s\nroles: %s\ngroups: %s\nclosed: %s\ngrants: %s\neveryone: %s\n",
		r.json(owns), r.json(permissions), r.json(roles), r.json(groups), r.json(closed), r.json(grants), r.json(everyone))
	if file.HasLinks {
		text += "links: " + r.json(links) + "\n"
	}
	if r.scopes {
		text += "scopes: " + r.json(scopes) + "\n"
	}
	return r.write("yaml", text)
}

// grantedKind says whether a grant is of a role or of a permission.
func grantedKind(g model.Item) string {
	if slices.Contains(model.Permissions, g.What) {
		return "permission"
	}
	return "role"
}

func (r *modelRun) json(value any) string {
	text, err := json.Marshal(value)
	r.must(err)
	return string(text)
}
