package dburl

import (
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"strings"
	"testing"
)

const password = "hunter2"

// accepted has URLs, and the keywords that mean the same.
var accepted = map[string]string{
	"postgres://u:p@h:1/d":                   "user=u password=p host=h port=1 dbname=d",
	"\ufeff \"postgres://h/d\" \r\n":         "host=h dbname=d",
	"'POSTGRESQL://h/d?'":                    "host=h dbname=d",
	"postgres://u%40x:p%2F%0A+@h/d%20e":      "user=u@x password='p/\n+' host=h dbname='d e'",
	"postgres://u@server:p@s:s%z 100%@h/d":   "user=u@server password='p@s:s%z 100%' host=h dbname=d",
	"postgres://a:1,[::1]:2,c/d":             "host=a,::1,c port=1,2, dbname=d",
	"postgres://u@/d?host=/run/pg&user=a@b":  "user=a@b host=/run/pg dbname=d",
	"postgres://h/d?host=a&host=b&sslmode=":  "host=b dbname=d",
	"postgres://h?role=r&app.note=a%20b%3Dc": "host=h role=r app.note='a b=c'",
	`host = h password='a \' b' database=d`:  `host=h password=a\ \'\ b dbname=d`,

	// Prisma
	"postgresql://h/d?schema=App&connection_limit=1&pool_timeout=0&pgbouncer=true": "host=h dbname=d schema=App",
	"postgresql://u@localhost/d?host=/cloudsql/p:r:i":                              "user=u host=/cloudsql/p:r:i dbname=d",
	"postgresql://h?options=-c+a%3D1+-c+timezone=Etc/GMT+5":                        "host=h options='-c a=1 -c timezone=Etc/GMT+5'",

	// SQLAlchemy
	"postgresql+psycopg://h/d?application_name=a+b":                   "host=h dbname=d application_name='a b'",
	"postgresql+psycopg2://u@/d?host=a:1&host=b:2":                    "user=u host=a,b port=1,2 dbname=d",
	"postgresql+psycopg2://u@/d?host=a&host=b&port=1":                 "user=u host=a,b port=1 dbname=d",
	"postgresql+asyncpg://h/d?prepared_statement_cache_size=0":        "host=h dbname=d",
	"postgresql+pg8000://u@/d?unix_sock=/cloudsql/p:r:i/.s.PGSQL.543": "user=u host=/cloudsql/p:r:i port=543 dbname=d",

	// Django
	"postgis://%2Fvar%2Frun%2Fpg/d?currentSchema=a":      "host=/var/run/pg dbname=d currentSchema=a",
	"psql://u:p@//cloudsql/p:r:i/d?CONN_MAX_AGE=60":      "user=u password=p host=/cloudsql/p:r:i dbname=d",
	"pgsql:////run/pg/d?assume_role=owner&pool=true":     "host=/run/pg dbname=d role=owner",
	"prometheus_postgresql://h/d?keepalives_interval=10": "host=h dbname=d",

	// Rails and JDBC
	"postgresql://h/d?pool=5&encoding=unicode&username=u&schema_order=a": "host=h dbname=d user=u schema_search_path=a",
	"postgresql:d?prepared_statements=false":                             "dbname=d",
	"jdbc:postgresql://h/d?user=u&password=a+b&ApplicationName=x":        "host=h dbname=d user=u password='a b'",
}

func mustParse(t *testing.T, text string) *URL {
	t.Helper()
	u, err := Parse(text)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return u
}

func TestParse(t *testing.T) {
	for text, keywords := range accepted {
		got := mustParse(t, text).settings
		if want := mustParse(t, keywords).settings; !maps.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// rejected has URLs, and a part of their errors.
var rejected = map[string]string{
	"":                                       "expected postgres://",
	"file:./dev.db":                          "expected postgres://",
	"u:hunter2@h/d":                          "expected postgres://",
	"psql 'postgres://u:hunter2@h/d'":        "expected postgres://",
	"password='hunter2":                      "expected postgres://",
	"mysql://u:hunter2@h/d":                  "the scheme mysql is not supported",
	"jdbc:mysql://h/d?password=hunter2":      "the scheme jdbc:mysql is not supported",
	"prisma+postgres://h/?api_key=hunter2":   "the scheme prisma+postgres is for Prisma's HTTP proxy",
	"postgres://u:${PASSWORD}@h/d":           "does not expand",
	"DATABASE_URL=postgres://u:hunter2@h/d":  "without NAME=",
	"postgres://h/d\npostgres://u:hunter2@h": "line break",

	"postgres://u:1/hunter2@h/d":              "where the password ends",
	"postgres://u:1?hunter2@h/d":              "where the password ends",
	"postgres://u:a#hunter2@h/d":              "where the password ends",
	"postgres://u:a@hunter2/b@h/d":            "where the password ends",
	"postgres://u/v:hunter2@h/d":              "where the password ends",
	"postgres://u?v:hunter2@h/d":              "invalid name",
	"postgres://u:hunter2/d":                  "the port is not a number",
	"postgres://h:65536/d":                    "the port is not a number",
	"postgres://h h/d":                        "the host is not",
	"postgres://h/d?password=a&hunter2":       "follows the password",
	"password=a hunter2=b":                    "follows the password",
	"user= password=hunter2":                  "user runs into another",
	"Host=h;Password=hunter2":                 "host runs into another",
	"postgres://h/d&password=hunter2":         "dbname runs into another",
	"postgres://u:hunter2%00@h/d":             "password has a NUL byte",
	"postgres://h?pgbouncer=true?ssl=require": "pgbouncer runs into another",

	"postgres://u:hunter2@h?sslmod=require":                    "the parameter sslmod is unknown",
	"postgres://u:hunter2@h?variables[statement_timeout]=5000": "the parameter variables[statement_timeout] is unknown",
	"postgres://h?password=a&b[hunter2]=c":                     "follows the password",
	"postgres://h?sslmode=require&u:hunter2=c":                 "the parameter after sslmode has an invalid name",
	"postgres://h?replication=database":                        "the parameter replication is unknown",
	"postgres://h?sslidentity=a.p12&sslpassword=hunter2":       "the parameter sslidentity is not supported: convert",
	"postgres://h?sslcrl=a.pem":                                "the parameter sslcrl is not supported",
	"postgres://h?hostaddr=10.0.0.1":                           "the parameter hostaddr is not supported",
	"postgres://h?gssencmode=require":                          "the parameter gssencmode",
	"postgres://h?sslmode=hunter2":                             "the parameter sslmode has an invalid value",
	"postgres://h?ssl=maybe":                                   "the parameter ssl has an invalid value",
	"postgres://h?sslaccept=lax":                               "the parameter sslaccept has an invalid value",
	"postgres://h?ssl_min_protocol_version=2":                  "the parameter ssl_min_protocol_version has an invalid value",
	"postgres://h?sslmode=require&sslmode=disable":             "the parameter sslmode has two values",
	"postgres://h?schema=a&schema=b":                           "the parameter schema has two values",
	"postgres://h?unix_sock=/run/pg":                           "the parameter unix_sock must be",
	"postgres://u:hunter2@h?connect_timeout=soon":              "invalid connect_timeout",
	"postgres://u:a'%20hunter2@h?sslrootcert=missing.pem":      "cannot read the file in sslrootcert",
	"postgres://u:hunter2@h?sslcert=missing.pem":               "the file in sslcert",
}

func TestErrors(t *testing.T) {
	isolate(t)
	for text, want := range rejected {
		u, err := Parse(text)
		if err == nil {
			_, err = u.PoolConfig()
		}
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, password) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// isolate hides the machine's own settings for libpq.
func isolate(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	for _, name := range strings.Fields("HOST PORT USER DATABASE SERVICE OPTIONS TZ APPNAME SSLMODE SSLROOTCERT SSLCERT SSLKEY") {
		t.Setenv("PG"+name, "")
	}
}

func TestSearchPaths(t *testing.T) {
	isolate(t)
	for _, c := range []struct {
		query       string
		want        []SearchPath
		wantOptions string
	}{
		{"options=endpoint%3Dep-1", nil, "endpoint=ep-1"},
		{"schema=A,b", []SearchPath{{"schema", []string{"A,b"}, true}}, ""},
		{`currentSchema=A,"B,""c"`, []SearchPath{{"currentSchema", []string{"a", `B,"c`}, true}}, ""},
		{"schema_search_path='$user',%20public", []SearchPath{{"schema_search_path", []string{"$user", "public"}, true}}, ""},
		{"search_path=a", []SearchPath{{"search_path", []string{"a"}, false}}, ""},
		{"options=-csearch_path%3Da", []SearchPath{{"options", []string{"a"}, false}}, ""},
		{`options=-c search_path=a -c jit=off --search-path=b,\ c`, []SearchPath{{"options", []string{"b", "c"}, false}}, "-c jit=off"},
		{"schema=a&options=-c+search_path=b", []SearchPath{{"schema", []string{"a"}, true}, {"options", []string{"b"}, false}}, ""},
	} {
		u := mustParse(t, "postgres://h/d?"+c.query)
		if got := u.SearchPaths(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.query, got, c.want)
		}
		config, err := u.PoolConfig()
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]string{}
		if c.wantOptions != "" {
			want["options"] = c.wantOptions
		}
		if got := config.ConnConfig.RuntimeParams; !maps.Equal(got, want) {
			t.Errorf("%s: the server gets %q, want %q", c.query, got, want)
		}
	}
}

func TestResolved(t *testing.T) {
	isolate(t)
	t.Setenv("PGHOST", "h")
	t.Setenv("PGUSER", "u")
	t.Setenv("PGPASSWORD", password)
	got, err := mustParse(t, "postgres:///d?schema=a").Resolved()
	if want := "dbname='d' host='h' port='5432' schema='a' user='u'"; got != want || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

// FuzzParse requires what is accepted to mean the same when it is written as keywords, which is how pgx gets it.
func FuzzParse(f *testing.F) {
	for text := range accepted {
		f.Add(text)
	}
	for text := range rejected {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		u, err := Parse(text)
		if err != nil || len(u.settings) == 0 {
			return
		}
		u.SearchPaths()
		if again := mustParse(t, joinKeywords(u.settings)); !maps.Equal(again.settings, u.settings) {
			t.Errorf("%q has become %q", u.settings, again.settings)
		}
	})
}

// FuzzPassword requires an encoded password to reach pgx unchanged, and a raw one to stay out of errors and of the other settings.
func FuzzPassword(f *testing.F) {
	for _, separator := range []string{"", "@", "/", "?", "#", ":", "%", "'", `\`, " ", "@h/d?a=", "${A}"} {
		f.Add("1"+separator, separator)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		secret := before + password + after
		if strings.ContainsRune(secret, 0) {
			return
		}
		encoded := strings.ReplaceAll(url.QueryEscape(secret), "+", "%20")
		config, err := mustParse(t, "postgres://u:"+encoded+"@h/d?sslmode=disable").PoolConfig()
		if err != nil || config.ConnConfig.Password != secret {
			t.Fatalf("%q does not arrive: %v", secret, err)
		}
		u, err := Parse("postgres://u:" + secret + "@h/d")
		visible := fmt.Sprint(err)
		if err == nil {
			delete(u.settings, "password")
			visible = joinKeywords(u.settings)
		}
		if strings.Contains(visible, password) {
			t.Errorf("%q shows in %s", secret, visible)
		}
	})
}
