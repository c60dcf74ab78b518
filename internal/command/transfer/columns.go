package transfer

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/remit-io/remit/server/lazyregexp"
)

// A field is what a column can have.
type field string

const (
	principal  field = "principal"
	role       field = "role"
	permission field = "permission"
	resource   field = "resource"
	group      field = "group"
	until      field = "until"
	everyone   field = "everyone" // whether everyone has it: any text can be the name of a principal

	parent      field = "parent"
	displayName field = "display_name"

	limitedParent field = "limited_parent"
	holdersOf     field = "holders_of"
	upTo          field = "up_to"
)

var fields = []field{principal, role, permission, resource, group, until, everyone}

// allFields adds those that only a table of links has. In other tables, such columns are unused.
var allFields = slices.Concat(fields, []field{parent, displayName, limitedParent, holdersOf, upTo})

// usual has what people call the columns, in lower case and without blanks and signs.
var usual = map[field][]string{
	principal: {
		"principal", "principalid", "principals", "user", "userid", "users", "username", "login", "loginid", "loginname", "account", "accountid",
		"accountname", "email", "emailaddress", "mail", "member", "memberid", "members", "membername", "employee", "employeeid", "staffid",
		"subject", "subjectid", "userprincipalname", "upn", "samaccountname", "who",
	},
	role:       {"role", "roles", "rolename", "roleid", "accesslevel"},
	permission: {"permission", "permissions", "permissionname", "permissionid", "right", "rights", "privilege", "privileges", "action"},
	resource: {
		"resource", "resources", "resourceuri", "resourceid", "resourcepath", "resourcename", "uri", "path", "folder", "object", "objectid", "on", "where",
	},
	group: {"group", "groups", "groupname", "groupid", "team", "teamname", "memberof"},
	until: {
		"until", "end", "ends", "endsat", "endson", "enddate", "endtime", "expires", "expiresat", "expireson", "expiry", "expirydate", "expiration",
		"expirationdate", "expire", "validuntil", "validto", "accessuntil", "accessends",
	},
	everyone:    {"everyone", "everybody"},
	parent:      {"parent", "parents", "parenturi", "parentid", "parentpath", "parentfolder", "parentresource"},
	displayName: {"displayname"},

	limitedParent: {"limitedparent", "limitedparenturi"},
	holdersOf:     {"holdersof"},
	upTo:          {"upto"},
}

// lessUsual has names that count only if the table is incomplete without them: beside the usual ones, they often mean something else.
var lessUsual = map[field][]string{
	principal: {
		"principalname", "identity", "identityreference", "signinname", "signinemail", "useremail", "memberemail", "primaryemail", "workemail",
		"grantee", "assignee", "trustee", "uid", "userlogin", "githubusername", "handle", "collaborator", "person",
	},
	role:        {"roledefinitionname", "roledisplayname", "userrole", "assignedrole", "assignedroles", "permissionlevel", "permissionset", "access"},
	permission:  {"filesystemrights", "accessright", "accessrights", "capability", "capabilities", "entitlement", "permissionkey", "permissioncode"},
	resource:    {"scope", "folderpath", "filepath", "directory"},
	group:       {"teams", "teamslug", "groupdisplayname", "usergroup", "usergroups"},
	displayName: {"name", "title", "foldername"},
}

// Parts of the names of columns that hold times: what the time is about, and how it is written.
const (
	timeOwner  = `^(access|role|grant|assignment|member(ship)?|permission|account|user|employment|schedule(info)?|effective|validity|properties|dateof|date)*`
	timeFormat = `(date|time|day|stamp|at|on|utc|gmt|ts|dt)*$`
)

// expiryName matches the other names of a column for the expiry, such as Access expires or endDateTime.
var expiryName = lazyregexp.New(timeOwner +
	`(expir(es?|y|ation)|ends?|until|(valid|active|effective|good)(until|to|thru|through|till)|todate|dateto|notafter|gültigbis|ablaufdatum|enddatum)+` + timeFormat)

// plain is the name of a column without what people write in different ways: User ID, user_id and userId are one.
func plain(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// bare is plain without a remark at the end, as in "Expires (YYYY-MM-DD)".
func bare(name string) string {
	if at := strings.IndexAny(name, "(["); at > 0 {
		name = name[:at]
	}
	return plain(name)
}

// wordStart matches where a word of a name begins without a space, as in contractEnd or SSOStatus.
var wordStart = lazyregexp.New(`(\p{Ll})(\p{Lu})|(\p{Lu})(\p{Lu}\p{Ll})`)

// wordsOf returns the words of a name in lower case, with a space between them.
func wordsOf(name string) string {
	name = strings.ToLower(wordStart.ReplaceAllString(name, "$1$3 $2$4"))
	return strings.Join(strings.FieldsFunc(name, func(r rune) bool { return !unicode.IsLetter(r) }), " ")
}

// columns are the flags that say which column has what.
type columns struct {
	named     map[field]string
	ignored   []string
	templates map[field]*template // of the fields that flags give for all rows
	// ofRoles says that the rows define roles, and grant nothing.
	ofRoles bool
	// ofLinks says that the rows are links and display names.
	ofLinks bool
}

// Set reads a value of the flag --column, such as principal=Login.
func (c *columns) Set(text string) error {
	name, column, found := strings.Cut(text, "=")
	if !found || !slices.Contains(allFields, field(name)) && !slices.Contains(namedQualifiers, field(name)) || strings.TrimSpace(column) == "" {
		return errors.New("expected FIELD=COLUMN, such as principal=Login, where FIELD is principal, role, permission, resource, group, until, everyone, " +
			"parent, display_name, limited_parent, holders_of, up_to, from, effect, status or disabled")
	}
	if c.named == nil {
		c.named = map[field]string{}
	}
	if c.named[field(name)] != "" {
		return fmt.Errorf("specifies two columns for %s", name)
	}
	c.named[field(name)] = column
	return nil
}

func (c *columns) String() string { return "" }

// Type names the value in the help.
func (c *columns) Type() string { return "field=column" }

// Collects lets the flag be given for each field.
func (c *columns) Collects() {}

// placesOf returns the places of the columns that a flag names.
func placesOf(header []string, name string) (places []int) {
	name = strings.Join(strings.Fields(name), " ")
	for i, column := range header {
		if strings.EqualFold(column, name) {
			places = append(places, i)
		}
	}
	return places
}
