package mapping

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A slot is what a template stands for. It decides which values can be inserted.
type slot int

const (
	principalSlot slot = iota
	resourceSlot
	parentSlot
	groupSlot
	roleSlot
	permissionSlot
	untilSlot
	labelSlot
	permissionsSlot
	includesSlot
	conditionsSlot
	slotCount
)

func (s slot) isList() bool { return s >= permissionsSlot }

// A template is text with placeholders, such as /ws/{workspace_id}.
type template struct {
	slot  slot
	text  string // with the tenant in place of "."
	parts []part
	end   string
	// isScopable means that it names a group or a role, in which "@/" would start a scope.
	isScopable bool
}

// A part is a placeholder with the text before it.
type part struct {
	before, name string
	isSegment    bool // it is within a path
	isPath       bool // its value may have several segments
}

var (
	placeholder = lazyregexp.New(`\{([^{}:]+(?::list)?)(:path)?\}`)
	ownTenant   = lazyregexp.New(`^([^/]*@)?\.(/.*)?$`)
	// escapes are those of the SDKs, so that an application's checks name the same path.
	escapes = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A")
	errNull = errors.New("is NULL")
)

func parseTemplate(text string, s slot, tenant string) (*template, error) {
	inPath := s == resourceSlot || s == parentSlot
	t := &template{slot: s, isScopable: s == groupSlot || s == roleSlot || s == includesSlot || s == principalSlot && strings.HasPrefix(text, fsm.GroupPrefix)}
	if m := ownTenant.FindStringSubmatch(text); m != nil && (inPath || t.isScopable) {
		if tenant == "" {
			return nil, fmt.Errorf("%q starts at the tenant, but there is none: set tenant, or write the whole path", text)
		}
		text = m[1] + tenant + m[2]
	}
	if inPath && text != "/" {
		text = strings.TrimSuffix(text, "/")
	}
	t.text, t.end = text, text
	for _, m := range placeholder.FindAllStringSubmatch(text, -1) {
		var before string
		before, t.end, _ = strings.Cut(t.end, m[0])
		inPath = inPath || t.isScopable && strings.Contains(before, "@/")
		t.parts = append(t.parts, part{before, strings.TrimSpace(m[1]), inPath, m[2] != ""})
	}
	switch {
	case strings.ContainsAny(placeholder.ReplaceAllString(text, ""), "{}"):
		return nil, fmt.Errorf("invalid template %q: expected placeholders such as {id}, {m.user_id} or {location:path}", text)
	case slices.ContainsFunc(t.parts, part.isList) && (s != conditionsSlot || len(t.parts) > 1 || !listComparison.MatchString(text)):
		return nil, fmt.Errorf(`invalid template %q: %s is for a condition of its own, as in "region in {regions:list}"`, text, listSuffix)
	case (s == resourceSlot || s == parentSlot) && !strings.HasPrefix(text, "/") && !t.startsWithPath():
		return nil, fmt.Errorf("invalid path %q: it must start with /, with ./ for the tenant, or with a column such as {location:path}", text)
	case s == untilSlot && len(t.parts) == 0:
		if _, err := ParseExpiry(text, time.UTC); err != nil {
			return nil, fmt.Errorf(`invalid until %q: expected a column in braces, as in "{expires_at}", or a time`, text)
		}
	case s == groupSlot && !strings.HasPrefix(text, fsm.GroupPrefix) && !t.startsWithPath():
		return nil, fmt.Errorf("invalid group %q: it must start with %s", text, fsm.GroupPrefix)
	}
	return t, nil
}

func (t *template) startsWithPath() bool {
	return len(t.parts) > 0 && t.parts[0].before == "" && t.parts[0].isPath
}

// render fills in the placeholders. The error for a nil value is errNull.
func (t *template) render(value func(name string) []byte) (string, error) {
	for _, p := range t.parts {
		if value(p.name) == nil {
			return "", fmt.Errorf("%s %w", p.name, errNull)
		}
	}
	var out strings.Builder
	for _, p := range t.parts {
		text := string(value(p.name))
		switch {
		case t.slot == labelSlot:
		case text == "":
			return "", fmt.Errorf("%s is empty", p.name)
		case p.isPath:
		case p.isSegment:
			text = escapes.Replace(text)
		case t.slot == includesSlot: // a slash could start a scope, so it makes the name an unknown one
			text = strings.ReplaceAll(text, "/", "%2F")
		case t.isScopable && strings.Contains(text, "/"):
			return "", fmt.Errorf("%s is %.100q, but the name of a role or group cannot have a slash", p.name, text)
		}
		out.WriteString(p.before)
		out.WriteString(text)
	}
	out.WriteString(t.end)
	return out.String(), t.admit(out.String())
}

// fill inserts the values as they are, even invalid ones, unless one is NULL.
func (t *template) fill(value func(name string) []byte) (_ string, isKnown bool) {
	var out strings.Builder
	for _, p := range t.parts {
		if value(p.name) == nil {
			return "", false
		}
		out.WriteString(p.before)
		out.Write(value(p.name))
	}
	return out.String() + t.end, true
}

// admit fails if values have made a name into another kind of name.
func (t *template) admit(name string) error {
	switch t.slot {
	case principalSlot:
		if name == fsm.Everyone || fsm.IsKeyPrincipal(name) || fsm.IsGroup(name) && !t.isScopable && !t.startsWithPath() {
			return fmt.Errorf("%s yields %.100q, which is not a user", t.text, name)
		}
	case roleSlot, permissionSlot:
		if _, isID := fsm.ParseID(name); isID {
			return fmt.Errorf("%s yields %q, which remit would take for an ID: use a name", t.text, name)
		}
	}
	return nil
}

// pattern returns a regular expression for all that the template can yield. It means the same to Go and to PostgreSQL.
func (t *template) pattern() string {
	var out strings.Builder
	for _, p := range t.parts {
		switch out.WriteString(regexp.QuoteMeta(p.before)); {
		case p.isSegment && !p.isPath:
			out.WriteString(`[^/*]+`)
		case t.isScopable && !p.isPath:
			out.WriteString(`[^/]+`)
		default:
			out.WriteString(`.+`)
		}
	}
	return out.String() + regexp.QuoteMeta(t.end)
}

// isWithin reports whether the template's path or scope is on or below a tenant's template.
func (t *template) isWithin(tenant string) bool {
	path := t.text
	if _, scope, _ := strings.Cut(path, "@/"); t.isScopable {
		path = "/" + scope
	}
	return tenant != "" && (path == tenant || strings.HasPrefix(path, tenant+"/"))
}
