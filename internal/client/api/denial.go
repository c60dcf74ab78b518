package api

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

var (
	namedResource = regexp.MustCompile(`^(/organisation/[^/]+)/(role|permission)/([^/]+)$`)
	identifier    = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
)

// adviseDenied says what to do about a denial.
func (c *Connection) adviseDenied(err error, request any) string {
	about := reason.Metadata(err)
	switch reason.Of(err) {
	case "PERMISSION_MISSING":
		return c.adviseMissing("--permission", about["permission"], about["resource"], request)
	case "ROLE_MISSING":
		return c.adviseMissing("--role", about["role"], about["resource"], request)
	case "API_KEY_OF_OTHER_PROJECT":
		if c.projectFlag != nil {
			return fmt.Sprintf("this key works only in project %s: omit --project (REMIT_PROJECT), or use another key", about["project_name"])
		}
		return "this requires an organisation key, which an owner can create with remit admin key create NAME; remit whoami shows your key's type"
	case "OPERATOR_REQUIRED":
		return "this requires a cluster key, which another cluster key can create with remit admin key create NAME --cluster; remit whoami shows your key's type"
	}
	return ""
}

// shortened is how long a value of an error is at least if the node has cut it.
const shortened = 500

// adviseMissing says how the key can get what it lacks: flag and right grant it.
func (c *Connection) adviseMissing(flag, right, resource string, request any) string {
	who := "remit whoami shows your key's admin permissions"
	if c.person != nil {
		who = "remit whoami shows your admin permissions"
	}
	_, invalid := index.ParsePattern(resource)
	if invalid != nil || strings.HasSuffix(resource, "…") && len(resource) > shortened {
		return who // nobody can grant on it
	}
	resource, explanation := c.asGranted(resource, request)
	key := []string{cmp.Or(c.principal, "key:ID")}
	return fmt.Sprintf("%s; an owner can grant it: %s%s", who,
		cli.Command("admin grant", key, flag, right, "--on", BelowOrganisation(resource)), explanation)
}

// asGranted is the resource of a denial as an owner has to name it in a grant: a role by its
// id, a permission by its name. If the request named it otherwise, there is a hint.
func (c *Connection) asGranted(resource string, request any) (granted, hint string) {
	match := namedResource.FindStringSubmatch(resource)
	if match == nil {
		return resource, ""
	}
	kind, sent := match[2], match[3]
	name, err := url.PathUnescape(sent)
	isID := identifier.MatchString(sent)
	renamed, _ := request.(*permissionsv1.UpdateRoleRequest)
	together, _ := request.(*changesv1.ApplyRequest)
	for _, change := range together.GetChanges() {
		renamed = cmp.Or(renamed, change.GetUpdateRole())
	}
	switch {
	case kind == "role" && slices.ContainsFunc(together.GetChanges(), func(c *changesv1.Change) bool {
		return c.GetCreateRole() != nil && c.GetCreateRole().GetName() == name
	}):
		return match[1] + "/role", "" // it has no id yet
	case err != nil || isID == (kind == "role"):
		return resource, ""
	case renamed != nil && renamed.GetName() == name:
		return resource, "" // a new name, which has no id yet
	}
	by := "id"
	if isID {
		by = "name"
	}
	return fmt.Sprintf("%s/%s/%s", match[1], kind, strings.ToUpper(by)),
		fmt.Sprintf("\nthis requires the %s of the %s: %s shows it",
			by, kind, c.Command(kind+" get", []string{name}, "-o", "json"))
}

// ExplainLook explains why a command reads something first, if the key may not read it.
func ExplainLook(err error, why string) error {
	if IsDenied(err) {
		return cli.AddHint(err, why)
	}
	return err
}

// IsDenied reports whether a call failed because the key may not make it.
func IsDenied(err error) bool { return status.Code(err) == codes.PermissionDenied }
