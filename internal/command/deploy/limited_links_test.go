package deploy_test

import (
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

const limited = `
owns: [permissions, roles, /a, /b]
permissions: {read: Read, edit: Edit, pass: Pass}
roles: {viewer: [read], guest: [read]}
grants: {/a: {anna: viewer}}
links: {/b: [{parent: /a, holders_of: pass}, {parent: /c, up_to: guest, until: 2099-01-31}]}
`

func TestLimitedLinksAreRolledBack(t *testing.T) {
	start(t)
	before := exported(t)
	deploys(t, limited, "", cli.ExitOK, "+ link /b to /a for holders of pass", "+ link /b to /c up to role guest until 2099-02-01")
	deploys(t, limited, "--check", cli.ExitOK, "matches the files")
	says(t, "check anna read --on /b", cli.ExitDenied)
	first := exported(t)

	deploys(t, replaced(limited, "holders_of: pass", "up_to: guest"), "", cli.ExitOK, "- link /b to /a for holders of pass")
	says(t, "check anna read --on /b", cli.ExitOK)
	deploys(t, limited, "--yes", cli.ExitOK, "- link /b to /a up to role guest")
	clitest.Prints(t, first, "export", "--format", "yaml")

	deploys(t, base, "--yes", cli.ExitOK, "- permission pass", "- role guest")
	clitest.Prints(t, before, "export", "--format", "yaml")
}

func TestHandMadeLimitedLinks(t *testing.T) {
	start(t)
	deploys(t, limited, "", cli.ExitOK)
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "own.yaml", "{owns: /x, links: {/x: [{parent: /a, holders_of: pass}, {parent: /c, up_to: guest}]}}"))
	says(t, "apply -f "+clitest.Saved(t, "other.yaml", "{owns: /b, links: {/b: {parent: /a, holders_of: pass, until: 2098-01-01}}}"),
		cli.ExitError, "which the deployment default declares")

	deploys(t, base, "--yes", cli.ExitError, "no rollback restores", "/x")
	deploys(t, base, "--yes --accept-data-loss", cli.ExitOK, "permission pass, because the link /x to /a for holders of pass needs it", "- role guest")
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "none.yaml", "{owns: /x, links: {/x: []}}"))
	deploys(t, base, "", cli.ExitOK, "- permission pass")
}

func TestHandMadePlainLinkVoidsALimit(t *testing.T) {
	start(t)
	clitest.Stage(t, "resource link /b --to /a")
	deploys(t, limited, "--yes", cli.ExitError, "the link /b to /a for holders of pass would limit nothing",
		"resource unlink /b --from /a --without-limits")
	clitest.Stage(t, "resource unlink /b --from /a --without-limits --yes")
	deploys(t, limited, "--yes", cli.ExitOK)
	says(t, "check anna read --on /b", cli.ExitDenied)
	says(t, "permission delete pass --yes", cli.ExitError, "it is the pass of links", "export --links")
	says(t, "export --links", cli.ExitOK, "/a,pass")
}

func TestPlainLinkLiftsNoLimitOfOthers(t *testing.T) {
	start(t)
	plain := replaced(limited, "{parent: /a, holders_of: pass}", "/a")
	deploys(t, plain, "", cli.ExitOK)
	restricted := clitest.Saved(t, "restricted.yaml", "{owns: /b, links: {/b: {parent: /a, holders_of: pass}}}")
	says(t, "apply -f "+restricted, cli.ExitError, "would limit nothing")

	clitest.Stage(t, "resource link /b --to /a --from /a --holders-of pass --yes")
	deploys(t, plain, "--yes", cli.ExitError, "link /b to /a for holders of pass, whose limits the file's link without limits would lift")
	says(t, "check anna read --on /b", cli.ExitDenied)

	deploys(t, limited, "--yes", cli.ExitOK)
	says(t, "apply -f "+clitest.Saved(t, "plain.yaml", "{owns: /b, links: {/b: /a}}"), cli.ExitError, "would lift",
		"remit resource unlink /b --from /a")
	says(t, "check anna read --on /b", cli.ExitDenied)
}

func TestDroppedLinkGoesAfterARename(t *testing.T) {
	start(t)
	deploys(t, limited, "", cli.ExitOK)
	clitest.Stage(t, "deployment release default --role guest --permission pass", "role update guest --rename visitor", "permission update pass --rename key")
	deploys(t, base, "--yes", cli.ExitOK, "- link /b to /a for holders of key", "- link /b to /c up to role visitor")
}

func TestNoTeamBypassesARestriction(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	const wiki = `
owns: /page
permissions: {pass: Pass}
types: {space: "/space/{id}", page: {path: "/page/{id}", links: [space]}}
links: {/page/1: {parent: /space/1, holders_of: pass}}
`
	const comments = `types: {comment: {path: "/comment/{id}", parents: ["/page/{page}"]}}`
	bypassing := replaced(comments, `"]`, `", "/space/{space}"]`)
	teamDeploys(t, "wiki", replaced(wiki, "links: [space]", `parents: ["/space/{space}"]`), "", cli.ExitError,
		"policy.yaml:5:49: the link /page/1 to /space/1 for holders of pass is bypassed, because the type page sends the parent /space/{space}",
		"remove that parent from the type")
	teamDeploys(t, "wiki", wiki, "", cli.ExitOK)
	teamDeploys(t, "comments", bypassing, "", cli.ExitError, "of the deployment wiki is bypassed, because the type comment sends")
	teamDeploys(t, "comments", comments, "", cli.ExitOK)
	teamDeploys(t, "comments", "{owns: /comment, links: {/comment/1: {parent: /space/1, holders_of: pass}}, "+comments+"}", "", cli.ExitError,
		"the type comment sends the parent /page/{page}")

	teamDeploys(t, "wiki", replaced(wiki, ", holders_of: pass", ""), "", cli.ExitOK)
	teamDeploys(t, "comments", bypassing, "", cli.ExitOK)
	teamDeploys(t, "wiki", wiki, "", cli.ExitError, "the type comment sends the parent /space/{space}")
}
