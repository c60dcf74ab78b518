package checkflags

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// Dependencies are the parents and values that a result depends on and the user has not given, with the flags that would give them.
type Dependencies struct {
	// OfRow names the parents and values that the row would give.
	OfRow []string

	typeName      string
	request, flag []string
}

// Exist reports whether there are any.
func (d *Dependencies) Exist() bool { return len(d.OfRow)+len(d.request) > 0 }

// Subject names them, as "the team and reporter".
func (d *Dependencies) Subject() string {
	var parts []string
	if len(d.OfRow) > 0 {
		parts = append(parts, fmt.Sprintf("the %s's %s", d.typeName, andList(d.OfRow)))
	}
	if len(d.request) > 0 {
		parts = append(parts, "the request's "+andList(d.request))
	}
	return strings.Join(parts, ", and on ")
}

// String continues a sentence such as "this ".
func (d *Dependencies) String() string {
	return fmt.Sprintf("depends on %s: add %s", d.Subject(), strings.Join(d.flag, " "))
}

func andList(names []string) string {
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return names[0]
}

func appendNew(all []string, more ...string) []string {
	for _, one := range more {
		if !slices.Contains(all, one) {
			all = append(all, one)
		}
	}
	return all
}

// Missing returns what a request about a resource omitted, except for what the row has as NULL.
func (r *Row) Missing(c *api.Connection, cmd *cobra.Command, resource string, omitted *permissionsv1.Omitted) *Dependencies {
	d := &Dependencies{typeName: omitted.GetType(), request: omitted.GetRequestValues()}
	if len(omitted.GetParents())+len(omitted.GetValues()) > 0 {
		r.Peek(c, cmd)
		if t := r.TypeOf(resource); t != nil && t.Name == d.typeName {
			r.addColumns(d, t, resource, omitted)
		} else {
			d.addTemplates(omitted)
		}
	}
	for _, name := range d.request {
		d.flag = append(d.flag, "--value "+name+"=...")
	}
	return d
}

func (r *Row) addColumns(d *Dependencies, t *fsm.ResourceType, resource string, omitted *permissionsv1.Omitted) {
	uri, _ := index.ParseURI(resource) // it has a type
	path := t.RowOf(uri)
	need := func(name string, parts ...fsm.TemplatePart) {
		var flags []string
		for _, p := range parts {
			_, inPath := path[p.Column]
			if _, isGiven := r.columns[p.Column]; r.IsNull(p.Column) {
				return
			} else if p.Column != "" && !inPath && !isGiven {
				flags = append(flags, "--row "+p.Column+"=...")
			}
		}
		if len(flags) > 0 || !r.IsGiven() {
			d.OfRow, d.flag = appendNew(d.OfRow, name), appendNew(d.flag, flags...)
		}
	}
	for i, e := range t.Edges {
		if slices.ContainsFunc(omitted.GetParents(), func(l *permissionsv1.Link) bool {
			return t.Parents[i] == fsm.ParentTemplate{Child: l.GetResourceUri(), Parent: l.GetParentUri()}
		}) {
			need(cli.Name(e.ParentName()), slices.Concat(e.Child, e.Parent)...)
		}
	}
	for _, v := range t.RowValues {
		if slices.Contains(omitted.GetValues(), v.Name) {
			need(v.Name, v.Part)
		}
	}
	if len(d.OfRow) > 0 && len(d.flag) == 0 { // they follow from the path, so there is no column to ask for
		bound, _ := t.Bind(path)
		for _, link := range bound.Parents {
			d.flag = append(d.flag, "--parent "+cli.ShellWord(link.Child+"="+link.Parent))
		}
		for _, name := range omitted.GetValues() {
			d.flag = append(d.flag, "--value "+cli.ShellWord(name+"="+bound.Values[name]))
		}
	}
}

// addTemplates is for a key that may not read the types, and so cannot use --row.
func (d *Dependencies) addTemplates(omitted *permissionsv1.Omitted) {
	for _, link := range omitted.GetParents() {
		template := link.GetParentUri()
		if link.GetResourceUri() != "" {
			template = link.GetResourceUri() + "=" + template
		}
		d.OfRow, d.flag = []string{"parent"}, append(d.flag, "--parent "+cli.ShellWord(template))
	}
	if len(d.flag) > 1 {
		d.OfRow[0] = "parents"
	}
	for _, name := range omitted.GetValues() {
		d.OfRow, d.flag = append(d.OfRow, name), append(d.flag, "--value "+name+"=...")
	}
}

// links returns the valid parents of the request about a resource, sorted.
func (f *Flags) links(uri string) (links []fsm.Link) {
	for _, p := range f.Parents {
		if link, err := fsm.ParseLink(cmp.Or(p.GetResourceUri(), uri), p.GetParentUri()); err == nil {
			links = append(links, link)
		}
	}
	slices.SortFunc(links, fsm.Link.Compare)
	return links
}

// Misfit returns the first type error of the request about a resource, or nil.
func (f *Flags) Misfit(types api.Types, resource string) *fsm.TypeError {
	uri, err := index.ParseURI(resource)
	if err != nil {
		return nil
	}
	return types.CheckResource(uri, f.Values, f.links(uri)...)
}

// Omitted returns what the request omits for a resource, for the calls whose responses do not say.
func (f *Flags) Omitted(types api.Types, resource string) *permissionsv1.Omitted {
	uri, err := index.ParseURI(resource)
	if err != nil || types.TypeOf(uri) == nil {
		return nil
	}
	t := types.TypeOf(uri)
	return &permissionsv1.Omitted{
		Type: t.Name, Values: fsm.OmittedValues(t.RowValues, f.Values),
		Parents: cli.Map(t.OmittedParents(uri, f.links(uri)), func(p fsm.ParentTemplate) *permissionsv1.Link {
			return &permissionsv1.Link{ResourceUri: p.Child, ParentUri: p.Parent}
		}),
	}
}
