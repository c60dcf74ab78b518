package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// envVariable is the annotation that holds the name of a flag's variable. A secret has a second one, for a file.
const envVariable = "remit_env"

const (
	// envPrefix begins the names of all variables.
	envPrefix = "REMIT_"
	// fileSuffix ends the name of a variable that names the file with a secret.
	fileSuffix = "_FILE"
)

// keyFlags hold API keys. A root key can have quotation marks, so they are not taken off here.
var keyFlags = []string{"key", "root-key", "join-key"}

// secretFlags are those whose values no error shows: logs keep errors. Each can also come from a file.
var secretFlags = append(keyFlags, "gossip-key", "replica-key", "database")

// OfferEnv gives flags an environment variable, and says so in their usage. Only flags about the
// connection have one. A forgotten variable must not confirm or grant anything.
func OfferEnv(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		OfferEnvAs(flags, name, envPrefix+strings.ToUpper(strings.ReplaceAll(name, "-", "_")))
	}
}

// OfferEnvAs is OfferEnv for a variable that is not named after its flag.
func OfferEnvAs(flags *pflag.FlagSet, name, variable string) {
	variables := []string{variable}
	if slices.Contains(secretFlags, name) {
		variables = append(variables, variable+fileSuffix)
	}
	_ = flags.SetAnnotation(name, envVariable, variables) // it fails only if the flag does not exist
	flags.Lookup(name).Usage += " (env " + variable + ")"
}

// BindFlags completes the flags of a command. Those that the command line does not give come from
// their variables, or else from the configuration file; an empty variable counts as not set. Paths may begin with
// the home folder. With names, it completes only these flags.
func BindFlags(cmd *cobra.Command, names ...string) error {
	isWanted := func(flag *pflag.Flag) bool {
		return len(names) == 0 || flag.Name == configFlag || slices.Contains(names, flag.Name)
	}
	var failed error
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		switch {
		case failed != nil, !isWanted(flag):
		case flag.Changed:
			failed = completeGiven(cmd, flag)
		case isOfService(cmd, flag):
		case len(flag.Annotations[envVariable]) > 0:
			failed = bindEnv(cmd, flag, flag.Annotations[envVariable][0])
		}
	})
	if failed != nil {
		return failed
	}
	return bindFile(cmd, isWanted)
}

// isOfService reports whether Kubernetes has set the variable of a flag. A service "remit-a" gives each pod
// REMIT_A_PORT=tcp://10.0.0.1:80.
func isOfService(cmd *cobra.Command, flag *pflag.Flag) bool {
	variables := flag.Annotations[envVariable]
	return len(variables) > 0 && strings.HasSuffix(variables[0], "_PORT") && strings.Contains(Getenv(cmd.Context(), variables[0]), "://")
}

// completeGiven completes a text that the command line gives, if it is a path or another setting.
func completeGiven(cmd *cobra.Command, flag *pflag.Flag) error {
	once, ok := flag.Value.(given)
	if !ok || flag.Value.Type() != "string" || !isPath(flag) && len(flag.Annotations[envVariable]) == 0 {
		return nil
	}
	written := flag.Value.String()
	value := strings.TrimSpace(written)
	if isPath(flag) {
		var err error
		if value, err = wholePath(cmd, written, value); err != nil {
			return Usagef("--%s %q: %v", flag.Name, written, err)
		}
	}
	return once.Value.Set(value)
}

// bindEnv sets a flag from its variable.
func bindEnv(cmd *cobra.Command, flag *pflag.Flag, variable string) error {
	written := Getenv(cmd.Context(), variable)
	// Files that Windows has saved leave a byte order mark and a carriage return.
	value := strings.TrimSpace(strings.TrimPrefix(written, "\ufeff"))
	if !slices.Contains(keyFlags, flag.Name) {
		value = Unquoted(value)
	}
	var err error
	secret := slices.Contains(secretFlags, flag.Name)
	if secret {
		if value, err = secretOf(cmd, variable, value); err != nil {
			return err
		}
	}
	if value == "" {
		return nil
	}
	if isPath(flag) {
		value, err = wholePath(cmd, written, value)
	}
	if err == nil {
		err = cmd.Flags().Set(flag.Name, value)
	}
	switch {
	case err != nil && secret:
		return Usagef("invalid environment variable %s (for --%s): %v", variable, flag.Name, whyInvalid(err))
	case err != nil:
		return Usagef("invalid environment variable %s (for --%s), set to %q: %v", variable, flag.Name, written, whyInvalid(err))
	}
	return nil
}

// secretOf returns the secret that a variable has, or else that of the file which another variable names. Scripts that
// fill the variable from the file leave both, and the file may be one that only they can read.
func secretOf(cmd *cobra.Command, variable, value string) (string, error) {
	path := Unquoted(strings.TrimSpace(Getenv(cmd.Context(), variable+fileSuffix)))
	if value != "" || path == "" {
		return value, nil
	}
	secret, err := readSecret(cmd, path)
	if err != nil {
		return "", Usagef("the environment variable %s must be the path of a file that contains the secret: %v",
			variable+fileSuffix, err)
	}
	return secret, nil
}

// Unquoted takes off quotation marks around a whole value. Shells do that, and env files of Docker
// do not.
func Unquoted(value string) string {
	for _, mark := range []string{`"`, `'`} {
		inside, begins := strings.CutPrefix(value, mark)
		inside, ends := strings.CutSuffix(inside, mark)
		if begins && ends && !strings.Contains(inside, mark) {
			return strings.TrimSpace(inside)
		}
	}
	return value
}

// An UnknownVariable is one of the environment whose name begins like those of the flags, and that
// belongs to none.
type UnknownVariable struct {
	Name  string
	Meant string // a similar one that the command would read, and that is not set; empty if there is none
}

// IsTypo reports whether the name differs from the meant one by a single letter, or by two at the same length, as swapped letters do.
// A name with a suffix, or with more differences, may be a script's own variable.
func (v UnknownVariable) IsTypo() bool {
	if v.Meant == "" || strings.HasPrefix(v.Name, v.Meant) {
		return false
	}
	distance := editDistance(v.Name, v.Meant)
	return distance == 1 || distance == 2 && len(v.Name) == len(v.Meant)
}

// serviceVariable is what Kubernetes sets for services called remit, remit-http and so on.
var serviceVariable = regexp.MustCompile(`^REMIT_(\w+_)?(SERVICE_(HOST|PORT)|PORT_\d+_|PORT=\w+://)`)

// urlVariable is in the shells of those who try the programs in clients.
const urlVariable = envPrefix + "URL"

// UnknownVariables finds the variables that no command below root reads, after BindFlags. They would be silently ignored.
func UnknownVariables(cmd, root *cobra.Command) (unknown []UnknownVariable) {
	known := variablesBelow(root, []string{urlVariable})
	for _, entry := range environ(cmd.Context()) {
		name, value, _ := strings.Cut(entry, "=")
		if value != "" && strings.HasPrefix(name, envPrefix) && !slices.Contains(known, name) && !serviceVariable.MatchString(entry) {
			unknown = append(unknown, UnknownVariable{name, meantBy(cmd, name, known)})
		}
	}
	slices.SortFunc(unknown, func(a, b UnknownVariable) int { return strings.Compare(a.Name, b.Name) })
	return unknown
}

// variablesBelow adds the variables of all flags of a command, and of the commands below it.
func variablesBelow(cmd *cobra.Command, known []string) []string {
	add := func(flag *pflag.Flag) { known = append(known, flag.Annotations[envVariable]...) }
	cmd.Flags().VisitAll(add)
	cmd.PersistentFlags().VisitAll(add)
	for _, below := range cmd.Commands() {
		known = variablesBelow(below, known)
	}
	return known
}

// meantBy finds the variable that a name is a longer form of, or has a spelling mistake of.
func meantBy(cmd *cobra.Command, name string, known []string) (meant string) {
	least := len(name)
	for _, variable := range known {
		distance := editDistance(name, variable)
		alike := strings.HasPrefix(name, variable) || distance <= (len(variable)-len(envPrefix))/4
		if alike && distance < least {
			meant, least = variable, distance
		}
	}
	missing := false
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		missing = missing || !flag.Changed && slices.Contains(flag.Annotations[envVariable], meant)
	})
	if !missing {
		return ""
	}
	return meant
}
