package mapping

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/internal/planner"
)

// scripts/tests/databases compares these rules with PostgreSQL.

var timesCatalog = func() Catalog {
	columns := map[string]*column{"id": {Name: "id", Type: "integer"}}
	for name, types := range map[string][2]string{
		"note": {"text"}, "zone": {"text"}, "day": {"date", "date"}, "days": {"date[]", "date"}, "span": {"interval", "interval"},
		"local": {"timestamp without time zone", "timestamp"}, "locals": {"timestamp without time zone[]", "timestamp"},
		"at": {"timestamp with time zone", "timestamptz"}, "ats": {"timestamp with time zone[]", "timestamptz"},
	} {
		columns[name] = &column{Name: name, Type: types[0], Storage: storage{Time: types[1]}}
	}
	return Catalog{"t": {Schema: "public", Name: "t", Keys: [][]string{{"id"}}, IsRegular: true, Columns: columns}}
}()

func TestTimeNeedsOfRules(t *testing.T) {
	until := func(template string) string { return `rules: [stop: {who: a, until: "` + template + `"}]` }
	let := func(sql string) string { return `let: {x: "` + sql + `"}, ` + until("{x}") }
	for table, want := range map[string]string{
		until("{at}"):                 "",
		until("{ats}"):                "",
		until("{local} UTC"):          "",
		until("{day}T23:59:59-07"):    "",
		until("2030-01-01T00:00:00Z"): "",
		until("infinity"):             "",
		until("2030-01-01"):           "until 2030-01-01 without an offset",
		until("{id}-01-01"):           "text of t.id",
		until("{local}"):              "at t.local, which has no time zone",
		until("{locals}"):             "t.locals",
		until("{day}"):                "the day of t.day",
		until("{days}"):               "the day of t.days",
		until("{note}"):               "text of t.note",

		let("local at time zone 'America/Denver'"):                           "",
		let("local AT TIME ZONE zone + interval '1 hour'"):                   "",
		let("at at time zone 'UTC'"):                                         "",
		let("(note || '+00')"):                                               "",
		let("to_timestamp(note, 'DD/MM/YYYY')::timestamp at time zone zone"): "",
		let("coalesce(at at time zone 'UTC', local)"):                        "no time zone",
		let("at + interval '30 days'"):                                       "daylight saving",
		let("note::date"):                                                    "reads a date from the text of t.note",
		let("at at time zone 'America/Denver'"):                              "would be off by the offset of America/Denver",
		let("(at at time zone zone)::date"):                                  "would be off",
		let("local at time zone '+09:00'"):                                   "opposite sign",
		let("local at time zone 'UTC+9'"):                                    "opposite sign",
		let("local at time zone coalesce(zone, 'gmt-0:30')"):                 "opposite sign",
		let("local at time zone '+00:00'"):                                   "",
		let("local at time zone 'EST5EDT'"):                                  "",
		let("local at time zone interval '+09:00'"):                          "",
		let("day at time zone 'UTC'"):                                        "t.day is a date",
		let("local + span at time zone 'UTC'"):                               "put a sum in parentheses",
		until("{local at time zone 'UTC'}"):                                  "name it under let",

		`rules: [stop: {who: "a{day}{local}"}]`:                                      "",
		`rules: [stop: {who: "a{at}"}]`:                                              "writes t.at as text",
		`rules: [role: {name: "r:a", conditions: "a in {ats:list}"}]`:                "writes t.ats as text",
		`let: {x: "at::date"}, rules: [display_name: {of: /a, is: "{x} {at}"}]`:      "",
		`with: {o: "t.day = at::date"}, rules: [stop: {who: "a{o.id}"}]`:             "local date or time of t.at",
		`each: {x: locals}, rules: [stop: {who: a, if: "x::timestamp > local"}]`:     "",
		`each: {x: locals}, rules: [stop: {who: a, if: "x::timestamptz > at"}]`:      "text of t.locals",
		`each: {x: "array[at::date]"}, rules: [stop: {who: a, if: "x is not null"}]`: "local date or time of t.at",
	} {
		m, err := Parse("tables: {t: {" + table + "}}")
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if s, err := m.Bind(m.Tables[0], timesCatalog); err != nil {
			got = err.Error()
		} else if needs := s.timeNeedsOf(s.rules[0]); len(needs) > 0 {
			got = needs[0].step
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", table, got, want)
		}
	}
}

func TestInvalidTimeSettings(t *testing.T) {
	for line, want := range map[string]string{
		"time_zone: America/Boulder": "invalid time_zone",
		"time_zone: UTC+2":           "invalid time_zone",
		"time_zone: GMT+9":           "invalid time_zone",
		"time_zone: '+09:00'":        "invalid time_zone",
		"time_zone: Local":           "invalid time_zone",
		"date_order: German":         "expected DMY, MDY or YMD",
	} {
		if _, err := Parse(line + "\ntables: {t: [stop: {who: a}]}"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestParseExpiryInZone(t *testing.T) {
	denver, err := loadZone("America/Denver")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"2030-01-02 03:00:00":             "2030-01-02T10:00:00Z",
		"2030-07-02":                      "2030-07-03T06:00:00Z",
		"2030-01-02 03:00:00+00":          "2030-01-02T03:00:00Z",
		"2030-01-02T03:00:00-01:00":       "2030-01-02T04:00:00Z",
		"2030-03-10 02:30:00":             "2030-03-10T09:30:00Z", // skipped
		"2030-11-03 00:30:00":             "2030-11-03T06:30:00Z",
		"2030-11-03 01:30:00":             "2030-11-03T08:30:00Z", // repeated
		"0001-12-31 17:00:04-06:59:56 BC": "1970-01-01T00:00:00Z",
	} {
		instant, _ := time.Parse(time.RFC3339, want)
		if got, err := ParseExpiry(text, denver); err != nil || got != planner.Expiry(instant.UnixMilli()) {
			t.Errorf("%s: got %v and %v, want %s", text, got, err, want)
		}
	}
	if _, err := ParseExpiry("03/04/2030", denver); err == nil || !strings.Contains(err.Error(), "date_order") {
		t.Errorf("got %v", err)
	}
}

func TestAmbiguity(t *testing.T) {
	zone := func(value string) TimeSetting { return TimeSetting{Name: zoneSetting, Value: value} }
	style := func(value string) TimeSetting { return TimeSetting{Name: styleSetting, Value: value} }
	ownUTC := TimeOverride{TimeSetting: zone("utc"), Role: "relay", IsOwn: true}
	appUTC := TimeOverride{TimeSetting: zone("+00"), Role: "app"}
	for name, c := range map[string]struct {
		times DatabaseTimes
		want  string
	}{
		"defaults":      {DatabaseTimes{Session: []TimeSetting{zone("Etc/UTC"), style("SQL, MDY")}, LogZone: "Asia/Tokyo"}, ""},
		"server":        {DatabaseTimes{Session: []TimeSetting{zone("Europe/London")}}, `the server has TimeZone "Europe/London"`},
		"offset":        {DatabaseTimes{Session: []TimeSetting{zone("UTC+10")}}, "UTC+10"},
		"role":          {DatabaseTimes{Overrides: []TimeOverride{{TimeSetting: zone("-7"), Role: "app"}}}, `user "app"`},
		"German":        {DatabaseTimes{Overrides: []TimeOverride{{TimeSetting: style("German")}}}, "the database has DateStyle"},
		"German, US":    {DatabaseTimes{Overrides: []TimeOverride{{TimeSetting: style("German, NonEuropean")}}}, ""},
		"hidden":        {DatabaseTimes{Overrides: []TimeOverride{ownUTC}, Writers: []string{"app"}}, `user "app" gets`},
		"hidden in log": {DatabaseTimes{Overrides: []TimeOverride{ownUTC}, LogZone: "Asia/Tokyo"}, "log_timezone"},
		"all override":  {DatabaseTimes{Overrides: []TimeOverride{ownUTC, appUTC}, Writers: []string{"app"}}, ""},
		"files":         {DatabaseTimes{Overrides: []TimeOverride{ownUTC}, Writers: []string{"app"}, HasServer: true}, ""},
	} {
		got := cmp.Or(c.times.ambiguityOf(zoneSetting), c.times.ambiguityOf(styleSetting), &ambiguity{}).reason
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
