// Package mapping says what the rows of an application's tables mean in remit. It parses a mapping file, binds it to PostgreSQL's catalog,
// and evaluates rows. It stores nothing and does not call remit: package relay does both.
package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/server/lazyregexp"
)

// MaxFileBytes bounds a mapping file.
const MaxFileBytes = 256 << 10

// A File is the content of a mapping file. The database stores it as JSON.
type File struct {
	// Name tells several mappings of one project apart.
	Name    string   `json:"name,omitempty"`
	Project string   `json:"project,omitempty"`
	Tables  []*Table `json:"tables"`
	Owns    []*Rule  `json:"owns,omitempty"`
	// Adopt makes every load claim the existing restrictions that rows newly yield, as the first one does.
	Adopt bool `json:"adopt,omitempty"`
	// ExplicitPermissions are only in a mapping that an earlier release has installed. They have no effect, but are part of its digest.
	ExplicitPermissions []string `json:"explicit_permissions,omitempty"`
	// IsNotAwaited is authorizers_wait: false, without which a project takes no second mapping.
	IsNotAwaited bool `json:"not_awaited,omitempty"`
	// Schema has the tables whose names do not include one.
	Schema string `json:"schema"`
	// Times is omitted unless the file states something, so that earlier files keep their digests.
	Times TimeSettings `json:"times,omitzero"`

	// No file has these. Transition is set during a deployment, and Renamed by Mapping.Follow.
	Transition *Transition `json:"transition,omitempty"`
	Renamed    Renames     `json:"renamed,omitempty"`
}

// A Table has the rules for each of its rows.
type Table struct {
	Name   string `json:"name"`
	Tenant string `json:"tenant,omitempty"`
	// Key identifies a row. Binding sets it if the file does not.
	Key   []string     `json:"key"`
	With  []Definition `json:"with,omitempty"`
	Each  []List       `json:"each,omitempty"`
	Let   []Definition `json:"let,omitempty"`
	Rules []*Rule      `json:"rules"`
	// NullableKey and Foldings say how the triggers write keys. Binding sets them while the table isNew, that is, not yet installed.
	NullableKey bool               `json:"nullable_key,omitempty"`
	Foldings    map[string]Folding `json:"foldings,omitempty"`
	isNew       bool
	line        int
}

// A List names the elements of an array, of JSON, or of a bit mask. A rule that uses the name repeats for each.
type List struct {
	Definition
	IsMask bool `json:"mask,omitempty"`
	// Bits are the elements of a mask. Without them, each bit that is set is one.
	Bits []Bit `json:"bits,omitempty"`
}

// A Bit is an element that a mask has if all of some bits are set.
type Bit struct {
	// Mask is a string in JSON, which has no 64-bit numbers.
	Mask uint64 `json:"mask,string"`
	Name string `json:"name"`
}

// A Definition names a lookup or an expression.
type Definition struct {
	Name string `json:"name"`
	SQL  string `json:"sql"`
	line int
}

// A Rule yields one kind of record.
type Rule struct {
	Kind string `json:"kind"`
	// Fields have templates: alternatives, or the elements of a list.
	Fields   map[string][]string `json:"fields"`
	If       string              `json:"if,omitempty"`
	Everyone bool                `json:"everyone,omitempty"`
	Optional bool                `json:"optional,omitempty"`
	// Patterns lets a role's permissions have a *. Except are permissions that the rule never puts into its role.
	Patterns bool     `json:"patterns,omitempty"`
	Except   []string `json:"except,omitempty"`
	// IsSafeInLists states that the rows of a stop or close are never listed, or never restricted from their first commit.
	IsSafeInLists bool `json:"safe_in_lists,omitempty"`
	line          int
}

// withoutStatements returns a copy that lacks what only validation reads.
func (t *Table) withoutStatements() *Table {
	plain := *t
	plain.Rules = nil
	for _, r := range t.Rules {
		rule := *r
		rule.IsSafeInLists = false
		plain.Rules = append(plain.Rules, &rule)
	}
	return &plain
}

// WithoutStatements returns a copy that lacks what changes no record: authorizers_wait and safe_in_lists.
func (f File) WithoutStatements() File {
	tables := f.Tables
	f.IsNotAwaited = false
	f.Times = f.Times.withoutDefaults()
	f.Tables = nil
	for _, t := range tables {
		f.Tables = append(f.Tables, t.withoutStatements())
	}
	return f
}

// HasSameStatements compares what WithoutStatements omits from two files that are otherwise equal.
func (f File) HasSameStatements(other *File) bool {
	sameInRule := func(a, b *Rule) bool { return a.IsSafeInLists == b.IsSafeInLists }
	sameInTable := func(a, b *Table) bool { return slices.EqualFunc(a.Rules, b.Rules, sameInRule) }
	return f.IsNotAwaited == other.IsNotAwaited && f.Times == other.Times && slices.EqualFunc(f.Tables, other.Tables, sameInTable)
}

// hasContent finds a line that is neither blank nor a comment.
var hasContent = lazyregexp.New(`(?m)^\s*[^#\s]`)

// Parse reads a mapping file. Its errors have line numbers.
func Parse(text string) (*Mapping, error) {
	if !hasContent.MatchString(text) {
		return nil, errors.New("the mapping is empty: list its tables under tables")
	}
	var document yaml.Node
	if err := yaml.Load([]byte(text), &document); err != nil {
		return nil, fmt.Errorf(`invalid YAML: %w; write one document, indent with spaces, and quote templates, as in "user:{id}"`, err)
	}
	p, f := new(parser), new(File)
	top := p.fields(document.Content[0], "name", "project", "schema", "tenant", "tables", "owns", "adopt", "authorizers_wait",
		"time_zone", "date_order")
	f.Times.Zone = p.text(top["time_zone"])
	f.Times.Order = strings.ToUpper(p.text(top["date_order"]))
	if wait := top["authorizers_wait"]; wait != nil {
		f.IsNotAwaited = !p.truth(wait)
	}
	f.Name, f.Project, f.Schema = p.text(top["name"]), p.text(top["project"]), cmp.Or(p.text(top["schema"]), "public")
	tenant := p.tenant(top["tenant"], "")
	p.entries(top["tables"], func(key, value *yaml.Node) { f.Tables = append(f.Tables, p.table(key, value, tenant)) })
	if f.Owns, f.Adopt = p.rules(top["owns"]), p.truth(top["adopt"]); len(f.Tables) == 0 {
		p.fail(document.Content[0], "the mapping has no tables: list them under tables")
	}
	if err := errors.Join(p.errors...); err != nil {
		return nil, err
	}
	return New(f)
}

// at adds a line of the file to an error. A mapping from the database has none.
func at(line int, err error) error {
	if err == nil || line == 0 {
		return err
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// A parser collects errors. Its methods take nil for an absent node.
type parser struct{ errors []error }

func (p *parser) fail(n *yaml.Node, format string, args ...any) {
	if len(p.errors) < 20 {
		p.errors = append(p.errors, at(n.Line, fmt.Errorf(format, args...)))
	}
}

func (p *parser) is(n *yaml.Node, kind yaml.Kind, expected string) bool {
	switch {
	case n == nil:
	case n.Kind == yaml.AliasNode, n.Style&yaml.TaggedStyle != 0, n.Tag == "!": // "if: ! private" would lose its negation
		p.fail(n, "YAML aliases and tags are not supported: quote a value that starts with * or !")
	case n.Kind != kind:
		p.fail(n, "expected %s", expected)
	default:
		return true
	}
	return false
}

func (p *parser) text(n *yaml.Node) string {
	if !p.is(n, yaml.ScalarNode, `a string; templates need quotes, as in "{id}"`) {
		return ""
	}
	if n.ShortTag() == "!!null" || strings.TrimSpace(n.Value) == "" || strings.ContainsRune(n.Value, 0) {
		p.fail(n, "invalid value %q: expected text", n.Value)
	}
	return n.Value
}

func (p *parser) texts(n *yaml.Node) (all []string) {
	if n == nil {
		return nil
	}
	if n.Kind != yaml.SequenceNode {
		return []string{p.text(n)}
	}
	if len(n.Content) == 0 {
		p.fail(n, "the list is empty: remove it, or add a value")
	}
	for _, element := range n.Content {
		all = append(all, p.text(element))
	}
	return all
}

func (p *parser) truth(n *yaml.Node) bool {
	text := strings.ToLower(p.text(n))
	if text != "" && text != "true" && text != "false" {
		p.fail(n, "invalid value %q: expected true or false", n.Value)
	}
	return text == "true"
}

func (p *parser) entries(n *yaml.Node, take func(key, value *yaml.Node)) {
	if !p.is(n, yaml.MappingNode, "names with values, as in {name: value}") {
		return
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		if name := p.text(pair[0]); seen[name] {
			p.fail(pair[0], "%q appears twice", name)
		}
		seen[pair[0].Value] = true
		take(pair[0], pair[1])
	}
}

func (p *parser) fields(n *yaml.Node, known ...string) map[string]*yaml.Node {
	all := map[string]*yaml.Node{}
	p.entries(n, func(key, value *yaml.Node) {
		all[key.Value] = value
		if key.Value == "explicit_permissions" {
			p.fail(key, "explicit_permissions no longer exists, because rows now yield only the permissions that they name: delete the line")
		} else if !slices.Contains(known, key.Value) {
			p.fail(key, "unknown field %q: expected one of %s; quote a value that has a comma", key.Value, strings.Join(known, ", "))
		}
	})
	return all
}

func (p *parser) tenant(n *yaml.Node, inherited string) string {
	if n != nil && n.ShortTag() == "!!null" {
		return ""
	}
	return cmp.Or(p.text(n), inherited)
}

func (p *parser) table(key, n *yaml.Node, tenant string) *Table {
	fields := map[string]*yaml.Node{"rules": n}
	if n.Kind != yaml.SequenceNode {
		fields = p.fields(n, "tenant", "key", "with", "each", "let", "rules")
	}
	t := &Table{
		Name: key.Value, Tenant: p.tenant(fields["tenant"], tenant), Key: p.texts(fields["key"]),
		With: p.definitions(fields["with"]), Let: p.definitions(fields["let"]), Rules: p.rules(fields["rules"]), line: key.Line,
		Each: p.lists(fields["each"]), isNew: true,
	}
	if len(t.Rules) == 0 && len(p.errors) == 0 {
		p.fail(key, "table %s has no rules", t.Name)
	}
	return t
}

func (p *parser) definitions(n *yaml.Node) (all []Definition) {
	p.entries(n, func(key, value *yaml.Node) { all = append(all, Definition{key.Value, p.text(value), key.Line}) })
	return all
}

func (p *parser) lists(n *yaml.Node) (all []List) {
	p.entries(n, func(key, value *yaml.Node) {
		l := List{Definition: Definition{Name: key.Value, line: key.Line}, IsMask: value.Kind == yaml.MappingNode}
		if l.IsMask {
			fields := p.fields(value, "bits", "names")
			l.SQL = p.text(fields["bits"])
			l.Bits = p.bits(fields["names"])
		} else {
			l.SQL = p.text(value)
		}
		if l.SQL == "" {
			p.fail(value, "each %s needs an array, JSON, or a mask as in {bits: permissions, names: {1: doc.read}}", l.Name)
		}
		all = append(all, l)
	})
	return all
}

func (p *parser) bits(n *yaml.Node) (all []Bit) {
	p.entries(n, func(key, value *yaml.Node) {
		mask, err := strconv.ParseUint(key.Value, 0, 64)
		if err != nil || mask == 0 || looksOctal.MatchString(key.Value) {
			p.fail(key, "invalid bit %q: expected its value in the mask, such as 1, 2, 4 or 0x100, not its position", key.Value)
		}
		for _, name := range p.texts(value) {
			all = append(all, Bit{Mask: mask, Name: name})
		}
	})
	if n != nil && len(all) == 0 {
		p.fail(n, "names is empty: remove it, or add a bit")
	}
	return all
}

var looksOctal = lazyregexp.New(`^0[0-9_]`)

func (p *parser) rules(n *yaml.Node) (all []*Rule) {
	if !p.is(n, yaml.SequenceNode, "a list of rules, each starting with -") {
		return nil
	}
	for _, element := range n.Content {
		p.entries(element, func(key, value *yaml.Node) {
			if _, known := syntaxes[key.Value]; known {
				all = append(all, p.rule(key, value))
			} else {
				p.fail(key, "unknown rule %q: expected one of %s", key.Value, strings.Join(slices.Sorted(maps.Keys(syntaxes)), ", "))
			}
		})
	}
	return all
}

func (p *parser) rule(key, n *yaml.Node) *Rule {
	slots := syntaxes[key.Value].slots
	names := slices.Sorted(maps.Keys(slots))
	options := []string{"everyone", "if", "optional"}
	if key.Value == "role" {
		options = append(options, "patterns", "except")
	}
	if key.Value == "stop" || key.Value == "close" {
		options = append(options, "safe_in_lists")
	}
	fields := p.fields(n, slices.Concat(names, options)...)
	r := &Rule{
		Kind: key.Value, Fields: map[string][]string{}, If: p.text(fields["if"]),
		Everyone: p.truth(fields["everyone"]), Optional: p.truth(fields["optional"]), line: key.Line,
		Patterns: p.truth(fields["patterns"]), Except: p.texts(fields["except"]), IsSafeInLists: p.truth(fields["safe_in_lists"]),
	}
	for _, name := range names {
		switch value := fields[name]; {
		case value == nil:
		case slots[name].isList():
			r.Fields[name] = p.texts(value)
		case value.Kind == yaml.MappingNode && len(value.Content) == 2 && value.Content[0].Value == "first":
			r.Fields[name] = p.texts(value.Content[1])
		default:
			r.Fields[name] = []string{p.text(value)}
		}
	}
	return r
}
