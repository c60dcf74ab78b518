package remaining

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
)

// maxNamed is how many roles and permissions of one grant a message names.
const maxNamed = 10

// describe says what a grant gives, on which resource, through which groups and links, and until when.
func (s *survey) describe(by fsm.Source) string {
	if s.view.Project.IsBuiltIn() {
		return "the admin " + adminGrant(s.view.Organisation, by.Grant)
	}
	text := gives(by.Grant) + " on " + name(s.call.ShowPattern(by.URI))
	if len(by.Groups) > 0 && by.Principal != fsm.Everyone {
		text += " through " + strings.Join(convert.All(by.Groups, name), ", ")
	}
	text += s.chain(by.Links)
	if until := s.view.Project.SourceEnd(s.Principal, by); until != 0 {
		text += " until " + time.UnixMilli(until).UTC().Format(time.RFC3339)
	}
	return text
}

func gives(g fsm.Grant) string {
	var all []string
	for _, role := range g.Roles {
		text := "role " + name(role.Name)
		if conditions := convert.ConditionTexts(role); len(conditions) > 0 {
			text += " if " + name(strings.Join(conditions, " and "))
		}
		all = append(all, text)
	}
	all = append(all, convert.All(g.Permissions, convert.PermissionName)...)
	if len(all) > maxNamed {
		all = append(all[:maxNamed], "…")
	}
	return strings.Join(all, ", ")
}

// adminGrant continues "the admin".
func adminGrant(organisation fsm.ID, g fsm.Grant) string {
	text := gives(g)
	if len(g.Roles) == 0 {
		text = "permission " + text
	}
	if path := strings.TrimPrefix(g.URI, fsm.ManagementURI(organisation)); path != "" && path != "/" {
		text += " on " + name(path)
	}
	return text
}

// limitsOf returns a step of a chain for each limit of a link.
func limitsOf(link *permissionsv1.Link) (steps []string) {
	if link.HoldersOf != nil {
		steps = append(steps, "(for holders of "+*link.HoldersOf+")")
	}
	if link.UpTo != nil {
		steps = append(steps, "(up to role "+name(*link.UpTo)+")")
	}
	return steps
}

// chain names links as " via /a -> /b -> /c", without those that the caller may not see.
func (s *survey) chain(links []fsm.Link) string {
	if len(links) == 0 {
		return ""
	}
	shown, isCut := s.view.ChainMessages(links)
	var names []string
	for _, link := range shown {
		if link.GetParentUri() == "" {
			names = append(names, "(hidden)")
		} else {
			names = append(names, name(link.GetResourceUri()))
			names = append(names, limitsOf(link)...)
			names = append(names, name(link.GetParentUri()))
		}
	}
	if isCut {
		names = append(names, "…")
	}
	return " via " + strings.Join(slices.Compact(names), " -> ")
}

// name quotes a name that would otherwise run into the sentence around it, or hide a character.
func name(text string) string {
	quoted := strconv.Quote(text)
	if strings.Contains(text, " ") || quoted != `"`+text+`"` {
		return quoted
	}
	return text
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func atLeast(isPartial bool) string {
	if isPartial {
		return "at least "
	}
	return ""
}
