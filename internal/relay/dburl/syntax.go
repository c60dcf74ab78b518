package dburl

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/remit-io/remit/server/lazyregexp"
)

const expectedForm = "postgres://USER:PASSWORD@HOST:PORT/DATABASE"

var (
	errNoURL     = errors.New("expected " + expectedForm)
	errAmbiguous = errors.New("cannot tell where the password ends: in it, write / as %2F, ? as %3F and # as %23; after the host, write @ as %40")
)

// postgresSchemes can be followed by SQLAlchemy's name of a driver, as in postgresql+psycopg.
var postgresSchemes = []string{
	"postgres", "postgresql", "jdbc:postgresql",
	"pgsql", "psql", "postgis", "timescale", "timescalegis", "prometheus_postgresql", "prometheus_postgis", // Django's
}

var (
	schemeAndRest = lazyregexp.New(`^(?i)((?:jdbc:)?[a-z][\w+.-]*)://(.*)$`)
	// withoutHost is the short form of Rails and JDBC, such as postgresql:app.
	withoutHost = lazyregexp.New(`^((?:jdbc:)?postgres(?:ql)?):([\w-]+(?:\?.*)?)$`)
)

// A dialect has what the scheme tells about the library that a URL was written for.
type dialect struct{ isSQLAlchemy, isJDBC bool }

func dialectOf(scheme string) (dialect, error) {
	name, _, hasDriver := strings.Cut(scheme, "+")
	switch {
	case name == "prisma":
		return dialect{}, fmt.Errorf("the scheme %s is for Prisma's HTTP proxy: use the database's direct URL, %s", scheme, expectedForm)
	case !slices.Contains(postgresSchemes, name):
		return dialect{}, fmt.Errorf("the scheme %s is not supported, because a mapping needs PostgreSQL: expected %s", scheme, expectedForm)
	}
	return dialect{isSQLAlchemy: hasDriver, isJDBC: name == "jdbc:postgresql"}, nil
}

// splitURL returns the parts of the address before the query's parameters, which override them.
func splitURL(text string) ([]parameter, error) {
	if strings.ContainsFunc(text, unicode.IsControl) {
		return nil, errors.New("it has a line break or another control character: write only the URL, on one line")
	}
	match := schemeAndRest.FindStringSubmatch(withoutHost.ReplaceAllString(text, "$1:///$2"))
	if match == nil {
		return nil, errNoURL
	}
	d, err := dialectOf(strings.ToLower(match[1]))
	if err != nil {
		return nil, err
	}
	if isAmbiguous(match[2]) {
		return nil, errAmbiguous
	}
	address, query, _ := strings.Cut(match[2], "?")
	parameters, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	return append(parameters, d.splitQuery(query)...), nil
}

// isAmbiguous reports whether the text after "://" can have a password with a /, ? or #. The libraries disagree on those.
func isAmbiguous(rest string) bool {
	end := strings.IndexAny(rest, "/?#")
	if end < 0 || !strings.Contains(rest[end:], "@") {
		return false
	}
	address, _, _ := strings.Cut(rest, "?")
	return strings.Contains(address, ":")
}

func splitAddress(address string) ([]parameter, error) {
	authority, database, _ := strings.Cut(address, "/")
	at := strings.LastIndex(authority, "@") // Prisma and Django allow others in the user and the password
	user, password, _ := strings.Cut(authority[:max(at, 0)], ":")
	hosts, ports, err := splitHosts(authority[at+1:])
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(database, "/") { // django-environ's form of a socket: postgres://USER@//run/postgresql/DATABASE
		hosts, database = path.Split(database)
		hosts = path.Clean(hosts)
	}
	return []parameter{
		{name: "user", value: unescape(user), isInAddress: true},
		{name: "password", value: unescape(password), isInAddress: true},
		{name: "host", value: unescape(hosts), isInAddress: true},
		{name: "port", value: ports, isInAddress: true},
		{name: "dbname", value: unescape(database), isInAddress: true},
	}, nil
}

var hostAndPort = lazyregexp.New(`^(?:\[([^\]]+)\]|([^:\[\]]*))(?::(\d*))?$`)

// splitHosts turns a:1,b:2 into libpq's two lists.
func splitHosts(list string) (hosts, ports string, _ error) {
	var allHosts, allPorts []string
	for element := range strings.SplitSeq(list, ",") {
		match := hostAndPort.FindStringSubmatch(element)
		if match == nil {
			return "", "", errors.New("the port is not a number: expected " + expectedForm + ", with an IPv6 address in brackets")
		}
		allHosts = append(allHosts, match[1]+match[2])
		allPorts = append(allPorts, match[3])
	}
	return strings.Join(allHosts, ","), strings.Join(allPorts, ","), nil
}

// plusAroundSwitch finds the spaces that form encoding has left in options. Any other plus can be part of a value, as in Etc/GMT+5.
var plusAroundSwitch = strings.NewReplacer("+-c+", " -c ", "-c+", "-c ", "+-", " -")

func (d dialect) splitQuery(query string) (parameters []parameter) {
	for pair := range strings.SplitSeq(query, "&") {
		if pair == "" {
			continue
		}
		name, value, hasValue := strings.Cut(pair, "=")
		switch {
		case d.isSQLAlchemy || d.isJDBC:
			value = strings.ReplaceAll(value, "+", " ")
		case name == "options": // libpq and Rails keep a plus, but Prisma, Django and SQLAlchemy have the same scheme
			value = plusAroundSwitch.Replace(value)
		}
		if name == "ssl" && !hasValue {
			value = "true"
		}
		parameters = append(parameters, parameter{name: unescape(name), value: unescape(value)})
	}
	return d.withHostList(d.withVerification(parameters))
}

// withVerification translates ssl=true for the drivers that then verify the server, as asyncpg and JDBC do. libpq does not.
func (d dialect) withVerification(parameters []parameter) []parameter {
	hasMode := slices.ContainsFunc(parameters, func(p parameter) bool { return strings.EqualFold(p.name, "sslmode") && p.value != "" })
	if hasMode || d == (dialect{}) {
		return parameters
	}
	for i, p := range parameters {
		if strings.EqualFold(p.name, "ssl") && isTrue(p.value) {
			parameters[i].value = verifyFull
		}
	}
	return parameters
}

var nameAndPort = lazyregexp.New(`^[\w.-]+:\d+$`)

// withHostList translates SQLAlchemy's host=a:1&host=b:2. Without a port or a driver, the last host counts, as in libpq.
func (d dialect) withHostList(parameters []parameter) []parameter {
	var hosts []string
	for _, p := range parameters {
		if p.name == "host" {
			hosts = append(hosts, p.value)
		}
	}
	isList := slices.ContainsFunc(hosts, nameAndPort.MatchString) || d.isSQLAlchemy && len(hosts) > 1
	if !isList {
		return parameters
	}
	ports := make([]string, len(hosts))
	for i, host := range hosts {
		if nameAndPort.MatchString(host) {
			hosts[i], ports[i], _ = strings.Cut(host, ":")
		}
	}
	list := []parameter{{name: "host", value: strings.Join(hosts, ",")}}
	if strings.Join(ports, "") != "" {
		list = append(list, parameter{name: "port", value: strings.Join(ports, ",")})
	}
	return append(list, slices.DeleteFunc(parameters, func(p parameter) bool { return p.name == "host" })...)
}

var percentEscape = lazyregexp.New(`%[[:xdigit:]]{2}`)

// unescape keeps a percent sign that starts no escape, as Prisma and Python do.
func unescape(text string) string {
	return percentEscape.ReplaceAllStringFunc(text, func(escape string) string {
		decoded, _ := hex.DecodeString(escape[1:]) // the pattern has validated it
		return string(decoded)
	})
}

var (
	keywordAndValue = lazyregexp.New(`(?s)^([\w.]+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s'\\]|\\.)(?:[^\s\\]|\\.)*)|$)\s*`)
	backslashEscape = lazyregexp.New(`(?s)\\(.)`)
)

func splitKeywords(text string) (parameters []parameter, _ error) {
	for text != "" {
		match := keywordAndValue.FindStringSubmatch(text)
		if match == nil {
			return nil, errors.New("expected " + expectedForm + ", or pairs such as host=db password='a b'")
		}
		if strings.HasSuffix(match[1], "_URL") || match[1] == "REMIT_DATABASE" {
			return nil, errors.New("it has the name of a variable: write only the URL, without NAME=")
		}
		parameters = append(parameters, parameter{name: match[1], value: backslashEscape.ReplaceAllString(match[2]+match[3], "$1")})
		text = text[len(match[0]):]
	}
	return parameters, nil
}
