package access

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// filterBatch is how many resources one call asks about.
	filterBatch = 1000
	// invalidResource is the reason of an error about a text that names no resource.
	invalidResource = "INVALID_RESOURCE_URI"
)

// NewFilterCommand returns the command that keeps the resources on which a principal has a permission.
func NewFilterCommand(c *api.Connection) *cobra.Command {
	var (
		asked question
		fresh api.Freshness
	)
	cmd := &cobra.Command{
		Use:   "filter PRINCIPAL PERMISSION",
		Short: "Filter a list of resources to those a principal can access",
		Long: `Reads resources from standard input, one per line, and prints those on which the principal has the
permission, in the same order. Empty lines and lines that start with # are ignored.

A line that is not a valid resource, or does not fit enforced resource types, is reported with its line
number. The other lines are still checked, and the exit code is 2.` + checkflags.Text + checkflags.ParentText,
		Example: `  remit filter usr_123 document.read < paths.txt
  find documents -type f | sed 's,^,/,' | remit filter usr_123 document.read`,
		Args: asked.args(cli.ExactArgs, "PERMISSION"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			permission := asked.take(args)[0]
			principal, everyone, acting := asked.who()
			if cli.IsTerminal(cmd.InOrStdin()) {
				cmd.PrintErrln("Enter resources, one per line. Press Ctrl-D to finish.")
			}
			all, lines := &accessv1.FilterResponse{}, newResourceLines(cmd)
			// A parent without a child counts as a link for each resource.
			batch := max(1, min(filterBatch, (fsm.MaxRequestLinks-len(asked.Parents))/max(1, len(asked.Parents.WithoutChild()))))
			var denied []string // in the first batch that has any
			for more := true; more; {
				named, err := cli.Await(cmd, "", func() ([]resourceLine, error) { return lines.next(batch) })
				if more = err == nil; !more && !errors.Is(err, io.EOF) {
					return fmt.Errorf("read standard input: %w", err)
				}
				if len(named) == 0 {
					continue
				}
				request := &accessv1.FilterRequest{
					ProjectName: c.Project, PrincipalId: principal, Everyone: everyone, Acting: acting, Groups: asked.Groups, Values: asked.Values,
					Permission: permission, Consistency: fresh.Consistency, Token: fresh.Token, Parents: asked.Parents,
				}
				allowed, err := keepAllowed(cmd, client, request, named, lines.refuse)
				if err != nil {
					return err
				}
				all.ResourceUris, all.Token = append(all.ResourceUris, allowed.GetResourceUris()...), allowed.GetToken()
				if c.Output == cli.AsJSON {
					continue
				}
				if denied == nil && len(allowed.GetResourceUris()) < len(named) {
					denied = slices.DeleteFunc(request.ResourceUris, func(uri string) bool { return slices.Contains(allowed.GetResourceUris(), uri) })
				}
				for _, uri := range allowed.GetResourceUris() { // it has no control characters, or the node would refuse it
					if _, err := fmt.Fprintln(cmd.OutOrStdout(), uri); err != nil {
						return err
					}
				}
			}
			lines.warnOfBlanks()
			asked.noteDeniedRows(c, cmd, denied)
			switch {
			case lines.named == 0:
				cmd.PrintErrln("No resources were read from standard input.")
			case len(all.ResourceUris) == 0 && lines.wrong < lines.named:
				hintAtPermissions(c, cmd, permission)
			}
			if err := c.Print(cmd, all, func() error { return nil }); err != nil || lines.wrong == 0 {
				return err
			}
			return &cli.Failure{
				Message: fmt.Sprintf("%d of %d lines are not valid resources; the others were checked", lines.wrong, lines.named),
			}
		}),
	}
	c.AddFlags(cmd)
	asked.addFlags(c, cmd, "filter for an anonymous user instead of PRINCIPAL")
	fresh.AddFlags(cmd)
	c.AddAllowStaleFlag(cmd)
	return cmd
}

// keepAllowed asks which resources the principal may use. It refuses the lines that name none.
func keepAllowed(
	cmd *cobra.Command, client accessv1.AccessServiceClient, request *accessv1.FilterRequest, lines []resourceLine, refuse func(number int, why string),
) (*accessv1.FilterResponse, error) {
	for _, line := range lines {
		request.ResourceUris = append(request.ResourceUris, line.uri)
	}
	allowed, err := client.Filter(cmd.Context(), request)
	if !isAboutLine(reason.Of(err), reason.Metadata(err), request) {
		return allowed, err
	}
	// That was about the first wrong line alone. The same questions, each on its own, have an answer for each line.
	allowed = &accessv1.FilterResponse{}
	for part := range slices.Chunk(lines, max(1, filterBatch/(1+len(request.Groups)+len(request.Parents)))) { // each question has all of them
		each := &accessv1.BatchCheckRequest{
			ProjectName: request.ProjectName, Consistency: request.Consistency, Token: request.Token,
		}
		for _, line := range part {
			each.Checks = append(each.Checks, &accessv1.Question{
				PrincipalId: request.PrincipalId, Everyone: request.Everyone, Acting: request.Acting, Groups: request.Groups, Values: request.Values,
				Permission: request.Permission, ResourceUri: line.uri, Parents: request.Parents,
			})
		}
		answer, err := client.BatchCheck(cmd.Context(), each)
		if err != nil {
			return nil, err
		}
		allowed.Token = answer.GetToken()
		for i, result := range answer.GetResults() {
			switch problem := result.GetError(); {
			case problem != nil && !isAboutLine(problem.GetReason(), problem.GetMetadata(), request):
				return nil, errors.New(problem.GetMessage())
			case problem != nil:
				refuse(part[i].number, problem.GetMessage())
			case result.GetAllowed():
				allowed.ResourceUris = append(allowed.ResourceUris, part[i].uri)
			}
		}
	}
	return allowed, nil
}

// isAboutLine reports whether an error is about one of the resources of a request, so that the others can still be checked.
func isAboutLine(why string, about map[string]string, request *accessv1.FilterRequest) bool {
	isParent := func(l *permissionsv1.Link) bool {
		return l.GetResourceUri() == about["resource"] || l.GetParentUri() == about["resource"]
	}
	return why == invalidResource || why == "TYPE_MISMATCH" && about["resource"] != "" && !slices.ContainsFunc(request.GetParents(), isParent)
}

// hintAtPermissions says which of these permissions do not exist: nothing is allowed with them.
func hintAtPermissions(c *api.Connection, cmd *cobra.Command, names ...string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	for _, name := range names {
		_, err := permissionsv1.NewPermissionsServiceClient(c.Node()).GetPermission(ctx, &permissionsv1.GetPermissionRequest{ProjectName: c.Project, Name: name})
		if status.Code(err) == codes.NotFound {
			cmd.PrintErrf("hint: project %s has no permission %s: %s shows the existing ones\n",
				c.Project, cli.Name(name), c.Command("permission list", nil))
		}
	}
}
