package databases

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
)

func TestMappingTimes(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off", "timezone=UTC", "log_timezone=UTC", "datestyle=ISO,MDY")
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	for name, test := range map[string]func(*deployRig){
		"stated zone":     (*deployRig).testStatedZone,
		"zone in a row":   (*deployRig).testZoneInRow,
		"change the zone": (*deployRig).testChangeOfZone,
		"expressions":     (*deployRig).testAmbiguousExpressions,
		"settings":        (*deployRig).testAmbiguousSettings,
	} {
		all.Go(func() { t.Run(name, func(t *testing.T) { test(newDeployRig(t, pg)) }) })
	}
}

// setForDatabase also applies to the rig's next statements.
func (s *deployRig) setForDatabase(setting string) {
	s.exec("ALTER DATABASE " + s.name + " SET " + setting)
	s.db.SetMaxIdleConns(0)
}

// testStatedZone has a database whose own settings differ from both the file's and UTC.
func (s *deployRig) testStatedZone() {
	s.exec(`
		CREATE DOMAIN moment AS timestamp;
		CREATE TABLE shifts (at timestamptz PRIMARY KEY, id int NOT NULL, ends moment[], day date, note text);
		INSERT INTO shifts VALUES
			('2030-04-03 05:00:00.25+00', 1, '{2100-12-31 18:00}', '2100-12-30', '03/04/2030'),
			('2030-04-03 07:00+00', 2, '{2100-12-31 16:00}', '2100-12-31', '04/03/2030')`)
	s.setForDatabase("TimeZone = 'Asia/Tokyo'")
	s.setForDatabase("DateStyle = 'SQL, MDY'")
	const mapping = `
time_zone: America/Denver
date_order: DMY
tables:
  shifts:
    let: {noted: "note::date", local_day: "at::date"}
    rules:
      - grant: {to: "user:{id}", role: viewer, on: /ends, until: "{ends}"}
      - grant: {to: "user:{id}", role: viewer, on: "/day/{local_day}", until: "{day}"}
      - grant: {to: "user:{id}", role: editor, on: "/note/{noted}", if: "at < '03/04/2030'"}`
	first := []string{"grant user:1 /ends viewer 2101", "grant user:1 /day/2030-04-02 viewer 2100", "grant user:1 /note/2030-04-03 editor"}
	both := append([]string{"grant user:2 /ends viewer 2100", "grant user:2 /day/2030-04-03 viewer 2101"}, first...)

	fixture := newDeployRig(s.t, s.pg)
	fixture.db = open(s.t, "postgres", postgresSource(s.pg.dir)+" dbname="+s.name)
	fixture.db.SetMaxOpenConns(1)
	fixture.exec(`BEGIN`)
	fixture.startFixture(mapping)()
	fixture.isNow(both...)
	fixture.requireTrue(`SELECT current_setting('TimeZone') = 'Asia/Tokyo' AND current_setting('DateStyle') = 'ISO, MDY' AND now() < statement_timestamp()`)
	fixture.exec(`COMMIT`)

	s.deploy(standardPolicy, mapping)
	s.isNow(both...)
	relay := s.relay(noRepairs)
	s.exec(`DELETE FROM shifts WHERE id = 2`) // whose marker must have the key that the ledger has
	s.has(first...)
	s.awaitStatus(true, "0 bad rows")
	s.awaitMetrics(relay, "mapping_drift_total 0")
}

func (s *deployRig) testZoneInRow() {
	s.exec(`
		CREATE TABLE members (id int PRIMARY KEY, zone text, ends timestamp, ban_ends timestamp);
		INSERT INTO members VALUES
			(1, 'America/Denver', '2100-12-31 18:00', NULL),
			(2, 'Asia/Tokyo', '2101-01-01 08:00', now() AT TIME ZONE 'Asia/Tokyo' - interval '2 hours'),
			(3, 'America/Denver', NULL, now() AT TIME ZONE 'America/Denver' + interval '2 hours'),
			(4, NULL, '2001-01-01', NULL),
			(5, 'America/Boulder', NULL, '2001-01-01'),
			(6, '+09:00', '2100-12-31 18:00', NULL),
			(7, 'UTC+9', '2100-12-31 18:00', NULL)`)
	s.setForDatabase("TimeZone = 'Europe/Berlin'")
	const mapping = `
tables:
  members:
    let: {pass: "ends AT TIME ZONE %s", ban: "ban_ends at time zone zone"}
    rules:
      - grant: {to: "user:{id}", role: viewer, on: /a, until: "{pass}"}
      - stop: {who: "user:{id}", if: ban_ends is not null, until: "{ban}"}`
	for _, zone := range []string{"'America/Boulder'", "coalesce(zone, 'America/Boulder')"} {
		s.fails(`time zone "America/Boulder" not recognized`, "sync validate --mapping "+s.file(fmt.Sprintf(mapping, zone)))
	}
	s.fails("opposite sign", "sync validate --mapping "+s.file(fmt.Sprintf(mapping, "'+09:00'")))
	for _, zone := range []string{"interval '+09:00'", "interval '9 hours'", "zone::interval"} {
		s.prints("is valid", "sync validate --mapping "+s.file(fmt.Sprintf(mapping, zone)))
	}
	s.install(fmt.Sprintf(mapping, "zone"))
	s.relay(noRepairs)
	s.gets("grant user:1 /a viewer 2101", "grant user:2 /a viewer 2100", "grant user:3 /a viewer", "stop user:3")
	s.awaitStatus(false, `time zone "NULL" not recognized`)
	s.awaitStatus(false, `time zone "an offset instead of a name" not recognized`)
	s.awaitStatus(false, `time zone "America/Boulder" not recognized`)
}

const (
	localBans = `
		CREATE TABLE members (id int PRIMARY KEY, ban_ends timestamp);
		INSERT INTO members VALUES (1, now() AT TIME ZONE 'America/Denver' + interval '2 hours')`
	localBansMapping = `
tables:
  members:
    - grant: {to: "user:{id}", role: viewer, on: /a}
    - stop: {who: "user:{id}", if: ban_ends is not null, until: "{ban_ends}"}`
)

// testChangeOfZone changes the database's zone after a deployment.
func (s *deployRig) testChangeOfZone() {
	const views = "grant user:1 /a viewer"
	s.exec(localBans)
	s.deploy(standardPolicy, localBansMapping)
	s.relay(noRepairs)
	digest := s.value(`SELECT digest FROM remit_sync.mapping_file`)

	s.setForDatabase("TimeZone = 'America/Denver'")
	s.awaitStatus(false, "members.ban_ends")
	s.prints("", "sync status --wait 1m")
	s.install(localBansMapping)
	changed := strings.Replace(localBansMapping, "is not null", "is not null and id > 0", 1)
	s.fails("time_zone: America/Denver", "deploy --yes --dir "+s.directory(standardPolicy, changed))

	s.deploy(standardPolicy, "time_zone: UTC\ndate_order: MDY"+localBansMapping, "--yes")
	s.requireTrue(`SELECT digest = '` + digest + `' FROM remit_sync.mapping_file`)
	s.isNow(views)
	s.awaitStatus(true, "0 bad rows")

	s.deploy(standardPolicy, "time_zone: America/Denver"+localBansMapping, "--yes")
	s.isNow(views, "stop user:1")

	s.deploy(standardPolicy, localBansMapping, "--yes") // a rollback
	s.isNow(views)
}

func (s *deployRig) testAmbiguousSettings() {
	user := "u" + s.name
	s.exec(localBans + "; CREATE USER " + user + "; GRANT SELECT ON members TO " + user)
	file := s.file(localBansMapping)
	validate := "sync validate --mapping " + file
	s.prints("is valid", validate, "PGTZ=UTC")
	s.fails("PGTZ", validate, "PGTZ=Asia/Tokyo")

	s.exec("ALTER USER postgres IN DATABASE " + s.name + " SET TimeZone = 'Etc/UTC'; ALTER USER " + user + " SET TimeZone = UTC")
	s.prints("is valid", validate)
	s.at("//postgres:", "//"+user+":").prints("is valid", validate)

	s.exec("ALTER USER " + user + " IN DATABASE " + s.name + " SET TimeZone = 'Asia/Tokyo'")
	for _, command := range []string{"validate", "init", "schema"} {
		s.fails(user, "sync "+command+" --mapping "+file)
	}
}

// TestMappingFindsServerZone hides the server's zone from the command's own session.
func TestMappingFindsServerZone(t *testing.T) {
	t.Parallel()
	s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off", "timezone=America/Denver"))
	s.exec(localBans)
	const want = `the server has TimeZone "America/Denver"`
	validate := "sync validate --mapping " + s.file(localBansMapping)
	s.fails(want, validate, "PGTZ=UTC")
	s.at("port=", "options=-c%20TimeZone%3DUTC&port=").fails(want, validate)
	s.exec(`ALTER USER postgres SET TimeZone = UTC`)
	s.fails(want, validate)
}

// timeExpressions have a rule each. The row of the test makes every dependence on a setting show.
const timeExpressions = `
	at = local
	at > at - interval '2 hours'
	at > '2030-03-09 10:00'
	at > '2030-03-09 10:00+00'
	at < 'infinity'
	at between local and '2031-01-01 00:00Z'
	at not in ('2030-03-09 12:00', '2031-01-01 00:00 UTC')
	at is not distinct from local
	(id, at) = (1, local)
	at = any(locals)
	at <@ during
	local > '2030-03-09 10:00'
	local > '09/03/2030'
	local >= day and not day > '2030-01-01'
	local + interval '1 day'
	local - '2030-01-01'
	local::timestamptz
	local::date
	locals[1] at time zone zone
	locals::timestamptz[]
	local at time zone 'Asia/Tokyo' > at
	local at time zone (interval '2 hours') + '90 minutes'
	local at time zone 'Asia/Tokyo' at time zone 'UTC'
	(day + 1)::timestamp at time zone zone
	(day + clock) at time zone 'UTC'
	day::timestamptz
	day - day
	day::text::date
	at::date
	at::timestamp(0)
	at::text
	'a' || at
	concat(id, at)
	at + interval '1 day'
	'1 month' + at
	at + id * span
	at + id * interval '1 hour'
	at + make_interval(0, 0, 0, id)
	at + make_interval(0, 0, 0, 0, id)
	at - local
	at - at
	at - -span
	coalesce(null::timestamptz, local)
	greatest(local, day)
	case when id = 1 then local else at end
	case at when local then 1 else 2 end
	nullif(at, local)
	upper(during)
	upper(during)::date
	note::date
	note::timestamptz
	(settings ->> 'ends')::timestamp
	date '03/04/2030'
	timestamptz '2030-04-03'
	to_timestamp(id)
	to_timestamp(note, 'DD/MM/YYYY')
	to_timestamp(note, 'DD/MM/YYYY')::date
	to_timestamp(note || ' +02', 'DD/MM/YYYY TZH')`

// testAmbiguousExpressions requires a statement exactly where PostgreSQL's result depends on the setting.
func (s *deployRig) testAmbiguousExpressions() {
	s.exec(`
		CREATE DOMAIN moment AS timestamp;
		CREATE DOMAIN deadline AS moment;
		CREATE TABLE t (
			id int PRIMARY KEY, at timestamptz, local deadline, locals moment[], day date, clock time, span interval, during tstzrange,
			note text, zone text, settings jsonb);
		INSERT INTO t VALUES (1, '2030-03-09 12:00Z', '2030-03-09 12:00', '{2030-03-09 12:00}', '2030-03-09', '12:00', '1 day',
			'[2030-01-01 00:00Z,2030-03-09 13:00Z)', '03/04/2030', 'Asia/Tokyo', '{"ends": "03/04/2030"}')`)
	s.exec("ALTER DATABASE " + s.name + " SET TimeZone = 'America/Denver'")
	s.exec("ALTER DATABASE " + s.name + " SET DateStyle = German")
	expressions := strings.Split(timeExpressions, "\n\t")[1:]
	mapping := "tables:\n  t:\n"
	const firstLine = 3
	for _, e := range expressions {
		mapping += fmt.Sprintf("    - grant: {to: a, role: viewer, on: /a, if: %q}\n", "("+e+") is not null")
	}
	findings := s.run(false, "", "sync validate --mapping "+s.file(mapping))
	for i, e := range expressions {
		standard := s.resultUnder("UTC", "MDY", e)
		for field, depends := range map[string]bool{
			"time_zone":  standard != s.resultUnder("America/Denver", "MDY", e) || standard != s.resultUnder("Pacific/Kiritimati", "MDY", e),
			"date_order": standard != s.resultUnder("UTC", "DMY", e),
		} {
			isRequired := regexp.MustCompile(fmt.Sprintf("line %d: .*%s", firstLine+i, field)).MatchString(findings)
			if isRequired != depends {
				s.t.Errorf("%s: requiring %s is %t, want %t", e, field, isRequired, depends)
			}
		}
	}
	s.prints("is valid", "sync validate --mapping "+s.file("time_zone: UTC\ndate_order: DMY\n"+mapping))
}

// resultUnder returns the binary form of an expression's result, which no setting affects.
func (s *deployRig) resultUnder(zone, order, expression string) (result string) {
	tx := s.begin(fmt.Sprintf(`SET LOCAL TimeZone = '%s'; SET LOCAL DateStyle = 'ISO, %s'`, zone, order))
	defer func() { _ = tx.Rollback() }()
	if err := tx.QueryRow(`SELECT md5(record_send(ROW(` + expression + `))) FROM t`).Scan(&result); err != nil {
		s.t.Fatalf("%s: %v", expression, err)
	}
	return result
}
