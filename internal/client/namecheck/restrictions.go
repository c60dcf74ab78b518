package namecheck

import (
	"regexp"

	"github.com/remit-io/remit/internal/cli"
)

var listOfPaths = regexp.MustCompile(`[,;] */`)

// RejectListOfPaths fails for the resource of a restriction that looks like several. As one path, it would restrict nothing.
func RejectListOfPaths(resource string) error {
	if !listOfPaths.MatchString(resource) {
		return nil
	}
	return cli.Usagef("%s looks like several resources: run the command once for each", cli.Name(resource))
}
