package api

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
)

var windowsPath = regexp.MustCompile(`^[A-Za-z]:[/\\]`)

// adviseInCommands puts what an answer says to programs that call the API, of headers and fields, into words about
// commands and flags.
func (c *Connection) adviseInCommands(explained *cli.Failure, request any) {
	about := reason.Metadata(explained.Cause)
	explained.Message = strings.TrimPrefix(explained.Message, "change "+about["change"]+": ") // which one it is says nothing to people
	if together, ok := request.(*changesv1.ApplyRequest); ok && len(together.GetChanges()) == 1 && together.GetChanges()[0].GetInvalidateKey() != nil {
		request = together.GetChanges()[0].GetInvalidateKey()
	}
	switch reason.Of(explained.Cause) {
	case "OUTCOME_UNKNOWN":
		if id := about["request_id"]; id != "" { // every run of a command has another id
			explained.Message, _, _ = strings.Cut(explained.Message, "; repeat it with "+requestID+" "+id)
			explained.Hint = "remit history --since 5m shows whether the change was applied; if it was not, run the command again"
		}
	case "SECRET_SHOWN_ONCE":
		explained.Message = strings.TrimSuffix(explained.Message, " with a new "+requestID)
	case "INCOMPLETE_REQUEST":
		if c.projectFlag != nil && c.projectFlag.Changed && c.Project == "" {
			explained.Message, explained.Hint = "--project must not be empty", "remit project list shows the existing ones"
		}
	case mappingStale:
		explained.Hint = "an owner can add --allow-stale to check, filter, who, where and sync why; remit sync max-lag changes the bound"
	case "INVALID_CURSOR":
		explained.Message = fmt.Sprintf("--cursor %s is not valid for this command", cli.ShellWord(about["cursor"]))
		explained.Hint = "a cursor works only with the command and flags that printed it; omit it to start over"
	case "INVALID_REVISION_TOKEN", "REVISION_TOKEN_EXPIRED":
		explained.Hint = "--at-least takes a revision token from this cluster, which -o json prints; " +
			"--consistent needs no token"
	case "CLOSED_RESOURCES":
		explained.Hint = "add --exceptions to get this list with -o json, and handle its closed_resources field"
	case "STOPPED_RESOURCES":
		explained.Message = fmt.Sprintf("the list has an exception on %s, where a holder or one of its members is stopped", cli.Name(about["resource"]))
		explained.Hint = "add --stop-exceptions to get this list with -o json, and handle the exceptions field of each holder"
	case "PERMISSION_IN_USE":
		if by := about["required_by"]; by != "" {
			explained.Hint = c.Command("permission get", []string{by}) + " shows its requirements; remit permission update --remove-requirement removes one"
		} else if about["used_as"] == "pass" {
			explained.Hint = c.Command("export", nil, "--links") + " lists them, with their holders_of; remit resource unlink removes one"
		} else {
			explained.Hint = c.Command("stop", nil, "--list", "--on", "/", "--permission", about["permission_name"]) + " lists them; remit start lifts one"
		}
	case "REQUIREMENT_CYCLE":
		explained.Hint = "remit permission list shows the requirements; --remove-requirement removes one"
	case "INVALID_ID":
		explained.Hint = "remit organisation list shows the IDs"
		_, isKey := request.(*organisationv1.InvalidateAPIKeyRequest)
		if limits, ok := request.(interface{ GetKeyId() string }); isKey || ok && limits.GetKeyId() != "" {
			explained.Hint = c.Command("key list", nil) + " shows the IDs"
		}
	case "ROLE_NOT_FOUND":
		if strings.Contains(about["role"], ",") {
			explained.Hint += "; for several roles, repeat the flag"
		}
	case "INVALID_RESOURCE_URI":
		if windowsPath.MatchString(about["resource"]) {
			explained.Hint = "Git Bash converts arguments that start with / to Windows paths: export MSYS_NO_PATHCONV=1 to prevent that"
		}
	case "MOVE_OF_SCOPE":
		explained.Hint = fmt.Sprintf("%s and %s show what is scoped there",
			c.Command("role list", nil, "--scope", about["resource"]), c.Command("group list", nil, "--scope", about["resource"]))
	case "RESOURCE_LINKED":
		explained.Hint = "remit resource link RESOURCE --to NEW --from OLD moves a linked resource; remit resource show lists the links of one"
	case "LINK_NOT_FOUND":
		explained.Hint = "remit resource show lists the parents of a resource; omit --from to add a parent"
	case "LINK_LIMITED":
		explained.Hint = "remit resource link keeps the limits if the key can read them, with principal.assignment.get on the resource"
	case "LINK_CYCLE":
		explained.Hint = "a resource also inherits from those above its path; remit resource unlink removes a link of the cycle"
	case mappedRecord:
		explained.Hint = c.Command("sync why", []string{"PRINCIPAL"}) + " shows the table and key of each row"
		if about["mapping"] != "" { // a second mapping has its own schema or database
			explained.Hint += ", given that mapping's --database and --mapping-schema"
		}
	case "TYPE_MISMATCH":
		explained.Hint = "the project enforces its resource types: " + c.listTypes() + " shows them"
	case "HELD_FOR_LESS":
		explained.Hint = "--until " + about["until"] + " grants it until your own access expires"
	case "EVENT_NOT_FOUND":
		explained.Hint = c.Command("history", nil, "--revisions") + " shows the revision numbers"
	case "LAST_OWNER":
		explained.Hint = "remit admin key create NAME --admin-role owner creates another"
	case "LAST_OPERATOR":
		explained.Hint = "remit admin key create NAME --cluster creates another"
	}
}
