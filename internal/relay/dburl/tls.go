package dburl

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// A translation can protect a connection more than the application's library does, but never less.

const (
	disable    = "disable"
	require    = "require"
	verifyCA   = "verify-ca"
	verifyFull = "verify-full"
)

// modes are the values of sslmode, from the weakest.
var modes = []string{disable, "allow", "prefer", require, verifyCA, verifyFull}

// tlsParameters are those that pgx does not know.
var tlsParameters = []string{"ssl", "requiressl", "sslaccept", "gssencmode", "ssl_min_protocol_version", "ssl_max_protocol_version"}

var tlsVersions = map[string]uint16{"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}

func isTrue(value string) bool {
	return slices.Contains([]string{"true", "1", "on", "yes"}, strings.ToLower(value))
}

// modeOf returns the sslmode for the value of a parameter, or nothing if that is invalid.
func modeOf(name, value string) string {
	value = strings.ReplaceAll(strings.ToLower(value), "_", "-") // asyncpg also takes verify_full
	switch {
	case slices.Contains(modes, value):
		return value
	case value == "no-verify": // node-postgres
		return require
	case name == "sslmode":
		return ""
	case isTrue(value):
		return require
	case !slices.Contains([]string{"false", "0", "off", "no"}, value):
		return ""
	case name == "requiressl":
		return "prefer"
	default:
		return disable
	}
}

// resolveTLS leaves the strictest mode that any parameter asks for in sslmode.
func (u *URL) resolveTLS() error {
	strictest := ""
	for _, name := range []string{"sslmode", "ssl", "requiressl"} {
		value, isSet := u.settings[name]
		if !isSet {
			continue
		}
		mode := modeOf(name, value)
		if mode == "" {
			return fmt.Errorf("the parameter %s has an invalid value: set sslmode to one of %s", name, strings.Join(modes, ", "))
		}
		if slices.Index(modes, mode) > slices.Index(modes, strictest) {
			strictest = mode
		}
		delete(u.settings, name)
	}
	switch u.settings["sslaccept"] {
	case "", "accept_invalid_certs":
	case "strict":
		if strictest != disable {
			strictest = verifyFull
		}
	default:
		return errors.New("the parameter sslaccept has an invalid value: expected strict or accept_invalid_certs")
	}
	if strictest != "" {
		u.settings["sslmode"] = strictest
	}
	if !slices.Contains([]string{"", disable, "prefer"}, u.settings["gssencmode"]) {
		return errors.New("the parameter gssencmode can only be disable or prefer: remit has no GSSAPI encryption, so use sslmode=verify-full")
	}
	for _, name := range []string{"ssl_min_protocol_version", "ssl_max_protocol_version"} {
		if u.settings[name] != "" && u.tlsVersion(name) == 0 {
			return fmt.Errorf("the parameter %s has an invalid value: expected TLSv1.2 or TLSv1.3", name)
		}
	}
	return nil
}

func (u *URL) tlsVersion(name string) uint16 { return tlsVersions[strings.ToLower(u.settings[name])] }

// limitVersions never goes below Go's default minimum.
func (u *URL) limitVersions(config *pgconn.Config) {
	all := []*tls.Config{config.TLSConfig}
	for _, fallback := range config.Fallbacks {
		all = append(all, fallback.TLSConfig)
	}
	for _, c := range all {
		if c != nil {
			c.MinVersion = max(tls.VersionTLS12, u.tlsVersion("ssl_min_protocol_version"))
			c.MaxVersion = u.tlsVersion("ssl_max_protocol_version")
		}
	}
}

// translatePrismaCA changes a copy of the settings. For Prisma, sslcert is the server's CA. For libpq, it is the client's certificate,
// which is useless without a key.
func translatePrismaCA(settings map[string]string) error {
	file := settings["sslcert"]
	hasOtherCA := settings["sslrootcert"] != "" && settings["sslrootcert"] != file
	if file == "" || hasOtherCA || hasClientKey(settings) {
		return nil
	}
	delete(settings, "sslcert")
	mode := cmp.Or(settings["sslmode"], os.Getenv("PGSSLMODE"))
	isUnverified := settings["sslaccept"] == "accept_invalid_certs" && mode != verifyCA && mode != verifyFull
	if mode == disable || isUnverified {
		return nil
	}
	if besideSchema := filepath.Join("prisma", file); !filepath.IsAbs(file) && exists(besideSchema) { // where Prisma looks
		file = besideSchema
	}
	if !exists(file) {
		return errors.New("the file in sslcert is in neither ./prisma nor the current directory: write its absolute path")
	}
	settings["sslrootcert"] = file
	return nil
}

func hasClientKey(settings map[string]string) bool {
	if settings["sslkey"] != "" || os.Getenv("PGSSLKEY") != "" {
		return true
	}
	home, err := os.UserHomeDir()
	return settings["sslaccept"] == "" && err == nil && exists(filepath.Join(home, ".postgresql", "postgresql.key"))
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
