package routes

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A pattern is the match of a route: [METHOD,… ][HOST]/PATH.
type pattern struct {
	methods []string // one empty string for any method
	host    string
	path    []part
}

// parsePattern also rejects the notations of other routers. Such a route would match nothing, and leave its requests to a more general
// one with a weaker check.
func parsePattern(text string) (p pattern, err error) {
	slash := strings.IndexByte(text, '/')
	if slash < 0 || strings.Contains(text, "://") {
		return p, errors.New(`expected methods, an optional host and a path, such as "GET /documents/{id}"`)
	}
	p.methods, p.host = []string{""}, text[:slash]
	if space := strings.LastIndexByte(p.host, ' '); space >= 0 {
		p.methods, p.host = strings.Split(strings.ReplaceAll(p.host[:space], ", ", ","), ","), p.host[space+1:]
		for i, method := range p.methods {
			switch method = strings.TrimSpace(method); {
			case method == "ANY" || method == "ALL" || method == "*":
				return p, fmt.Errorf("invalid method %q: to match every method, write only the path", method)
			case !isMethod(method):
				return p, fmt.Errorf("invalid method %q: write methods in upper case and separate them by commas; CONNECT is not supported", method)
			case slices.Contains(p.methods[:i], method):
				return p, fmt.Errorf("the method %s appears twice: remove one", method)
			}
			p.methods[i] = method
		}
	}
	switch name := strings.TrimSuffix(p.host, "."); {
	case p.host == "":
	case !hostName.MatchString(name):
		return p, fmt.Errorf("invalid host %q: write a host name in lower case without a port or wildcard, or put a space after the method", p.host)
	case !strings.Contains(p.host, "."):
		return p, fmt.Errorf(`%q would be a host: start the path with "/", or write %q for a host name without a dot`, name, name+".")
	default:
		p.host = name
	}
	if p.path, err = parseParts(text[slash:]); err != nil {
		return p, err
	}
	for i, s := range p.path {
		switch {
		case s.variable && slices.ContainsFunc(p.path[:i], s.sameVariable):
			return p, fmt.Errorf("the variable %s appears twice: rename one", s)
		case s.variable:
		case strings.Contains(s.text, "*") || s.text[0] == ':' || s.text[0] == '<':
			return p, fmt.Errorf("invalid segment %q: write {name} for one segment, or {name...} for the rest of the path", s.text)
		default:
			if p.path[i].text, err = decodeSegment(s.text); err != nil {
				return p, fmt.Errorf("%w, so no request can match: write the plain path, without a query", err)
			}
		}
	}
	return p, nil
}

var variableName = lazyregexp.New(`^\{([A-Za-z_][A-Za-z0-9_]*)(\.\.\.)?\}$`)

// parseParts splits a path that starts with a slash into literals and variables.
func parseParts(path string) (parts []part, err error) {
	if path == "/" {
		return nil, nil
	}
	texts := strings.Split(path[1:], "/")
	for i, text := range texts {
		variable := variableName.FindStringSubmatch(text)
		switch last := i == len(texts)-1; {
		case text == "" && last:
			return nil, errors.New("remove the trailing slash, or add {name...} to include everything below it")
		case text == "":
			return nil, errors.New(`remove the empty segment ("//")`)
		case variable == nil && strings.ContainsAny(text, "{}"):
			return nil, fmt.Errorf("invalid segment %q: a variable is a whole segment, such as {id} or {path...}", text)
		case variable == nil:
			parts = append(parts, part{text: text})
		case variable[2] != "" && !last:
			return nil, fmt.Errorf("%s must be the last segment", text)
		default:
			parts = append(parts, part{text: variable[1], variable: true, rest: variable[2] != ""})
		}
	}
	return parts, nil
}

func (p part) sameVariable(other part) bool { return other.variable && other.text == p.text }

// misspells reports whether a literal is a variable in another notation, such as :id, $id or <id>.
func (p part) misspells(other part) bool {
	return other.variable && p.text != other.text && strings.Trim(p.text, ":$<>") == other.text
}

func (p part) String() string {
	switch {
	case p.rest:
		return "{" + p.text + "...}"
	case p.variable:
		return "{" + p.text + "}"
	}
	return p.text
}

// parseResource parses a resource template whose variables come from a path.
func parseResource(text string, path []part) ([]part, error) {
	if _, err := index.ParseURI(text); err != nil {
		return nil, err
	}
	parts, err := parseParts(text)
	for i, p := range parts {
		position := slices.IndexFunc(path, p.sameVariable)
		switch {
		case !p.variable && p.text == permsWildcard:
			return nil, fmt.Errorf("%q is a wildcard for keys in the perms.io format: name one resource", p.text)
		case !p.variable:
			if meant := slices.IndexFunc(path, p.misspells); meant >= 0 {
				return nil, fmt.Errorf("%q is not a variable, so every request would check the same resource: write %s", p.text, path[meant])
			}
		case position < 0:
			return nil, fmt.Errorf("the route's path has no variable %s: add it there, or remove it here", p)
		case path[position].rest != p.rest:
			return nil, fmt.Errorf("write %s as in the route's path: %s", p, path[position])
		default:
			parts[i].position = position
		}
	}
	return parts, err
}

// forMux returns the pattern for one method, in the form that matches muxPath.
func (p pattern) forMux(method string) string {
	text, end := strings.TrimSpace(method+" "+p.host+"/"), "{$}"
	for _, s := range p.path {
		switch {
		case s.rest:
			end = s.String()
		case s.variable:
			text += s.String() + "/"
		default:
			text += url.PathEscape(foldCase(s.text)) + "/"
		}
	}
	return text + end
}

// add adds a route. It fails if some request would match it and another route, and neither is more specific.
func (a *Application) add(p pattern, route *Route) error {
	for _, method := range p.methods {
		added := p.forMux(method)
		if register(a.mux, added) {
			a.routes[added] = route
			continue
		}
		first := route
		for text, other := range a.routes {
			if pair := http.NewServeMux(); other.Line <= first.Line && register(pair, text) && !register(pair, added) {
				first = other
			}
		}
		return fmt.Errorf("it overlaps %q in line %d, and neither is more specific: remove one, or narrow its methods or path", first.Pattern, first.Line)
	}
	a.withHosts = a.withHosts || p.host != ""
	return nil
}

// register reports whether a mux accepts a pattern. ServeMux reports a conflict only by panicking.
func register(mux *http.ServeMux, pattern string) (ok bool) {
	defer func() { ok = recover() == nil }()
	mux.Handle(pattern, http.NotFoundHandler())
	return true
}
