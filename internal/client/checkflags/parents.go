package checkflags

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/client/api"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// ParentText explains --parent for a command that is about given resources.
const ParentText = `

--parent supplies a link that remit does not store, such as the folder of a document. PARENT is a
parent of each requested resource. CHILD=PARENT links any two resources, for further hops. The value
is split at "=/", so neither path can contain that.`

// Parents are the links that a request supplies.
type Parents []*permissionsv1.Link

// AddFlag adds --parent. Admin permissions follow paths only.
func (p *Parents) AddFlag(c *api.Connection, cmd *cobra.Command) {
	if !c.Admin {
		cmd.Flags().Var(p, "parent", "`link` for this request only, as PARENT or CHILD=PARENT; can be repeated")
	}
}

func (p *Parents) String() string { return "" }

// Type is that of the flags of pflag that can be repeated.
func (p *Parents) Type() string { return "stringArray" }

// Set validates both paths, since filter would blame its input for a node's error about one.
func (p *Parents) Set(text string) error {
	link, paths := &permissionsv1.Link{ParentUri: text}, []string{text}
	switch child, parent, isPair := strings.Cut(text, "=/"); {
	case child == "":
		return errors.New("expected PARENT or CHILD=PARENT, such as /folder/3 or /doc/7=/folder/3")
	case strings.Contains(parent, "=/"):
		return errors.New(`ambiguous, because it contains "=/" more than once: repeat the flag for each link, or use the API for such paths`)
	case isPair:
		link.ResourceUri, link.ParentUri = child, "/"+parent
		paths = []string{link.ResourceUri, link.ParentUri}
	}
	for _, path := range paths {
		if _, err := index.ParseURI(path); err != nil {
			return err
		}
	}
	*p = append(*p, link)
	return nil
}

// WithoutChild returns the parents that apply to each requested resource.
func (p *Parents) WithoutChild() (uris []string) {
	for _, link := range *p {
		if link.ResourceUri == "" {
			uris = append(uris, link.ParentUri)
		}
	}
	return uris
}
