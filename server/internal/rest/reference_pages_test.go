package rest

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/proto/registry"
)

// A documentedService has a page in docs/reference/api.
type documentedService struct {
	title  string
	name   protoreflect.FullName
	routes func(grpc.ClientConnInterface) []route
}

// documentedServices are in the order of the index, with the most used first. mkdocs.yml lists their pages too.
var documentedServices = []documentedService{
	{"Permissions", "permissions.v1.PermissionsService", permissionsRoutes},
	{"Access", "access.v1.AccessService", accessRoutes},
	{"Changes", "changes.v1.ChangesService", changesRoutes},
	{"History", "history.v1.HistoryService", historyRoutes},
	{"Usage", "usage.v1.UsageService", usageRoutes},
	{"Organisations", "organisation.v1.OrganisationService", organisationRoutes},
	{"Identity", "identity.v1.IdentityService", identityRoutes},
	{"Mappings", "mappings.v1.MappingsService", mappingsRoutes},
	{"Cluster", "cluster.v1.ClusterService", clusterRoutes},
}

// commonCalls are the calls that most applications need. They start the index.
var commonCalls = []struct{ task, name string }{
	{"Check a permission", "Check"},
	{"Run many checks at once", "BatchCheck"},
	{"List the rows that a user may see", "GetListFilter"},
	{"List who has access to a resource", "ListHolders"},
	{"Find out why a check is allowed or denied", "Explain"},
	{"Grant a role", "GrantUserPermissionsAndRolesOnResource"},
	{"Revoke a role", "RevokeUserPermissionsAndRolesOnResource"},
	{"Add users to a group", "AddGroupMembers"},
	{"Remove users from a group", "RemoveGroupMembers"},
	{"Make several changes atomically", "Apply"},
	{"Offboard a user", "RemovePrincipal"},
	{"Clean up after deleting a resource", "RemoveResource"},
}

// A servicePage has the calls of one service, and the records that its proto package defines.
type servicePage struct {
	documentedService
	descriptor protoreflect.ServiceDescriptor
	calls      []documentedCall
	records    []protoreflect.MessageDescriptor
	body       strings.Builder
}

type documentedCall struct{ name, endpoint, description string }

func (p *servicePage) file() string { return strings.ToLower(p.title) + ".md" }

// linkTo returns a link from this page to a heading of the target, which can be the same page.
func (p *servicePage) linkTo(target *servicePage, heading string) string {
	file := target.file()
	if target == p {
		file = ""
	}
	return fmt.Sprintf("[%s](%s#%s)", heading, file, strings.ToLower(heading))
}

// linkFromIndex returns a link from api.md to a heading of this page.
func (p *servicePage) linkFromIndex(heading string) string {
	return fmt.Sprintf("[%s](api/%s#%s)", heading, p.file(), strings.ToLower(heading))
}

// grpcOnly returns the names of the service's methods that have no REST endpoint.
func (p *servicePage) grpcOnly() []string {
	var names []string
	methods := p.descriptor.Methods()
	for i := range methods.Len() {
		name := string(methods.Get(i).Name())
		if !slices.ContainsFunc(p.calls, func(c documentedCall) bool { return c.name == name }) {
			names = append(names, "`"+name+"`")
		}
	}
	return names
}

// addPages writes the calls of all services, and then the records that those use.
func (r *reference) addPages() {
	for _, service := range documentedServices {
		descriptor, err := registry.Files.FindDescriptorByName(service.name)
		if err != nil {
			r.t.Fatalf("documentedServices has %s: %v", service.name, err)
		}
		r.pages = append(r.pages, &servicePage{documentedService: service, descriptor: descriptor.(protoreflect.ServiceDescriptor)})
	}
	for _, page := range r.pages {
		page.body.WriteString("\n## Calls\n")
		r.writeCalls(page)
	}
	for i := 0; i < len(r.records); i++ { // writing a record can add others
		r.writeRecord(r.records[i])
	}
}

func (r *reference) writeRecord(record protoreflect.MessageDescriptor) {
	page := r.pageOf(record)
	if len(page.records) == 0 {
		page.body.WriteString("\n## Records\n\nThe object types that this service defines for requests and responses.\n")
	}
	page.records = append(page.records, record)
	fmt.Fprintf(&page.body, "\n### %s\n\n| Field | Type | Description |\n|---|---|---|\n", record.Name())
	for _, f := range fieldsOf(record) {
		fmt.Fprintf(&page.body, "| `%s` | %s | %s |\n", f.Name(), r.typeOf(page, f), r.comment(f))
	}
}

// pageOf returns the page of the service whose package defines a message. Messages of a package without a service, such as those for
// pagination, are on the first page.
func (r *reference) pageOf(message protoreflect.MessageDescriptor) *servicePage {
	for _, page := range r.pages {
		if page.name.Parent() == message.ParentFile().Package() {
			return page
		}
	}
	return r.pages[0]
}

// servicePages returns the text of each page by the name of its file.
func (r *reference) servicePages() map[string]string {
	texts := map[string]string{}
	for _, page := range r.pages {
		var out strings.Builder
		fmt.Fprintf(&out, "<!-- This page is generated from the routes and protos: %s -->\n\n", updateCommand)
		// Markdown would hide a placeholder such as <key> as an HTML tag.
		description := strings.ReplaceAll(r.comments[string(page.name.Name())], "<", "&lt;")
		fmt.Fprintf(&out, "# %s service\n\n%s\n\n", page.title, wrapped(description))

		protoFile := page.descriptor.ParentFile().Path()
		overGRPC := fmt.Sprintf("Over gRPC, this is [`%s`](../../../%s).", page.name, protoFile)
		if names := page.grpcOnly(); len(names) > 0 {
			overGRPC += " That file also describes the calls that have no REST endpoint: " + strings.Join(names, ", ") + "."
		}
		fmt.Fprintf(&out, "%s\n\n", wrapped(overGRPC))
		out.WriteString("See also the [index of all calls](../api.md), the [conventions](../api-conventions.md) and the " +
			"[error reasons](../api.md#reasons).\n")
		texts[page.file()] = out.String() + page.body.String()
	}
	return texts
}

// index returns the generated part of api.md. Each entry has an anchor, so that an address such as api.md#check leads to it.
func (r *reference) index() string {
	var out strings.Builder
	out.WriteString("\n| Task | Call | REST endpoint |\n|---|---|---|\n")
	for _, common := range commonCalls {
		page, call := r.findCall(common.name)
		fmt.Fprintf(&out, "| %s | %s | `%s` |\n", common.task, page.linkFromIndex(call.name), call.endpoint)
	}

	ids := anchorSet{}
	out.WriteString("\n## All calls\n")
	for _, page := range r.pages {
		ids[strings.ToLower(page.title)] = true
		fmt.Fprintf(&out, "\n### %s\n\n| [%s service](api/%s) | Description |\n|---|---|\n", page.title, page.title, page.file())
		for _, call := range page.calls {
			fmt.Fprintf(&out, "| %s%s | %s |\n", ids.add(call.name), page.linkFromIndex(call.name), firstSentence(call.description))
		}
	}

	out.WriteString("\n## Records\n\nThe object types in requests and responses are on the page of the service that defines them.\n\n")
	out.WriteString("| Service | Records |\n|---|---|\n")
	for _, page := range r.pages {
		var names, links []string
		for _, record := range page.records {
			names = append(names, string(record.Name()))
		}
		slices.Sort(names)
		for _, name := range names {
			links = append(links, ids.add(name)+page.linkFromIndex(name))
		}
		fmt.Fprintf(&out, "| %s | %s |\n", page.title, strings.Join(links, ", "))
	}
	return out.String()
}

func (r *reference) findCall(name string) (*servicePage, documentedCall) {
	for _, page := range r.pages {
		for _, call := range page.calls {
			if call.name == name {
				return page, call
			}
		}
	}
	r.t.Fatalf("commonCalls has %s, which is not a call with a REST endpoint", name)
	return nil, documentedCall{}
}

// An anchorSet has the anchors of a page.
type anchorSet map[string]bool

// add returns the HTML of an anchor for the name, or nothing if the page has it already: two services can define records of the same name.
func (s anchorSet) add(name string) string {
	id := strings.ToLower(name)
	if s[id] {
		return ""
	}
	s[id] = true
	return fmt.Sprintf("<a id=%q></a>", id)
}

func firstSentence(text string) string {
	sentence, _, _ := strings.Cut(text, ". ")
	return strings.TrimSuffix(sentence, ".") + "."
}

// syncDirectory makes texts the only Markdown files of a directory if update is set. Otherwise it returns an error for each difference.
func syncDirectory(dir string, texts map[string]string, update bool) error {
	existing, err := filepath.Glob(filepath.Join(dir, "*.md"))
	if err != nil {
		return err
	}
	var errs []error
	for _, path := range existing {
		if _, ok := texts[filepath.Base(path)]; ok {
			continue
		}
		if update {
			errs = append(errs, os.Remove(path))
		} else {
			errs = append(errs, fmt.Errorf("%s is not the page of a service: run %s to delete it", path, updateCommand))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		errs = append(errs, syncFile(filepath.Join(dir, name), texts[name], update))
	}
	return errors.Join(errs...)
}

func syncFile(path, text string, update bool) error {
	current, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if string(current) == text {
		return nil
	}
	if !update {
		return fmt.Errorf("%s is not up to date: run %s", path, updateCommand)
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

func TestSyncDirectory(t *testing.T) {
	want := map[string]string{"access.md": "Check", "changes.md": "Apply"}
	for _, c := range []struct {
		name     string
		files    map[string]string
		reported string
	}{
		{"outdated page", map[string]string{"access.md": "Check", "changes.md": "Undo"}, "changes.md is not up to date"},
		{"missing page", map[string]string{"access.md": "Check"}, "changes.md is not up to date"},
		{"page of a removed service", map[string]string{"access.md": "Check", "changes.md": "Apply", "old.md": "Send"}, "old.md is not the page"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			for name, text := range c.files {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if err := syncDirectory(dir, want, false); err == nil || !strings.Contains(err.Error(), c.reported) {
				t.Errorf("before the update: got %v, want an error with %q", err, c.reported)
			}
			if err := syncDirectory(dir, want, true); err != nil {
				t.Fatal(err)
			}
			if err := syncDirectory(dir, want, false); err != nil {
				t.Errorf("after the update: %v", err)
			}
		})
	}
}
