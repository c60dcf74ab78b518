package mapping

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// This file decides which findings a file introduces. The others must not block it, or nobody could reinstall, upgrade or roll back.

// Deployed is what is known of the deployments that precede a file.
type Deployed struct {
	// HasFile means that the file as a whole has been installed before.
	HasFile bool
	// Installed has the installed mapping, or both versions of a transition.
	Installed []Version
}

// knownFindings are those of an installed version.
type knownFindings struct {
	rules    map[ruleID]bool
	findings Findings
	// isIncomplete means that a table no longer fits its rules, so that any finding of the rules counts as known.
	isIncomplete bool
}

// knownFindings examines the installed versions as they work today, because a finding that a migration has caused is not the file's.
func (e Examination) knownFindings() (all []knownFindings) {
	for _, v := range e.Deployed.Installed {
		sources := v.Sources(v.Catalog)
		k := knownFindings{rules: map[ruleID]bool{}, findings: e.suspect(sources), isIncomplete: len(sources) < len(v.Tables)}
		k.rules[withoutZone] = v.Times.Zone == ""
		k.rules[withoutOrder] = v.Times.Order == ""
		for _, t := range v.Tables {
			for _, r := range v.rules[t] {
				k.rules[v.idOf(t, r)] = true
			}
		}
		all = append(all, k)
	}
	return all
}

func (k knownFindings) has(f Finding) bool {
	if k.isIncomplete {
		return !slices.ContainsFunc(f.rules, func(id ruleID) bool { return !k.rules[id] })
	}
	return slices.ContainsFunc(k.findings, func(known Finding) bool { return known.cause == f.cause && slices.Equal(known.rules, f.rules) })
}

// A ruleID is equal for two rules that mean the same. It covers the tenant, expressions, lookups and lists that the rule uses, under the
// current names of tables and columns. It needs no catalog, because an installed rule may no longer fit one.
type ruleID string

func (m *Mapping) idOf(t *Table, r *rule) ruleID {
	d := ruleDescription{mapping: m, table: t}
	options := *r.Rule
	options.Fields = nil
	options.If = ""
	options.IsSafeInLists = false
	d.add(m.RelationName(t.Name), options)
	for _, template := range slices.Concat(r.templates[:]...) {
		d.add(template.slot, template.end)
		for _, p := range template.parts {
			name, isWholeList := strings.CutSuffix(p.name, listSuffix)
			d.add(p.before, p.isPath, isWholeList)
			for word := range strings.SplitSeq(name, ".") {
				d.addName(word)
			}
		}
	}
	d.addSQL(r.If)
	id, _ := json.Marshal(d.parts) // it has only numbers, strings, booleans and containers
	return ruleID(id)
}

// A ruleDescription collects the parts of a ruleID.
type ruleDescription struct {
	mapping *Mapping
	table   *Table
	parts   []any
	// defined are the names whose definitions it has.
	defined []string
}

func (d *ruleDescription) add(parts ...any) { d.parts = append(d.parts, parts...) }

func (d *ruleDescription) addSQL(sql string) {
	tokens, err := tokenize(sql)
	if err != nil {
		d.add(sql)
	}
	for _, token := range tokens {
		if identifier.MatchString(token) {
			d.addName(unquote(token))
		} else {
			d.add(token)
		}
	}
}

// addName adds a word, and whatever the table defines under that name.
func (d *ruleDescription) addName(name string) {
	d.add(d.currentName(name))
	if slices.Contains(d.defined, name) {
		return
	}
	d.defined = append(d.defined, name)
	for _, lookup := range d.table.With {
		if lookup.Name == name {
			d.addLookup(lookup.SQL)
		}
	}
	for _, list := range d.table.Each {
		if list.Name == name {
			d.add(list.IsMask, list.Bits)
			d.addSQL(list.SQL)
		}
	}
	for _, let := range d.table.Let {
		if let.Name == name {
			d.addSQL(let.SQL)
		}
	}
}

func (d *ruleDescription) addLookup(sql string) {
	table, equalities, _ := parseLookup(sql) // binding rejects an invalid one
	d.add(d.mapping.RelationName(table))
	for _, q := range equalities {
		d.add(d.currentName(q.column), q.isLowercased)
		d.addSQL(q.value)
	}
}

// currentName follows the renamed columns of the tables that the rule can read.
func (d *ruleDescription) currentName(name string) string {
	for _, table := range d.table.Reads() {
		if current, isRenamed := d.mapping.Renamed[d.mapping.writtenName(table)].Columns[name]; isRenamed {
			return current
		}
	}
	return name
}

// FileHashSQL returns an expression for the hash by which a database remembers a file, given one for the File as jsonb. Unlike the digest,
// it omits what binding adds, which a migration can change. It is SQL so that a migration can record the file that it replaces.
func FileHashSQL(file string) string {
	return fmt.Sprintf(`left(encode(sha256(convert_to(jsonb_build_array(
		%[1]s - ARRAY['tables', 'transition', 'renamed', 'project', 'adopt', 'not_awaited', 'explicit_permissions'],
		(SELECT jsonb_agg(t - ARRAY['key', 'nullable_key', 'foldings'] ORDER BY (t ->> 'name') COLLATE "C")
			FROM jsonb_array_elements(%[1]s -> 'tables') t))::text, 'UTF8')), 'hex'), 16)`, file)
}

// A History is what any user can see of the mappings that a schema has had.
type History struct {
	// HasFile means that the file has been installed there.
	HasFile bool
	// HasTables means that the schema has a mapping's tables, and IsReadable that this user may run InstalledFileSQL.
	HasTables, IsReadable bool
}

// HistorySQL returns a query for the History as JSON.
func (m *Mapping) HistorySQL(schema string) string {
	file, _ := json.Marshal(m.File) // it has only numbers, strings, booleans and containers
	return `
		SELECT json_build_object(
			'HasFile', EXISTS (
				SELECT FROM pg_proc
				WHERE pronamespace = s.oid AND proname = 'mapping_history' AND strpos(prosrc, ` + FileHashSQL("given.file") + `) > 0),
			'HasTables', c.oid IS NOT NULL,
			'IsReadable', has_schema_privilege(s.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'))
		FROM (SELECT ` + Literal(string(file)) + `::jsonb AS file) given
		LEFT JOIN pg_namespace s ON s.nspname = ` + Literal(schema) + `
		LEFT JOIN pg_class c ON c.relnamespace = s.oid AND c.relname = 'mapping_file' AND c.relkind = 'r'`
}

// InstalledFileSQL returns a query for the installed File as a JSON array, which is empty after a copy of only the schema. It works with
// every format of the tables.
func InstalledFileSQL(schema string) string {
	return `SELECT coalesce(jsonb_agg(content), '[]') FROM ` + pgx.Identifier{schema, "mapping_file"}.Sanitize()
}

// InstalledVersions returns the mappings in an installed file, without their catalogs. It omits one that this release cannot use.
func InstalledVersions(installed File, renames Renames) (all []Version) {
	files := []File{installed}
	if installed.Transition != nil {
		files = append(files, *installed.Transition.From)
	}
	for _, file := range files {
		file.Transition = nil
		if m, err := New(&file); err == nil {
			m.Follow(renames)
			all = append(all, Version{Mapping: m})
		}
	}
	return all
}
