package policy_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// Max has every action in /ws/1, and Eve in /ws/2. Folder 7 of the first is shared into the second. Folder 8 is closed, and Max has it too.
const recipeTenants = `
owns: [/ws]
permissions: {issue.read: r, issue.edit: e, issue.share: s, issue.delete: d, issue.export: x, insights.view: v}
roles:
  power: [issue.read, issue.edit, issue.share, issue.delete, issue.export, insights.view]
grants:
  /ws/1: {max: power, anna: power}
  /ws/1/folder/8: {max: power, anna: power}
  /ws/2: {eve: power, anna: power}
closed: [/ws/1/folder/8]
`

// recipeSteps has what must hold for each recipe. "+" is an allowed check, and "-" a denied one. "tenant" runs a command with the key of
// /ws/1, which "never" expects to be rejected. BOTH stands for an issue in the shared folder, and one in the closed folder.
var recipeSteps = map[string]string{
	"Suspended member": `- anna issue.read BOTH; + anna issue.read /ws/2/issue/1; + max issue.read BOTH
		tenant grant anna --role power --on /ws/1/folder/7; - anna issue.read BOTH`,
	"Read-only tenant": `never start --everyone --on /ws/1; - anna issue.edit BOTH; + anna issue.read BOTH; + anna issue.edit /ws/2/issue/1`,
	"Limited API tokens": `+ anna issue.read /ws/2/issue/1 --as token:42; - anna issue.edit BOTH --as token:42; - max issue.read /ws/2/issue/1 --as token:42
		never grant token:42 --role power --on /ws/2; tenant grant token:42 --role power --on /ws/1; - gina issue.read BOTH --as token:42`,
	"MFA": `never permission update issue.delete --remove-requirement mfa=true --yes; tenant grant max --permission issue.delete --on /ws/1
		+ max issue.delete BOTH --value mfa=true; - anna issue.delete BOTH --value mfa=false; - max issue.delete BOTH; - gina issue.delete BOTH --value mfa=true`,
	"Office network": `tenant grant max --permission issue.export --on /ws/1
		+ max issue.export BOTH --value ip=fd00::1; - anna issue.export BOTH --value ip=203.0.113.9; - max issue.export BOTH`,
	"Office network per tenant": `never grant max --role office-2 --on /ws/1; grant max --role office-2 --on /ws/1
		never grant max --permission network.office --on /ws/1
		+ max issue.export BOTH --value ws=1 --value ip=10.1.2.3; - max issue.export BOTH --value ws=1 --value ip=203.0.113.9
		- eve issue.export BOTH --value ws=2 --value ip=203.0.113.9; + eve issue.export /ws/2/issue/1 --value ws=2`,
	"Confidential item": `grant eve --permission issue.read_confidential --on /ws/2; grant anna --permission issue.read_confidential --on /ws/1
		never grant max --permission issue.read_confidential --on /ws/1; never role create spy --scope /ws/1 --permission issue.read_confidential
		+ max issue.edit BOTH --value confidential=false; + max issue.read BOTH --value reporter=max; - max issue.edit BOTH --value confidential=true
		- max issue.read BOTH; - eve issue.read BOTH --value confidential=true; + anna issue.read BOTH; - gina issue.read BOTH --value reporter=gina`,
	"Paid plan": `never grant max --permission plan.insights --on /ws/1; never role create pro --scope /ws/1 --permission plan.insights
		never resource link /ws/1 --to /ws/2; - anna insights.view BOTH; + anna insights.view /ws/2/issue/1
		grant --everyone --permission plan.insights --on /ws/1; + max insights.view BOTH`,
	"Guests": `grant eve --role member --on /ws/2; tenant grant gina --role power --role member --on /ws/1/folder/7; tenant grant max --role member --on /ws/1
		- gina issue.share BOTH; - eve issue.share BOTH; + max issue.share BOTH; + gina issue.read /ws/1/folder/7`,
	"Blocked from one project": `never grant max --permission project.enter --on /ws/1
		- max issue.edit BOTH --parent /ws/1/gate/3; - max issue.read BOTH; + max issue.edit BOTH --parent /ws/1/gate/0; + anna issue.read BOTH --parent /ws/1/gate/3`,
}

func TestRecipesAreSafeAsPrinted(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/guides/recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range strings.Split(string(page), "\n## ")[1:] {
		title, _, _ := strings.Cut(section, "\n")
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			if recipeSteps[title] == "" {
				t.Fatal("this recipe has no test")
			}
			clitest.StartEmptyNode(t)
			clitest.Stage(t, "apply --yes -f "+clitest.Saved(t, "tenants.yaml", recipeTenants), "resource link /ws/1/folder/7 --to /ws/2/root")
			if m := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(section); m != nil {
				runWithoutWarning(t, "apply --yes -f "+clitest.Saved(t, "recipe.yaml", m[1]))
			}
			for _, m := range regexp.MustCompile(`(?m)^(?:\$ )?remit ((?:grant|stop) [^>\n]*)`).FindAllStringSubmatch(section, -1) {
				runWithoutWarning(t, strings.ReplaceAll(m[1], "'", ""))
			}
			key := clitest.TenantKey(t, "/ws/1")
			for step := range strings.FieldsFuncSeq(recipeSteps[title], func(r rune) bool { return r == ';' || r == '\n' }) {
				runRecipeStep(t, key, strings.Fields(step))
			}
		})
	}
}

func runWithoutWarning(t *testing.T, command string) {
	t.Helper()
	if got := clitest.Succeeds(t, strings.Fields(command)...); strings.Contains(got.Stderr, "warning") {
		t.Errorf("remit %s: %s", command, got.Stderr)
	}
}

func runRecipeStep(t *testing.T, key string, words []string) {
	t.Helper()
	switch words[0] {
	case "+", "-":
		for uri := range strings.FieldsSeq(strings.Replace(words[3], "BOTH", "/ws/1/folder/7/issue/1 /ws/1/folder/8/issue/1", 1)) {
			clitest.Says(t, strings.Index("+-", words[0]), append([]string{"check", words[1], words[2], "--on", uri}, words[4:]...))
		}
	case "tenant":
		clitest.Succeeds(t, append(words[1:], key)...)
	case "never":
		if got := clitest.Remit(t, append(words[1:], key)...); got.Code != cli.ExitError || !regexp.MustCompile(`reserved|missing required permission`).MatchString(got.Stderr) {
			t.Errorf("a tenant's key runs %q: %+v", words[1:], got)
		}
	default:
		clitest.Succeeds(t, words...)
	}
}
