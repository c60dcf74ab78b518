package transfer

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/remit-io/remit/internal/client/api"
)

// A sample is a file, the flags of its import with | between them, and the beginning of each line of its meaning.
type sample struct{ file, flags, want string }

func trySamples(t *testing.T, samples []sample) {
	t.Helper()
	for _, s := range samples {
		o := &options{}
		flags := pflag.NewFlagSet("import", pflag.ContinueOnError)
		o.addTableFlags(flags)
		if err := flags.Parse(strings.Split(s.flags, "|")); err != nil {
			t.Fatal(err)
		}
		got := meaning(t, []byte(s.file), *o, o.columns)
		lines, wanted := strings.Split(got, "\n"), strings.Split(s.want, "\n")
		isRight := len(lines) >= len(wanted) && (len(lines) == len(wanted) || strings.HasPrefix(got, "refused: "))
		for i := 0; isRight && i < len(wanted); i++ {
			start, isCut := strings.CutSuffix(wanted[i], "…")
			isRight = lines[i] == start || isCut && strings.HasPrefix(lines[i], start)
		}
		if !isRight {
			t.Errorf("%q with %q means\n%s\nwant\n%s", s.file, s.flags, got, s.want)
		}
	}
}

// with is a table with one more column, and a row for each of its cells.
func with(column string, cells ...string) string {
	text := "user;role;path;" + column
	for _, cell := range cells {
		text += "\na;editor;/x;" + cell
	}
	return text
}

const granted = "a editor /x"

func TestRowsThatDoNotGrant(t *testing.T) {
	denied := func(column string) string {
		return "wrong: the column " + column + " contains Deny, but remit has no deny rules…"
	}
	trySamples(t, []sample{
		{with("effect", "Allow", "Deny", "", "audit"), "", granted + "\n" + denied("effect") + "\n" + granted + "\nwrong: the column effect contains audit, which is neither…"},
		{with("AccessControlType", "Deny", "Allow"), "", denied("AccessControlType") + "\n" + granted},
		{with("Type", "Deny", "Direct"), "", denied("Type") + "\n" + granted},
		{with("Art", "nein", "ja"), "--column|effect=Art", "wrong: the column Art contains nein…\n" + granted},
		{with("effect", "Deny"), "--ignore-column|Effect", granted},

		{with("Status", "Active", "Disabled", "PENDING", "left", "", "0", "Sabbatical"), "",
			granted + "\ninactive\ninactive\ninactive\n" + granted + "\ninactive\nwrong: the column Status contains Sabbatical, which is not a recognised status…"},
		{with("accountEnabled", "True", "False"), "", granted + "\ninactive"},
		{with("Active", "x", ""), "", granted + "\ninactive"},
		{with("is_deleted", "f", "t", ""), "", granted + "\ninactive\n" + granted},
		{with("LockedOut", "FALSE", "TRUE"), "", granted + "\ninactive"},
		{with("revoked_at", "NULL", "2026-03-01 10:00:00+00", "2099-01-05"), "", granted + "\ninactive\nwrong: the column revoked_at has a date in the future…"},
		{with("Termination date", "", "01/02/2020", "12/31/9999"), "", granted + "\ninactive\n" + granted},
		{with("state", "active", "blocked"), "", granted + "\ninactive"},
		{with("State", "Texas", "OK"), "", granted + "\n" + granted},
		{with("Assignment type", "Eligible", "Direct"), "", "wrong: the column 'Assignment type' contains Eligible: skip such rows with --column 'status=Assignment type'…\n" + granted},
		{with("Assignment type", "Eligible"), "--column|status=Assignment type", "inactive"},
		{with("Kaltgestellt", "ja", "nein"), "--column|disabled=Kaltgestellt", "inactive\n" + granted},
		{with(";x", "deny;"), "", "wrong: column 4 contains deny…"},
		{with("MFA status", "Disabled"), "", granted},
		{with("Days inactive", "45"), "", granted},
		{with("Associate Status", "Terminated"), "", "wrong: the column 'Associate Status' contains Terminated…"},
		{with("Certification decision", "Revoke"), "", "wrong: the column 'Certification decision' contains Revoke…"},
		{with(strings.Repeat("c;", maxNamed)+"Effect", strings.Repeat(";", maxNamed)+"Deny"), "", denied("Effect")},
		{with("Offboarded", "yes", "no"), "", "inactive\n" + granted},
		{with("accountNonLocked", "true", "false"), "", granted + "\ninactive"},
		{with("userAccountControl", "512", "514", "66050"), "", granted + "\ninactive\ninactive"},
		{with("deleted_at", "0001-01-01T00:00:00Z", "0000-00-00 00:00:00", "3. März 2020"), "", granted + "\n" + granted + "\ninactive"},
		{with("value", "1", "0"), "", granted + "\ninactive"},
		{with("Access", "Full", "None"), "", granted + "\nwrong: the column Access contains None, but remit has no deny rules…"},
		{"user,role,path,status\na,no such role,nowhere,disabled", "", "inactive"},

		{with("Start date", "2099-01-05", "2020-01-05", "01/02/2020", "01/02/98", "01/02/2099", "", "soon"), "",
			"starts later\n" + granted + "\n" + granted + "\n" + granted + "\nstarts later\n" + granted + "\nwrong: the column 'Start date' is read as the start…"},
		{with("startDateTime", "2026-12-01T01:00:00Z", "2026-11-30T23:00:00Z", "2026-12-01"), "", "starts later\n" + granted + "\n" + granted},
		{with("valid_from", "01/12/2026", "05/12/2026"), "--dates|dmy", granted + "\nstarts later"},
		{with("valid_from", "05/12/2026"), "", "wrong: the column valid_from is read as the start date, but 05/12/2026 could be…"},

		{with("Decision", "Keep", "Remove", "Reduce"), "--column|status=Decision", granted + "\ninactive\nwrong: the column Decision contains Reduce…"},
		{with("InheritanceFlags", "ContainerInherit, ObjectInherit", "None"), "", granted + "\nwrong: the column InheritanceFlags contains None, but a grant applies…"},
		{with("PropagationFlags", "None", "InheritOnly"), "", granted + "\nwrong: the column PropagationFlags contains InheritOnly, but a grant applies…"},
		{with("Condition", "", "ip in 10.0.0.0/8"), "", granted + "\nwrong: the column Condition restricts the grant…"},
	})
}

// Columns that say nothing about the access do not get in the way.
func TestHarmlessColumns(t *testing.T) {
	for column, cells := range map[string][]string{
		"First name": {"Deny"}, "Training": {"Pending"}, "SSOStatus": {"Disabled"}, "Manager status": {"Inactive"}, "credentialsNonExpired": {"true"},
		"Employment status": {"Full-time", "Contractor"}, "From": {"HR"}, "Start date": {"Jan 2020", "2019", "2020-01-05 17:00 CET"},
		"Due date": {"2099-01-05"}, "created_at": {"2099-01-05"}, "Reports to": {"1234567890"}, "Front end": {"yes"}, "Value": {"0", "25"},
	} {
		trySamples(t, []sample{{with(column, cells...), "", granted + strings.Repeat("\n"+granted, len(cells)-1)}})
	}
}

func TestExpiryColumns(t *testing.T) {
	const expiring = granted + " until 2099-01-05 16:00:00"
	var samples []sample
	for _, name := range []string{"Expiration Time", "endDateTime", "Access expires", "valid_thru", "ScheduleInfo.Expiration.EndDateTime", "Expires (ISO 8601)", "Gültig bis"} {
		samples = append(samples, sample{with(name, "2099-01-05T16:00:00Z"), "", expiring})
	}
	for _, cell := range []string{"2099-01-05 17:00:00+01", "2099-01-05 17:00:00+01:00", "2099-01-05 16:00:00Z", "2099-01-05 16:00:00 UTC", "Jan 5, 2099 11:00 AM -0500",
		"2099-01-05 17:00:00 +0100 CET", "4071312000"} {
		samples = append(samples, sample{with("until", cell), "", expiring})
	}
	for _, cell := range []string{"never", "NULL", "-", "N/A", "infinity", "9999-12-31", "12/31/9999", "31.12.9999 23:59", "99991231", "9999-12-31 23:59:59.997"} {
		samples = append(samples, sample{with("until", cell), "", granted})
	}
	const unclear = " may contain an expiry or a start date…"
	for _, name := range []string{"ContractEnd", "date_de_fin", "To", "exp"} {
		wrong := "wrong: the column " + name + unclear
		samples = append(samples, sample{with(name, "2020-01-05", "1577836800"), "", wrong + "\n" + wrong})
	}
	trySamples(t, append(samples, []sample{
		{with("Notes", "2199-01-05", "ask Anna"), "", "wrong: the column Notes" + unclear + "\n" + granted},
		{with("Expires (PST)", "2099-01-05 08:00", "2099-01-05 08:00-08"), "", "wrong: the column 'Expires (PST)' names a time zone…\n" + expiring},
		{with("Expires (UTC)", "2099-01-05 16:00"), "", expiring},
		{with("until", "2099-01-05 16:00:00.123456+00"), "", expiring + ".123"},
		{with("until", "2020-01-05 16:00:00+00", "2020-01-05"), "", "expired\nwrong: the expiry 2020-01-05 is in the past"},
		{with("Contract expiry", "2020-01-05", "never", ""), "", "wrong: the column 'Contract expiry'" + unclear + "\n" + granted + "\n" + granted},
		{with("Loppuu", "2020-01-05", "2099-01-05"), "", "wrong: the column Loppuu" + unclear + "\nwrong: the column Loppuu" + unclear},
		{with("Loppuu", "2099-01-05T16:00Z"), "--column|until=Loppuu", expiring},
		{with("until;Account expires", ";2099-01-05"), "", "wrong: the column 'Account expires'" + unclear},
		{with("Password expires", "2099-01-05"), "", granted},
		{with("Next review", "2099-01-05"), "", granted},
		{with("Created", "2026-11-30T10:00:00Z", "01/02/85", "1.2.30", "20990105"), "", strings.Repeat(granted+"\n", 3) + granted},
	}...))
}

func TestOrderOfDates(t *testing.T) {
	trySamples(t, []sample{
		{with("until", "02/03/2099", "02/26/2099"), "--dates|dmy", "refused: nothing changed: line 3: 02/26/2099 does not match --dates dmy: its order is mdy…"},
		{with("until;Start", "02/03/2099;26.02.2020"), "--dates|mdy", "refused: nothing changed: line 2: 26.02.2020 does not match --dates mdy: its order is dmy…"},
		{with("until;Created", "02/03/2099;02/26/2020"), "--dates|dmy", granted + " until…\nwarning: line 2: 02/26/2020 does not match --dates…"},
		{with("until", "02/26/2099"), "--dates|dmy", granted + " until…\nwarning: line 2: 02/26/2099 does not match --dates…"},
		{with("until", "02/03/2099", "2099-02-26", "26 Feb 2099"), "--dates|mdy", strings.Repeat(granted+" until 2099-02-…\n", 2) + granted + " until 2099-02-…"},
		{with("until", "02/03/2099", "02/26/2099"), "", "wrong: 02/03/2099 could be 2099-03-02 (dmy) or 2099-02-03 (mdy): choose with --dates; 02/26/2099 in line 3 is mdy\n" + granted + " until…"},
	})
}

func TestListsInCells(t *testing.T) {
	const isList = "wrong: the principal looks like a list: use --split…"
	const both = "anna group:admins\nben group:admins"
	members := func(cell string) string {
		return "group\tmembers\nadmins\t\"" + strings.ReplaceAll(cell, `"`, `""`) + `"`
	}
	trySamples(t, []sample{
		{members("anna, ben"), "", isList},
		{members("Anna;Ben"), "", isList},
		{members("Anna, Ben, Carl"), "", isList},
		{members("Emil, Fay"), "", isList},
		{members("1001, 1002"), "", isList},
		{members("{anna,ben}"), "", isList},
		{members("a@x.org|b@x.org"), "", "a@x.org group:admins\nb@x.org group:admins"},
		{members("samlp|a@x.org"), "", "samlp|a@x.org group:admins"},
		{members("N/A"), "", "wrong: the principal is missing"},
		{"user;role;path\na;editor;/a|/b\na;editor;/a|b", "", "a editor /a\na editor /b\na editor /a|b"},
		{members("anna, ben"), "--split|,", both},
		{members("Dora\nBerg"), "", "wrong: the principal has a line break…"},
		{members("Dora\nBerg, Ben"), "", "wrong: the principal has a line break…"},
		{members("Dora\nBerg, Ben"), "--split|,", "wrong: …"},
		{members("anna\nben"), "--split|lines", both},
		{members("anna,\nben"), "--split|,", both},
		{members("a@x.org\nb@x.org"), "", "a@x.org group:admins\nb@x.org group:admins"},
		{"user;role;path\na;editor;\"/reports\n/2027\"", "", "wrong: the resource has a line break…"},
		{members(`["anna", "ben"]`), "", both},
		{members("['anna','ben']"), "", both},
		{members(`["Berg, Dora"]`), "", "Berg, Dora group:admins"},
		{members(`["Berg, Dora"]`), "--split|,", "Berg, Dora group:admins"},
		{"user;role;path\na;editor+;/a", "", "wrong: …"},
		{"principal;stopped_on\nDora, Ben;/a", "", "wrong: the principal of the stop looks like a list…"},
		{members("a@x.org; b@x.org c@x.org"), "", "a@x.org group:admins\nb@x.org group:admins\nc@x.org group:admins"},
		{members("Berg, Dora; Ott, Max"), "--split|;", "Berg, Dora group:admins\nOtt, Max group:admins"},
		{members("anna, ben"), "--split|none", "anna, ben group:admins"},
		{members("doe, john"), "", "doe, john group:admins"},
		{members("Ott, Max"), "", "Ott, Max group:admins\nmay be a list"},
		{members("CN=anna,OU=staff,DC=corp"), "", "CN=anna,OU=staff,DC=corp group:admins"},
		{members("Anna Berg <a@x.org>"), "", "Anna Berg <a@x.org> group:admins"},
		{members("auth0|123"), "", "auth0|123 group:admins"},
		{"principal,role,permission,resource,group,until\n\"a@x,b@x\",editor,,\"/a,/b\",,", "", "a@x,b@x editor /a,/b\nmay be a list"},
		{`{"principal":"a;b","group":"admins"}`, "", "a;b group:admins\nmay be a list"},

		{"user;role;path\na;editor;/a, /b\na;editor;/Smith, John", "", "a editor /a\na editor /b\na editor /Smith, John"},
		{"user;role;path\na;editor;/a, /b", "--split|none", "a editor /a, /b"},
		{"user;role;path\na@x, b@x;editor, viewer;/a", "", "wrong: it has multiple principals and multiple roles…"},
		{"user;role;path\na;{editor,viewer};/x\nb;{editor};/x\nc;['viewer'];/x\nd;editor/viewer;/x", "",
			"a editor /x\na viewer /x\nb editor /x\nc viewer /x\nd editor /x\nd viewer /x"},
		{"user;right;path\na;document.read document.write;/x", "", "a document.read /x\na document.write /x"},
		{`{"user":"a","roles":["editor","viewer"],"resource":"/x"}`, "", "a editor /x\na viewer /x"},
		{`{"users":["Ott, Max","b"],"group":"admins"}`, "", "Ott, Max group:admins\nb group:admins"},
		{"User,Group,Group\na,admins,engineering\nb,,admins", "", "a group:admins\na group:engineering\nb group:admins"},
		{"User,User,Group\na,b,admins", "", "refused: two columns are named User; rename or delete one of them"},

		{"user,groups\na,hr;vpn", "", "wrong: group group:hr does not exist: create it first; group group:vpn does not exist: create it first"},
		{"user,groups\na,hr;vpn", "--split|none", "wrong: group group:hr;vpn does not exist…"},
		{"user,groups\na,admins#engineering", "--split|#", "a group:admins\na group:engineering"},
		{"user,group\ngroup:legal,admins", "", "wrong: group group:legal does not exist…"},
		{"member,ObjectType,group\na,User,admins\nengineering,Group,admins", "", "a group:admins\ngroup:engineering group:admins"},
		{"member,MemberType,group\na,gMSA,admins\nengineering,group,admins", "", "a group:admins\ngroup:engineering group:admins"},
		{"user,type,role,path\nadmins,group,editor,/x\na,folder,editor,/x", "", "admins editor /x\n" + granted},
		{"user,privilege,path\na,CREATE TABLE,/x", "", "wrong: permission create_table does not exist…"},
		{"user;group\na;/engineering/admins\nb;engineering/admins", "", "wrong: group group:/engineering/admins does not exist: a path is read as one name…\nwrong: group…"},
		{"user;group\na;/admins\nb;/eu/sales, /engineering\nc;r+d", "", "a group:admins\nb group:/eu/sales\nb group:engineering\nc group:r+d"},
		{"user,group,role,path\na,NULL,editor,/x\nNULL,admins,editor,/x\n\\N,\\N,editor,/x", "", granted + "\ngroup:admins editor /x\nwrong: the principal is missing"},
	})
}

func TestScopedNames(t *testing.T) {
	trySamples(t, []sample{
		{"user;role;path\na;reviewer@/ws/1;/ws/1/*/x", "", "a reviewer@/ws/1 /ws/1/*/x"},
		{"user;role;path\na;reviewer@/ws/1, editor;/ws/1", "", "a reviewer@/ws/1 /ws/1\na editor /ws/1"},
		{"user;group\na;eng@/ws/1, ops@/ws/1/a+b", "", "a group:eng@/ws/1\na group:ops@/ws/1/a+b"},
		{"user;group\ngroup:eng@/ws/1;ops@/ws/1/a+b\ngroup:admins;eng@/ws/1\nmail@/ws/2;admins", "",
			"group:eng@/ws/1 group:ops@/ws/1/a+b\ngroup:admins group:eng@/ws/1\nmail@/ws/2 group:admins"},
		{"user,ws,role\na,1,reviewer", "--role|{role}@/ws/{ws}|--resource|/ws/{ws}", "a reviewer@/ws/1 /ws/1"},

		{"user;role;path\na;reviewer@/ws/1;/ws/10\na;reviewer@/ws/1;/ws/*", "",
			"wrong: role reviewer@/ws/1 cannot be granted on /ws/10: grant it on or below its scope, /ws/1\nwrong: role reviewer@/ws/1 cannot be granted on…"},
		{"user;role;path\ngroup:eng@/ws/1;editor;/ws", "", "wrong: group:eng@/ws/1 cannot have a grant on /ws…"},
		{"user;group\ngroup:eng@/ws/1;admins\ngroup:ops@/ws/1/a+b;eng@/ws/1", "",
			"wrong: group:eng@/ws/1 cannot be a member of group:admins…\nwrong: group:ops@/ws/1/a+b cannot be a member of group:eng@/ws/1…"},
		// Neither the role ws nor another tenant's reviewer is meant.
		{"user;role;path\na;reviewer@/ws/2;/ws/2", "", "wrong: role reviewer@/ws/2 does not exist: create it in its scope first"},
		{"user;role;path\na;reveiwer@/ws/1;/ws/1", "", "wrong: role reveiwer@/ws/1 does not exist: did you mean reviewer@/ws/1?"},
	})
}

func TestTablesWithoutPaths(t *testing.T) {
	trySamples(t, []sample{
		{"user,role\na,editor", "", "refused: the table has no resource column; its columns are user, role; set one resource for all rows…"},
		{"Name,Role\na,editor", "--resource|/x", "refused: the table has no principal column…"},
		{"user,phone\na,1", "", "refused: the table has no role, permission or group column…"},
		{"role,permission\neditor,document.read", "", "refused: the table has roles and permissions, but no principals; its columns are role, permission; --create-roles…"},
		{"user,role\na,editor", "--resource|/p/{project}", "refused: the table has no column project; its columns are user, role…"},
		{"privilege,on_kind,name,to_kind\nSELECT,TABLE,t,ROLE\nUSAGE,ROLE,r,USER\nUSAGE,editor,r,a", "--resource|/x", "refused: the table has no principal column; its columns are privilege…"},
		{"Who,Who,What\nuser,name,role\na,A,editor", "--resource|/x", granted},
		{"user,role\na,editor", "--resource|/x/", granted},
		{"user,role,Project\na,editor,7\nb,editor,\nc,editor,*\nd,editor,7/8\ne,editor,..\nf,editor,NULL\ng,editor,#N/A", "--resource|/p/{project}",
			"a editor /p/7\nwrong: the column project is empty…\nwrong: the column project contains *…\nwrong: the column project contains a slash…\nwrong: invalid resource URI…\n" +
				"wrong: the column project is empty…\nwrong: the resource is a spreadsheet error…"},
		{"user,role,path\na,editor,\\\\files\\hr\\\nb,editor,/", "--resource|/smb/{path...}", "a editor /smb/files/hr\nwrong: the column path is empty…"},
		{"user,role\na,editor", "--resource|/*/home/{user}", "a editor /*/home/a"},
		{"user,team,role\na,blue,editor", "--resource|/teams/{team}", "a editor /teams/blue"},
		{"user,role,group,id\na,editor,,x\nb,,admins,", "--resource|/{id}", granted + "\nb group:admins"},
		{"team,role\nadmins,editor", "--resource|/teams/{team}", "group:admins editor /teams/admins"},
		{"user,role,folder\na,editor,/hr", "--resource|/", "refused: --resource sets the resource for all rows, but so does the column folder…"},
		{"user,role,Scope\na,editor,/hr", "--resource|/", "refused: --resource sets the resource for all rows, but so does the column Scope…"},
		{"user,role,folder\na,editor,/hr", "--resource|/x|--ignore-column|folder", granted},
		{"email\na\nb", "--group|admins", "a group:admins\nb group:admins"},
		{"email,role\na,owner", "--group|admins|--ignore-column|role", "a group:admins"},
		{"role,path\neditor,/x", "--group|admins", "group:admins editor /x"},
		{"user,repo\na,x", "--role|editor|--resource|/{repo}", granted},
		{"user,object,action\na,document,read", "--permission|{object}.{action}|--resource|/x", "a document.read /x"},
		{"user_id,email,role,path\na,a@x,editor,/x", "--ignore-column|email", granted},
		{"SignInName,RoleDefinitionName,Scope\na,editor,/x", "", granted},
		{"user,group,access\na,admins,editor", "", "a group:admins"},
	})
}

func TestTemplateFlags(t *testing.T) {
	for _, text := range []string{"", "projects/{id}", "/p/{id", "/p/{}", "/p/x*", "/p//{id}", "{path}"} {
		if err := NewImportCommand(&api.Connection{}).Flags().Set("resource", text); err == nil {
			t.Errorf("--resource %q is accepted", text)
		}
	}
}

// Whatever a file has, reading it ends in entries or in causes.
func FuzzRows(f *testing.F) {
	f.Add(with("until;Status;Start;Other", "01/02/2099;active;5 Jan 2020 5:00 PM;[a]"), "")
	f.Add("members,group,id\n\"['a', 'b']\",\"{admins,/engineering}\",7", "/p/{id...}")
	f.Add(`{"user":["a"],"roles":"editor/viewer","path":"/a,/b","until":1799168400}`, "")
	f.Fuzz(func(t *testing.T, file, template string) {
		c := columns{}
		_ = templateFlag{&c, resource}.Set(template)
		meaning(t, []byte(file), options{dates: "dmy"}, c)
	})
}
