package table

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// magics are formats that people take for a table, by how their files begin.
var magics = []struct{ begins, what string }{
	{"\xd0\xcf\x11\xe0", "this is a legacy (.xls) or password-protected Excel file: save it as .xlsx without a password, or as CSV"},
	{"\x1f\x8b", "the file is compressed with gzip: decompress it first"},
	{"%PDF", "this is a PDF file: save the table as .xlsx or CSV"},
	{"SQLite format 3\x00", "this is an SQLite database: export the table with sqlite3 -header -csv FILE 'SELECT ...'"},
	{"PGDMP\x01", "this is a PostgreSQL dump: restore it, and export the table as CSV with a header row"},
	{"<", "this is an HTML or XML document, even if its name ends in .xls: open it in a spreadsheet application and save it as .xlsx or CSV"},
}

func byMagic(content []byte) error {
	start := bytes.TrimSpace(bytes.TrimPrefix(content[:min(len(content), 1000)], []byte("\ufeff")))
	for _, magic := range magics {
		if bytes.HasPrefix(start, []byte(magic.begins)) {
			return wrong("%s", magic.what)
		}
	}
	return nil
}

// A kind of file has access rules, but is not a table. It is recognised only to reject it: a line of a Casbin policy, an SQL dump or a
// policy file can have the names of columns between commas, and would pass for a header.
type kind struct {
	pattern      *lazyregexp.Regexp
	what, advice string
}

const needed = "import needs a table with a header row (principal, role, resource)"

// The commands leave out what is conditional or disabled, so that they grant no more than the file does.
const (
	fromKeycloak = `this lists the realm roles of the enabled users, on /, without client roles and groups: ` +
		`jq -c '.users[] | select(.enabled) | {principal: .username, role: .realmRoles[]?, resource: "/"}' FILE`
	fromGoogle = `this lists the bindings that have no condition, on /project: ` +
		`jq -c '.bindings[] | select(.condition | not) | {principal: .members[], role, resource: "/project"}' FILE`
	fromKubernetes = `this lists the role bindings, each on its namespace, without ClusterRoleBindings: kubectl get rolebindings -A -o json | ` +
		`jq -c '.items[] | {principal: (.subjects[]? | [.kind, .namespace // empty, .name] | join(":")), role: .roleRef.name, ` +
		`resource: ("/" + .metadata.namespace)}'`
	fromAWS = "write a row for each principal that it is attached to and each action that it allows"
	toApply = "use remit apply -f FILE"
)

const anyYAML = "YAML"

var jsonKinds = []kind{
	{lazyregexp.New(`"apiVersion"\s*:\s*"rbac\.authorization\.k8s\.io/`), "Kubernetes RBAC", fromKubernetes},
	{lazyregexp.New(`"Statement"\s*:\s*[\[{]|"UserDetailList"\s*:`), "an AWS IAM policy", fromAWS},
	{lazyregexp.New(`(?s)"bindings"\s*:\s*\[.*"members"\s*:\s*\[`), "a Google Cloud IAM policy", fromGoogle},
	{
		lazyregexp.New(`(?s)^\s*\{.*"realm"\s*:\s*".*"(users|roles|clients|sslRequired)"\s*:|^\s*\{.*"users"\s*:\s*\[.*"realmRoles"\s*:`),
		"a Keycloak export", fromKeycloak,
	},
	{lazyregexp.New(`(?s)^\s*\[.*"realm"\s*:\s*"`), "a Keycloak export", strings.Replace(fromKeycloak, ".users[]", ".[].users[]?", 1)},
	{
		lazyregexp.New(`(?s)^\s*\[.*"username"\s*:.*"(emailVerified|realmRoles)"\s*:`),
		"a list of Keycloak users", strings.Replace(fromKeycloak, ".users[]", ".[]", 1),
	},
	{lazyregexp.New(`"(clientRole|policyEnforcementMode)"\s*:`), "a partial Keycloak export", "export the whole realm, with its users"},
	{lazyregexp.New(`^\s*\{\s*("\$schema"\s*:\s*"[^"]*"\s*,\s*)?("owns"\s*:\s*\[|"(permissions|grants)"\s*:\s*\{)`), "a remit policy file", toApply},
}

const (
	comments  = `(?:\s*#.*\n)*\s*`
	casbin    = `[pg]\d*[ \t]*,.*,`
	sqlInsert = `(?i:INSERT\s+(?:IGNORE\s+)?INTO\s|CREATE\s+TABLE\s|COPY\s+\S+\s+\()`
)

var textKinds = []kind{
	{lazyregexp.New(`^` + comments + casbin), "a Casbin policy", "a Casbin role becomes a group, so split it into three files, with the headers " +
		"ptype,group,resource,permission (p lines of roles), ptype,principal,resource,permission (p lines of users) and ptype,principal,group (g lines); " +
		"add ,effect if lines end in allow or deny"},
	{lazyregexp.New(`(?m)^\s*\[(request_definition|policy_definition)\]`), "a Casbin model", "the rules are in the policy file, usually policy.csv"},
	{lazyregexp.New(`(?m)^[\s-]*apiVersion:\s*["']?rbac\.authorization\.k8s\.io/`), "Kubernetes RBAC", fromKubernetes},
	{lazyregexp.New(`(?ms)^bindings:\s*^\s*- .*\bmembers:`), "a Google Cloud IAM policy", "get it with --format=json; then " + fromGoogle},
	{lazyregexp.New(`(?m)^\s*Statement:\s*\n\s*- (Effect|Sid|Action):`), "an AWS IAM policy", fromAWS},
	{lazyregexp.New(`(?m)^realm:\s`), "a Keycloak export", "convert it to JSON; then " + fromKeycloak},
	{lazyregexp.New(`(?m)^dn::? `), "LDIF", "for memberships, write a row for each member under the header principal,group"},
	{
		lazyregexp.New(`(?m)^\s*` + sqlInsert + `|^-- (MySQL|MariaDB|PostgreSQL database) dump`),
		"an SQL dump", `export the rows as CSV, as psql --csv -c 'SELECT ...' does`,
	},
	{
		lazyregexp.New(`^` + comments + `(---\s*)?((project|owns|permissions|roles|groups|grants|closed|everyone|tests):.*(\n([ \t\r#-].*)?)*)+$`),
		"a remit policy file", toApply,
	},
	{
		lazyregexp.New(`^` + comments + `(---\s*\n|%YAML|- [\w.-]+:\s|([\w.-]+:( .*)?\r?\n\s*)*[\w.-]+:[ \t]*\r?\n( +|- )\S|([\w.-]+: .*\s*)+$)`),
		anyYAML, "or JSON Lines, with one such object per line",
	},
}

// isCode matches a line that has names of columns between commas, and still is not a header.
var isCode = lazyregexp.New(`^\s*(` + sqlInsert + `|(- )?[\w.-]+:\s+[\[{]|` + casbin + `.*\n` + comments + casbin + `)`)

// head returns as much of a text as it takes to recognise it.
func head(text string) string { return text[:min(len(text), 64<<10)] }

// recognise returns the first of the kinds that a text is, or nil.
func recognise(text string, kinds []kind) *kind {
	start := head(strings.TrimLeftFunc(text, isSpace))
	if i := slices.IndexFunc(kinds, func(k kind) bool { return k.pattern.MatchString(start) }); i >= 0 {
		return &kinds[i]
	}
	return nil
}

// Foreign says what a text is, such as "a Casbin policy", if it has the access rules of a product whose files remit does not read.
func Foreign(text string) string {
	for _, kinds := range [][]kind{jsonKinds, textKinds} {
		if k := recognise(text, kinds); k != nil && k.advice != toApply && k.what != anyYAML {
			return k.what
		}
	}
	return ""
}

// describe returns an error that says which of the kinds a text is, or nil.
func describe(text string, kinds []kind) error {
	switch k := recognise(text, kinds); {
	case k == nil:
		return nil
	case k.advice == toApply:
		return wrong("this is %s, not a table: %s", k.what, k.advice)
	default:
		return wrong("this is %s: %s; %s", k.what, needed, k.advice)
	}
}

var (
	listStart = lazyregexp.New(`^\[\s*([\[{"\]]|$)`)
	innerList = lazyregexp.New(`"([A-Za-z_]\w{0,50})"\s*:\s*\[\s*\{`)
)

// isDocument reports whether a text begins with a JSON list, or with an object over several lines.
func isDocument(text string) bool {
	start := head(text)
	if start[0] != '{' {
		return listStart.MatchString(start)
	}
	first, rest := cutLine(start)
	if rest == "" || json.Valid([]byte(first)) {
		return false
	}
	values := json.NewDecoder(strings.NewReader(start))
	err := values.Decode(&struct{}{})
	return err == nil && values.InputOffset() > int64(len(first)) || errors.Is(err, io.ErrUnexpectedEOF) && len(start) < len(text)
}

// describeJSON returns the error for JSON that is not JSON lines.
func describeJSON(text string) error {
	if err := describe(text, jsonKinds); err != nil {
		return err
	}
	const lines = needed + ", or one object per line"
	if text[0] == '[' {
		return wrong("this is a single JSON array: %s; convert it with jq -c '.[]' FILE", lines)
	}
	if list := innerList.FindStringSubmatch(head(text)); list != nil {
		return wrong("this is a single JSON document: %s; if the rows are in %s, convert it with jq -c '.. | .%[2]s? | arrays[]' FILE", lines, list[1])
	}
	return wrong("this is JSON with an object that spans several lines: %s; convert it with jq -c . FILE", lines)
}
