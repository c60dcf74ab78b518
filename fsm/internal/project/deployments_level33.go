package project

import (
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// The level 33 release had one deployment in a project, and kept its declarations in cursors: lines of text, compressed, and spread over
// the parts of one of two slots. A further cursor named the slot. The first command for any deployment migrates them.
const (
	declaredCursor = "deployment.declared"
	// migratedHeader makes that release's remit deploy ask for an upgrade.
	migratedHeader   = "2"
	maxDeclaredParts = 20_000
	maxDeclaredBytes = 64 << 20
)

// IsDeployedTo also counts a deployment that is not yet migrated.
func (p *Project) IsDeployedTo() bool { return p.deployments != nil || p.hasUnmigratedDeployment() }

func (p *Project) hasUnmigratedDeployment() bool {
	return p.deployments == nil && strings.HasPrefix(p.Cursor(declaredCursor), "1 ")
}

// MigratedDeployments is Deployments as it would be after the migration.
func (p *Project) MigratedDeployments() ([]*Deployment, *Error) {
	if !p.hasUnmigratedDeployment() {
		return p.Deployments(), nil
	}
	lines, err := p.readDeclared()
	if err != nil {
		return nil, base.DeclarationsUnreadable.With(declaredCursor)
	}
	d, problem := ChangeDeployment(nil, DeploymentRecord{Name: DefaultDeployment}, nil, p.translateDeclared(lines))
	if problem != nil {
		return nil, problem
	}
	return []*Deployment{d}, nil
}

func (p *Project) readDeclared() (all []Declaration, _ error) {
	var slot, parts int
	if _, err := fmt.Sscanf(p.Cursor(declaredCursor), "1 %d %d", &slot, &parts); err != nil {
		return nil, err
	}
	var encoded strings.Builder
	for part := range min(parts, maxDeclaredParts) {
		encoded.WriteString(p.Cursor(fmt.Sprintf("%s.%d.%d", declaredCursor, slot, part)))
	}
	reader, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(encoded.String())))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(reader, maxDeclaredBytes))
	if err != nil {
		return nil, err
	}
	if len(text) == maxDeclaredBytes {
		return nil, io.ErrShortBuffer
	}
	for line := range strings.Lines(string(text)) {
		var d Declaration
		if _, err := fmt.Sscanf(line, "%s %t %q %q %q %q\n", &d.Kind, &d.IsRole, &d.Principal, &d.Resource, &d.Name, &d.Part); err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}

// translateDeclared replaces the three lines that stood for all types, their enforcement and any mapping. It also adds what the others use.
func (p *Project) translateDeclared(lines []Declaration) (all []Declaration) {
	isDeclared := map[Declaration]bool{}
	for _, d := range lines {
		isDeclared[d] = true
	}
	for _, d := range lines {
		switch d.Part {
		case "types":
			for _, t := range p.Schema().Types() {
				all = append(all, Declaration{Kind: DeclaredType, Name: t.Name})
			}
			for _, v := range p.Schema().RequestValues() {
				all = append(all, Declaration{Kind: DeclaredRequestValue, Name: v.Name})
			}
		case "enforce_types":
			all = append(all, Declaration{Kind: DeclaredEnforcement})
		case "mapping":
			for m := range p.Mappings() {
				all = append(all, Declaration{Kind: DeclaredMapping, Name: m.Name()})
			}
		default:
			all = append(all, d)
		}
		for _, used := range definitionsIn(d) {
			if !isDeclared[used] {
				all = append(all, used.With(UsedPart))
			}
		}
	}
	return all
}

// definitionsIn returns those that a grant, a membership or a part of a role names.
func definitionsIn(d Declaration) (all []Declaration) {
	if IsGroup(d.Principal) && d.Principal != base.Everyone {
		all = append(all, Declaration{Kind: DeclaredGroup, Name: d.Principal})
	}
	if name, isPermission := strings.CutPrefix(d.Part, PermissionPart); isPermission {
		all = append(all, Declaration{Kind: DeclaredPermission, Name: name})
	}
	if name, isRole := strings.CutPrefix(d.Part, IncludePart); isRole {
		all = append(all, Declaration{Kind: DeclaredRole, Name: name})
	}
	switch {
	case d.Kind == DeclaredGrant && d.IsRole:
		all = append(all, Declaration{Kind: DeclaredRole, Name: d.Name})
	case d.Kind == DeclaredGrant:
		all = append(all, Declaration{Kind: DeclaredPermission, Name: d.Name})
	}
	return all
}

// MigrateDeployments stores the result of MigratedDeployments, and deletes the cursors. It ignores the quotas, because those counted too.
func (d *Draft) MigrateDeployments(migrated []*Deployment) {
	if d.Cursor(declaredCursor) == migratedHeader {
		return
	}
	for _, deployment := range migrated {
		d.setDeployment(deployment.Name, deployment)
	}
	var parts []string
	for c := range d.cursors.After(declaredCursor + ".") {
		if !strings.HasPrefix(c.Name, declaredCursor+".") {
			break
		}
		parts = append(parts, c.Name)
	}
	for _, name := range parts {
		d.putCursor(name, "")
	}
	d.putCursor(declaredCursor, migratedHeader)
}
