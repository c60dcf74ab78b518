package project

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
)

// These are part of LevelOfDeployments, so they never change.
const (
	MaxDeployments = 100
	// MaxDeclarations limits those of one deployment, and MaxDeclarationBytes the fields of one of them.
	MaxDeclarations     = 1_000_000
	MaxDeclarationBytes = 32 << 10
	maxDigestBytes      = 128

	deploymentBytes  = 2000
	declarationBytes = 64
)

// DefaultDeployment is the name of a deployment whose files give it none.
const DefaultDeployment = "default"

var deploymentName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)

// ValidateDeploymentName fails unless a deployment can have the name.
func ValidateDeploymentName(name string) *Error {
	if deploymentName.MatchString(name) {
		return nil
	}
	return base.DeploymentInvalid.With(base.Excerpt(name), "its name must have 1 to 63 lowercase letters, digits, - and _, and start with a letter or digit")
}

// A DeploymentRecord is what a project knows of a deployment, beside its declarations.
type DeploymentRecord struct {
	Name string `msgpack:"name"`
	FilesVersion
	// Author has deployed that version: the name of a key, or a principal who has signed in. DeployedAt is in Unix milliseconds.
	Author     string `msgpack:"author,omitempty"`
	DeployedAt int64  `msgpack:"deployed_at,omitempty"`
	// OnBehalfOf is the person for whom the author says that it has deployed.
	OnBehalfOf string `msgpack:"on_behalf_of,omitempty"`
}

// A FilesVersion is a version of a deployment's files.
type FilesVersion struct {
	PolicyDigest  string `msgpack:"policy_digest,omitempty"`
	MappingDigest string `msgpack:"mapping_digest,omitempty"`
	// IsUnfinished means that it is being deployed, or that this was interrupted.
	IsUnfinished bool `msgpack:"unfinished,omitempty"`
}

// A Deployment is a team's policy file and mapping, as far as a project must remember them. It is immutable.
type Deployment struct {
	DeploymentRecord
	keys base.OrderedSet
	// keyBytes is what the declarations count as in quotas.
	keyBytes int64
}

// Has reports whether the deployment has a declaration.
func (d *Deployment) Has(declaration Declaration) bool { return d.keys.Has(declaration.Key()) }

// Len returns the number of its declarations.
func (d *Deployment) Len() int { return d.keys.Len() }

// Declarations yields those after a key, in order.
func (d *Deployment) Declarations(after string) iter.Seq[Declaration] {
	return base.Mapped(d.keys.After(after), declarationAt)
}

func (d *Deployment) withPrefix(prefix string) iter.Seq[Declaration] {
	return func(yield func(Declaration) bool) {
		for key := range d.keys.From(prefix) {
			if !strings.HasPrefix(key, prefix) || !yield(declarationAt(key)) {
				return
			}
		}
	}
}

// Names returns those of the records of a kind that it declares.
func (d *Deployment) Names(kind string) (all []string) {
	for declaration := range d.withPrefix(kind + fieldSeparator) {
		if declaration.Part == "" {
			all = append(all, declaration.Name)
		}
	}
	return all
}

// Parts returns those of a definition that start with a prefix, without that.
func (d *Deployment) Parts(definition Declaration, prefix string) (all []string) {
	for declaration := range d.withPrefix(definition.Kind + fieldSeparator + definition.Name + fieldSeparator + prefix) {
		all = append(all, strings.TrimPrefix(declaration.Part, prefix))
	}
	return all
}

// BytesOfDeployment returns what a deployment counts as in quotas. It may be nil.
func BytesOfDeployment(d *Deployment) int64 {
	if d == nil {
		return 0
	}
	return deploymentBytes + d.keyBytes
}

func bytesOfKey(key string) int64 { return declarationBytes + TextBytes(key) }

// ChangeDeployment returns a deployment with another record, without some declarations, and then with others. The old one may be nil.
func ChangeDeployment(old *Deployment, r DeploymentRecord, dropped, added []Declaration) (*Deployment, *Error) {
	if err := ValidateDeploymentName(r.Name); err != nil {
		return nil, err
	}
	if max(len(r.PolicyDigest), len(r.MappingDigest)) > maxDigestBytes {
		return nil, base.DeploymentInvalid.With(r.Name, fmt.Sprintf("a digest exceeds %d bytes", maxDigestBytes))
	}
	next := new(Deployment)
	if old != nil {
		*next = *old
	}
	next.DeploymentRecord = r
	if len(dropped)+len(added) == 0 {
		return next, nil
	}
	next.keys = next.keys.Copy()
	for _, declaration := range dropped {
		if key := declaration.Key(); next.keys.Has(key) {
			next.keys.Set(key, false)
			next.keyBytes -= bytesOfKey(key)
		}
	}
	for _, declaration := range added {
		if err := next.add(declaration); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// add changes a deployment that nobody shares yet.
func (d *Deployment) add(declaration Declaration) *Error {
	key := declaration.Key()
	switch {
	case !declaration.isValid():
		return base.DeploymentInvalid.With(d.Name, fmt.Sprintf("a declaration has no kind, a NUL character or more than %d bytes", MaxDeclarationBytes))
	case d.keys.Has(key):
		return nil
	case d.keys.Len() == MaxDeclarations:
		return base.TooManyDeclarations.With(d.Name, MaxDeclarations)
	}
	d.keys.Set(key, true)
	d.keyBytes += bytesOfKey(key)
	return nil
}

// deployments are in the order of their names. A project points to them, because projectBytes limits its size.
type deployments struct{ all []*Deployment }

// Deployments returns them in the order of their names. Do not change the list.
func (p *Project) Deployments() []*Deployment {
	if p.deployments == nil {
		return nil
	}
	return p.deployments.all
}

// Deployment returns the one with a name, or nil.
func (p *Project) Deployment(name string) *Deployment {
	for _, d := range p.Deployments() {
		if d.Name == name {
			return d
		}
	}
	return nil
}

// DeploymentWith returns the first one that has a declaration, or nil.
func (p *Project) DeploymentWith(declaration Declaration) *Deployment {
	if p.deployments == nil {
		return nil
	}
	key := declaration.Key()
	for _, d := range p.deployments.all {
		if d.keys.Has(key) {
			return d
		}
	}
	return nil
}

// SetDeployment replaces the deployment with a name, or deletes it if the next one is nil.
func (d *Draft) SetDeployment(name string, next *Deployment) { d.setDeployment(name, next) }

func (p *Project) setDeployment(name string, next *Deployment) {
	p.resourceBytes += BytesOfDeployment(next) - BytesOfDeployment(p.Deployment(name))
	all := slices.DeleteFunc(slices.Clone(p.Deployments()), func(d *Deployment) bool { return d.Name == name })
	if next != nil {
		all = append(all, next)
	}
	slices.SortFunc(all, func(a, b *Deployment) int { return strings.Compare(a.Name, b.Name) })
	p.deployments = nil
	if len(all) > 0 {
		p.deployments = &deployments{all}
	}
}

// RenameInDeclarations makes them follow a role or permission. Otherwise a deployment would not find a grant or link that its file drops.
func (d *Draft) RenameInDeclarations(definition Declaration, to string) {
	if definition.Name == to {
		return
	}
	for _, deployment := range d.Deployments() {
		var dropped, added []Declaration
		for declaration := range deployment.Declarations("") {
			if renamed := declaration.renamed(definition, to); renamed != declaration {
				dropped = append(dropped, declaration)
				added = append(added, renamed)
			}
		}
		if next, err := ChangeDeployment(deployment, deployment.DeploymentRecord, dropped, added); err == nil { // no real one is near the limit
			d.setDeployment(deployment.Name, next)
		}
	}
}

// writeDeployments writes each deployment before its declarations.
func writeDeployments(w *codec.RecordWriter, p *Project) {
	for _, d := range p.Deployments() {
		w.Record(codec.RecordDeployment, &d.DeploymentRecord)
		for declaration := range d.Declarations("") {
			w.Record(codec.RecordDeclaration, &declaration)
		}
	}
}

func (b *Loader) addDeployment(r *DeploymentRecord) error {
	all := b.project.Deployments()
	isInOrder := len(all) == 0 || all[len(all)-1].Name < r.Name
	hasRoom := b.level >= base.LevelOfDeployments && !b.project.IsBuiltIn() && len(all) < MaxDeployments
	d, err := ChangeDeployment(nil, *r, nil, nil)
	if err != nil || !hasRoom || !isInOrder {
		return fmt.Errorf("invalid or misplaced deployment %q", base.Excerpt(r.Name))
	}
	b.project.setDeployment(r.Name, d)
	return nil
}

// addDeclaration adds to the latest deployment.
func (b *Loader) addDeclaration(declaration *Declaration) error {
	all := b.project.Deployments()
	if len(all) == 0 {
		return fmt.Errorf("the declaration of %q precedes the first deployment", base.Excerpt(declaration.Name))
	}
	d := all[len(all)-1]
	key := declaration.Key()
	if d.keys.Has(key) || d.add(*declaration) != nil {
		return fmt.Errorf("invalid or repeated declaration of %q", base.Excerpt(declaration.Name))
	}
	b.project.resourceBytes += bytesOfKey(key)
	return nil
}
