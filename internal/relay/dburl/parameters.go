package dburl

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// aliases are other libraries' names for the same thing.
var aliases = map[string]string{
	"database":       "dbname",
	"username":       "user",               // Rails
	"schema_order":   "schema_search_path", // Rails
	"assume_role":    "role",               // Django
	"channelbinding": "channel_binding",    // JDBC
	"connecttimeout": "connect_timeout",    // JDBC
}

// driverParameters are those that pgx implements.
var driverParameters = strings.Fields(`
	host port dbname user password passfile service servicefile connect_timeout target_session_attrs application_name options
	sslmode sslrootcert sslcert sslkey sslpassword sslcertmode sslsni sslnegotiation channel_binding require_auth krbsrvname krbspn
	min_protocol_version max_protocol_version
	pool_max_conns pool_min_conns pool_min_idle_conns pool_max_conn_lifetime pool_max_conn_lifetime_jitter pool_max_conn_idle_time
	pool_health_check_period pool_ping_timeout`)

// sessionSettings go to the server, as do custom ones, which have a dot. Sending it every unknown name would be too late for a misspelled
// sslmode: the server rejects that only after it has got the password, and a pooler may ignore it.
var sessionSettings = strings.Fields(`
	role timezone datestyle intervalstyle extra_float_digits client_min_messages work_mem jit random_page_cost plan_cache_mode
	statement_timeout lock_timeout transaction_timeout idle_in_transaction_session_timeout idle_session_timeout synchronous_commit
	default_transaction_isolation default_transaction_read_only default_transaction_deferrable
	tcp_user_timeout tcp_keepalives_idle tcp_keepalives_interval tcp_keepalives_count`)

// clientParameters tune the application's own pool, driver or migrations. None decides which database is reached, or how securely.
var clientParameters = slices.Concat(
	// libpq and pgx
	strings.Fields(`client_encoding fallback_application_name keepalives keepalives_idle keepalives_interval keepalives_count
		load_balance_hosts sslcompression gsslib gssdelegation default_query_exec_mode statement_cache_capacity description_cache_capacity`),
	// Prisma, node-postgres, and a marker in Supabase's URLs
	strings.Fields(`connection_limit pool_timeout socket_timeout pgbouncer statement_cache_size max_connection_lifetime
		max_idle_connection_lifetime single_use_connections uselibpqcompat query_timeout supa`),
	// SQLAlchemy's drivers
	strings.Fields(`prepared_statement_cache_size async_fallback command_timeout max_cached_statement_lifetime max_cacheable_statement_size
		prepare_threshold tcp_keepalive`),
	// Django
	strings.Fields(`conn_max_age conn_health_checks atomic_requests autocommit disable_server_side_cursors server_side_binding isolation_level`),
	// Rails
	strings.Fields(`adapter pool min_connections max_connections max_age keepalive timeout checkout_timeout idle_timeout reaping_frequency
		verify_timeout connection_retries retry_deadline reconnect prepared_statements statement_limit advisory_locks insert_returning
		query_cache encoding min_messages collation ctype template migrations_paths schema_dump schema_cache_path database_tasks seeds
		use_metadata_table replica`),
	// JDBC
	strings.Fields(`applicationname preparethreshold rewritebatchedinserts stringtype sockettimeout logintimeout tcpkeepalive defaultrowfetchsize`),
)

// unsupportedParameters would be unsafe to ignore. Each has the remedy.
var unsupportedParameters = map[string]string{
	"sslidentity": "convert the PKCS #12 file to PEM, and name the client's certificate in sslcert, its key in sslkey, and the CA in sslrootcert",
	"sslcrl":      "remit checks no revocation lists, so remove it if you accept that",
	"sslcrldir":   "remit checks no revocation lists, so remove it if you accept that",
	"requirepeer": "remit does not check who owns a socket, so remove it if you accept that",
	"hostaddr":    "remove it, and put the address or a name for it into the host",
	"sslfactory":  "remove it, and set sslmode and sslrootcert",
}

var (
	validName = lazyregexp.New(`^[a-z_][a-z0-9_]{0,62}(\.[a-z_][a-z0-9_]*)*$`)
	// printableName also matches names such as variables[statement_timeout] and ssl-mode, but no misplaced USER:PASSWORD@HOST.
	printableName = lazyregexp.New(`^[a-z_][a-z0-9_.-]{0,127}(\[[a-z0-9_.]{0,63}\])*$`)
	// swallowedParameter finds one that a wrong separator has made part of a value, as in ?pgbouncer=true?sslmode=require.
	swallowedParameter = lazyregexp.New(`[?&;\s]\w+=|://|(?i:password)=`)
	socketFile         = lazyregexp.New(`^(/.*)/\.s\.PGSQL\.(\d+)$`)
)

func isSecret(name string) bool { return name == "password" || name == "sslpassword" }

func (u *URL) setAll(parameters []parameter) error {
	// After a secret with an unescaped separator, the rest of that secret looks like parameters.
	mayBeSecret := false
	position := "the first parameter"
	for _, p := range parameters {
		name := strings.ToLower(p.name)
		if alias, hasOne := aliases[name]; hasOne {
			name = alias
		}
		err := u.set(name, p.value)
		switch {
		case errors.Is(err, errUnknown) && mayBeSecret:
			return errors.New("an unknown parameter follows the password: remove it, or if it is part of the password, write & as %26")
		case errors.Is(err, errUnknown) && !printableName.MatchString(name):
			return errors.New(position + " has an invalid name: expected ?NAME=VALUE&NAME=VALUE")
		case err != nil:
			return fmt.Errorf("the parameter %s %w", name, err)
		}
		if !p.isInAddress {
			mayBeSecret = mayBeSecret || isSecret(name)
			position = "the parameter after " + name
		}
	}
	return nil
}

// errUnknown, like the other errors of set, follows the name of the parameter.
var errUnknown = errors.New("is unknown: correct or remove it; for a setting of PostgreSQL, write options=-c%20NAME%3DVALUE")

func (u *URL) set(name, value string) error {
	isKept := slices.Contains(driverParameters, name) || slices.Contains(sessionSettings, name) || slices.Contains(tlsParameters, name) ||
		slices.Contains(pathParameters, name)
	isCustom := strings.Contains(name, ".") && validName.MatchString(name) && value != ""
	isIgnored := slices.Contains(clientParameters, name)
	remedy, isUnsupported := unsupportedParameters[name]
	isFreeText := isSecret(name) || isCustom || name == "options"
	switch {
	case !isKept && !isCustom && !isIgnored && !isUnsupported && name != "unix_sock":
		return errUnknown
	case strings.ContainsRune(value, 0):
		return errors.New("has a NUL byte: remove it")
	case !isFreeText && swallowedParameter.MatchString(value):
		return errors.New("runs into another one: write one URL, with ? before its first parameter and & before the others")
	case value == "" || isIgnored: // the frameworks take an empty value as none
		return nil
	case isUnsupported:
		return errors.New("is not supported: " + remedy)
	case name == "unix_sock":
		return u.setSocketFile(value)
	}
	// django-environ takes the first of two values, and the other libraries the last.
	former, isRepeated := u.settings[name]
	isCritical := strings.HasPrefix(name, "ssl") || name == "channel_binding" || slices.Contains(pathParameters, name)
	if isRepeated && isCritical && former != value {
		return errors.New("has two values: remove one")
	}
	u.settings[name] = value
	return nil
}

// setSocketFile translates pg8000's parameter.
func (u *URL) setSocketFile(path string) error {
	match := socketFile.FindStringSubmatch(path)
	if match == nil {
		return errors.New("must be a path such as /run/postgresql/.s.PGSQL.5432")
	}
	u.settings["host"] = match[1]
	u.settings["port"] = match[2]
	return nil
}

// validHost matches a socket's directory, a name, an address, or nothing for the default.
var validHost = lazyregexp.New(`^(/.*|[A-Z]:\\.*|[\pL\pN_.-]*|[[:xdigit:].]*:[[:xdigit:].]*:[[:xdigit:]:.]*(%[\w.-]+)?)$`)

func (u *URL) validateAddress() error {
	for host := range strings.SplitSeq(u.settings["host"], ",") {
		if !validHost.MatchString(host) {
			return errors.New("the host is not a name, an IP address or the directory of a socket: expected " + expectedForm)
		}
	}
	for port := range strings.SplitSeq(u.settings["port"], ",") {
		number, err := strconv.ParseUint(port, 10, 16)
		if port != "" && (err != nil || number == 0) {
			return errors.New("the port is not a number from 1 to 65535: expected " + expectedForm)
		}
	}
	return nil
}
