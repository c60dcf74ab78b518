package routes

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/lazyregexp"
)

const (
	// maxRoutes counts a route once for each of its methods and applications, so that aliases cannot multiply a small file.
	maxRoutes = 5000
	// maxValueBytes bounds one value, for the same reason.
	maxValueBytes = 2048
	// maxProviders is how many an organisation can have.
	maxProviders = 10
)

var (
	applicationName = lazyregexp.New(`^[a-z0-9][a-z0-9-]{0,62}$`)
	headerName      = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9-]*$`)
	// reservedHeader matches the headers that hold secrets, or describe the request.
	reservedHeader = lazyregexp.New(`(?i)^((proxy-)?authorization|cookie|host|remit-.*|x-(original|forwarded)-(method|uri|host))$`)
)

// Parse reads a route table. Its errors start with the line.
func Parse(text []byte) (Table, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var document, second yaml.Node
	err := decoder.Decode(&document)
	if errors.Is(err, io.EOF) || err == nil && len(document.Content) == 0 {
		return nil, errors.New(`line 1: the file is empty: add "applications:" with the routes of each application`)
	}
	if err == nil {
		if err = decoder.Decode(&second); err == nil {
			return nil, fmt.Errorf("line %d: a second YAML document starts here: put all applications into one", second.Line)
		}
	}
	if syntax, ok := errors.AsType[*yaml.LoadError](err); ok {
		return nil, fmt.Errorf("line %d: invalid YAML: %s: indent with spaces, not tabs, and quote values that contain braces inside {…} or […]",
			max(syntax.Mark.Line, 1), syntax.Message)
	}
	if !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("line 1: invalid YAML: %w", err)
	}
	var p parser
	table := p.table(document.Content[0])
	if p.err != nil {
		return nil, p.err
	}
	return table, nil
}

// A parser keeps the first error. After that, its methods return zero values.
type parser struct {
	err    error
	routes int
}

func (p *parser) fail(at *yaml.Node, format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("line %d: %s", at.Line, fmt.Sprintf(format, args...))
	}
}

func (p *parser) table(root *yaml.Node) Table {
	table := Table{}
	applications := p.fields(root, "the file", "applications").required("applications", "list the applications by name")
	p.entries(applications, "applications", func(key, value *yaml.Node) {
		if !applicationName.MatchString(key.Value) {
			p.fail(key, "invalid application name %.100q: use up to 63 lower-case letters, digits and hyphens", key.Value)
		}
		table[key.Value] = p.application(value)
	})
	return table
}

func (p *parser) application(n *yaml.Node) *Application {
	f := p.fields(n, "an application", "project", "organisation", "provider", "user-header", "user-prefix", "consistency", "cors-preflight", "routes")
	a := &Application{mux: http.NewServeMux(), routes: map[string]*Route{}, CORSPreflight: f.bool("cors-preflight")}
	project := p.project(f.required("project", "name the project that has the grants, such as production"))
	if id := f.text("organisation"); id != "" {
		if a.Organisation, _ = fsm.ParseID(id); a.Organisation == (fsm.ID{}) {
			p.fail(f.values["organisation"], "invalid organisation %.100q: expected the ID that remit whoami shows", id)
		}
	}
	switch consistency := f.text("consistency"); consistency {
	case "", "minimize_latency":
	case "fully_consistent":
		a.FullyConsistent = true
	default:
		p.fail(f.values["consistency"], "invalid consistency %.100q: expected minimize_latency or fully_consistent", consistency)
	}
	p.users(f, a)
	routes := f.required("routes", "list the application's routes")
	if routes != nil && (routes.Kind != yaml.SequenceNode || len(routes.Content) == 0) {
		p.fail(routes, `routes must be a list of at least one route, each starting with "- match:"`)
	}
	for i := 0; p.err == nil && i < len(routes.Content); i++ {
		p.route(resolve(routes.Content[i]), a, project)
	}
	return a
}

// users reads where the users of an application come from.
func (p *parser) users(f fields, a *Application) {
	a.UserHeader, a.UserPrefix = http.CanonicalHeaderKey(f.text("user-header")), f.text("user-prefix")
	providers := []*yaml.Node{f.values["provider"]}
	switch first := providers[0]; {
	case (first == nil) == (a.UserHeader == ""):
		p.fail(f.node, "set either provider (the identity provider whose bearer tokens identify users) or user-header (a header that the proxy sets)")
	case first != nil && a.UserPrefix != "":
		p.fail(f.values["user-prefix"], "user-prefix applies only to user-header: remove it")
	case first == nil && (!headerName.MatchString(a.UserHeader) || reservedHeader.MatchString(a.UserHeader)):
		p.fail(f.values["user-header"], "invalid user-header %.100q: name a header that holds only the user, such as X-Forwarded-User", a.UserHeader)
	case first == nil && a.UserPrefix != "" && (fsm.IsGroup(a.UserPrefix) || fsm.ValidatePrincipal(a.UserPrefix, fsm.MaxLevel) != nil):
		p.fail(f.values["user-prefix"], "invalid user-prefix %.100q: expected the start of a user's principal, such as corp/", a.UserPrefix)
	case first != nil && first.Kind == yaml.SequenceNode:
		if providers = first.Content; len(providers) == 0 || len(providers) > maxProviders {
			p.fail(first, "provider lists %d providers: name 1 to %d", len(providers), maxProviders)
		}
	}
	for i := 0; p.err == nil && a.UserHeader == "" && i < len(providers); i++ {
		name := p.text(resolve(providers[i]), "provider")
		if strings.ContainsAny(name, "/:, ") {
			p.fail(providers[i], "invalid provider %.100q: expected a name that remit login list shows, such as corp, or a list such as [corp, partners]", name)
		}
		a.Providers = append(a.Providers, name)
	}
}

func (p *parser) project(n *yaml.Node) string {
	name := p.text(n, "project")
	if name != "" {
		if err := fsm.ValidateProjectName(name); err != nil {
			p.fail(n, "%s", err.Message)
		}
	}
	return name
}

func (p *parser) route(n *yaml.Node, a *Application, project string) {
	f := p.fields(n, "a route", "match", "permission", "resource", "project", "anonymous", "public")
	match := f.required("match", `give the methods and the path, such as "GET /documents/{id}"`)
	route := &Route{Pattern: p.text(match, "match"), Line: n.Line, Public: f.bool("public"), Anonymous: f.bool("anonymous")}
	if p.err != nil {
		return
	}
	pattern, err := parsePattern(route.Pattern)
	if err != nil {
		p.fail(match, "invalid match %.200q: %v", route.Pattern, err)
	}
	route.path = pattern.path
	if route.Public {
		for _, key := range []string{"permission", "resource", "project", "anonymous"} {
			if value := f.values[key]; value != nil {
				p.fail(value, "a public route has no check: remove either %s or public", key)
			}
		}
	} else {
		route.Project = cmp.Or(p.project(f.values["project"]), project)
		p.check(f, route)
	}
	if p.routes += len(pattern.methods); p.routes > maxRoutes {
		p.fail(n, "the file has more than %d routes, counting each method: combine routes with variables", maxRoutes)
	}
	if p.err != nil {
		return
	}
	if err := a.add(pattern, route); err != nil {
		p.fail(match, "invalid match %.200q: %v", route.Pattern, err)
	}
}

// check reads what a route checks.
func (p *parser) check(f fields, route *Route) {
	permission := f.required("permission", `name the permission to check, or set "public: true"`)
	resource := f.required("resource", "give the resource to check, such as /documents/{id}")
	route.Permission = p.text(permission, "permission")
	template := p.text(resource, "resource")
	if p.err != nil {
		return
	}
	if err := fsm.ValidatePermissionName(route.Permission); err != nil {
		p.fail(permission, "%s", err.Message)
	}
	var err error
	if route.resource, err = parseResource(template, route.path); err != nil {
		p.fail(resource, "resource %.200q: %v", template, err)
	}
}

func resolve(n *yaml.Node) *yaml.Node { return cmp.Or(n.Alias, n) }

// entries calls a function for each entry of a mapping.
func (p *parser) entries(n *yaml.Node, what string, each func(key, value *yaml.Node)) {
	if p.err == nil && n.Kind != yaml.MappingNode {
		p.fail(n, `%s must be a mapping: write "key: value" lines, with a space after the colon`, what)
	}
	lines := map[string]int{}
	for i := 0; p.err == nil && i < len(n.Content); i += 2 {
		key := resolve(n.Content[i])
		if line, seen := lines[key.Value]; seen {
			p.fail(n.Content[i], "%.100q is already set in line %d: remove one of them", key.Value, line)
		}
		lines[key.Value] = key.Line
		each(key, resolve(n.Content[i+1]))
	}
}

// text returns a scalar, or "" for a missing node.
func (p *parser) text(n *yaml.Node, key string) string {
	switch {
	case p.err != nil || n == nil:
	case n.Kind != yaml.ScalarNode:
		p.fail(n, "%s must be a single value: quote it if it starts with a brace or a bracket", key)
	case n.Value == "" || n.Tag == "!!null":
		p.fail(n, "%s is empty: give it a value, or remove it", key)
	case len(n.Value) > maxValueBytes:
		p.fail(n, "%s has %d bytes: shorten it to %d", key, len(n.Value), maxValueBytes)
	default:
		return n.Value
	}
	return ""
}

// fields are the values of a mapping that has only known keys.
type fields struct {
	parser *parser
	node   *yaml.Node
	values map[string]*yaml.Node
}

func (p *parser) fields(n *yaml.Node, what string, known ...string) fields {
	f := fields{p, n, map[string]*yaml.Node{}}
	p.entries(n, what, func(key, value *yaml.Node) {
		if !slices.Contains(known, key.Value) {
			p.fail(key, "unknown key %.100q in %s: expected %s", key.Value, what, strings.Join(known, ", "))
		}
		f.values[key.Value] = value
	})
	return f
}

func (f fields) required(key, advice string) *yaml.Node {
	if f.values[key] == nil {
		f.parser.fail(f.node, "%s is missing: %s", key, advice)
	}
	return f.values[key]
}

func (f fields) text(key string) string { return f.parser.text(f.values[key], key) }

func (f fields) bool(key string) bool {
	text := f.text(key)
	if text != "" && text != "true" && text != "false" {
		f.parser.fail(f.values[key], "invalid %s %.100q: expected true or false", key, text)
	}
	return text == "true"
}
