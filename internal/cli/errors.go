package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Failure is an error with a hint what to do.
type Failure struct {
	Message string
	Hint    string // each line is one
	Cause   error
}

func (f *Failure) Error() string { return f.Message }

func (f *Failure) Unwrap() error { return f.Cause }

// SetHint replaces the hint of an error that is a Failure. It returns the error.
func SetHint(err error, hint string) error {
	if failed, ok := errors.AsType[*Failure](err); ok {
		failed.Hint = hint
	}
	return err
}

// AddHint is SetHint, but keeps the lines that the hint has.
func AddHint(err error, hint string) error { return SetHint(err, Hinted(err, hint).Hint) }

// Hinted wraps any error in a new Failure, with one more line in its hint.
func Hinted(err error, hint string) *Failure {
	if failed, ok := errors.AsType[*Failure](err); ok && failed.Hint != "" {
		hint = failed.Hint + "\n" + hint
	}
	return &Failure{Message: err.Error(), Hint: hint, Cause: err}
}

// Exists says whether something exists, by the error of the call that asked for it.
func Exists(err error) (bool, error) {
	switch status.Code(err) {
	case codes.OK:
		return true, nil
	case codes.NotFound:
		return false, nil
	}
	return false, err
}

// UsageError is a mistake in the command line itself.
type UsageError struct {
	message string
}

func (e *UsageError) Error() string { return e.message }

func Usagef(format string, args ...any) error {
	return &UsageError{message: fmt.Sprintf(format, args...)}
}

// ExactArgs accepts one argument for each name.
func ExactArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := MinArgs(names...)(cmd, args); err != nil {
			return err
		}
		if len(args) > len(names) {
			return Usagef("unexpected argument %q", args[len(names)])
		}
		return nil
	}
}

// MinArgs accepts one argument for each name, and more of the last one. None may be empty.
func MinArgs(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return Usagef("%s is required", names[len(args)])
		}
		if empty := slices.Index(args, ""); empty >= 0 && len(names) > 0 {
			return Usagef("%s must not be empty", names[min(empty, len(names)-1)])
		}
		return nil
	}
}

// LastOptional accepts one argument for each name. The last one may be missing or empty.
func LastOptional(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		most := len(names)
		if len(args) == most && args[most-1] == "" {
			args = args[:most-1]
		}
		return ExactArgs(names[:max(most-1, min(len(args), most))]...)(cmd, args)
	}
}

// AtMostOneArg accepts one argument or none.
func AtMostOneArg(_ *cobra.Command, args []string) error {
	if len(args) > 1 {
		return Usagef("unexpected argument %q", args[1])
	}
	return nil
}

// CommandGroup makes a command a group of other commands. Alone it shows its help. It refuses unknown
// names.
func CommandGroup(cmd *cobra.Command, members ...*cobra.Command) *cobra.Command {
	cmd.AddCommand(members...)
	cmd.DisableFlagsInUseLine = true
	cmd.SuggestionsMinimumDistance = 2
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		nested := nestedCommands(cmd, args[0])
		if near := cmd.SuggestionsFor(args[0]); len(near) > 0 {
			distance := func(name string) int {
				if found, _, err := cmd.Find([]string{name}); err == nil && slices.Contains(found.SuggestFor, args[0]) {
					return 0 // another word for it
				}
				return editDistance(args[0], name)
			}
			nearest := slices.MinFunc(near, func(a, b string) int { return cmp.Compare(distance(a), distance(b)) })
			if len(nested) == 0 || distance(nearest) == 0 { // link is resource link, and not a typo of lint
				return Usagef("%s has no command %q: did you mean %q?", cmd.CommandPath(), args[0], nearest)
			}
		}
		if len(nested) == 1 {
			return Usagef("%s has no command %q: did you mean %q?", cmd.CommandPath(), args[0], nested[0])
		}
		return Usagef("%s has no command %q", cmd.CommandPath(), args[0])
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	return cmd
}

// nestedCommands returns the commands of a name that are one level further down, such as "resource link".
func nestedCommands(cmd *cobra.Command, name string) (found []string) {
	for _, group := range cmd.Commands() {
		for _, member := range group.Commands() {
			if member.Name() == name && !group.Hidden && !member.Hidden {
				found = append(found, group.Name()+" "+name)
			}
		}
	}
	return found
}

// editDistance is how many letters must be added, removed or changed to turn one text into the
// other.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			changed := diagonal
			if a[i] != b[j] {
				changed++
			}
			diagonal = row[j+1]
			row[j+1] = min(changed, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
