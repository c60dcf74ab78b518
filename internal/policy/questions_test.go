package policy

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

// offline runs remit test, and returns its output without the place of each failure.
func offline(text string) (stdout, stderr string, err error) {
	var out, errs bytes.Buffer
	cmd := &cobra.Command{}
	cmd.SetIn(strings.NewReader(text))
	cmd.SetOut(&out)
	cmd.SetErr(&errs)
	err = Test(cmd, "-")
	if _, failure, ok := strings.Cut(out.String(), ": "); ok {
		return failure, errs.String(), err
	}
	return out.String(), errs.String(), err
}

func TestRowsAndOmissions(t *testing.T) {
	if stdout, stderr, err := offline(typedSample); stdout != "5 assertions passed\n" || stderr != "" || err != nil {
		t.Error(stdout, stderr, err)
	}
	const row = "{type: issue, row: {workspace_id: 1, id: 7, confidential: false, "
	for test, ending := range map[string]string{
		"user:1 may read on /ws/1/issue/7":                                                "; the check omits the parent /ws/{workspace_id}/team/{team_id:int} and the values confidential, reporter",
		"{who: user:1, may: read, on: " + row + "team_id: 4, reporter_id: null}}}":        "; the check omits the value reporter",
		"{who: user:9, may: read, on: " + row + "team_id: 4, reporter_id: 5}}}":           "; the check omits the value mfa",
		"{who: user:1, may not: read, on: " + row + "team_id: 3, reporter_id: null}}}":    "(linked: /ws/1/issue/7 -> /ws/1/team/3)",
		"{stops: {principal: user:1, on: /ws/1}, then: user:1 may read on /ws/1/issue/7}": "is denied by the stop of user:1 on /ws/1",
	} {
		if stdout, stderr, err := offline(typedPolicy + "tests:\n- " + test); !strings.HasSuffix(stdout, ending+"\n") || !errors.Is(err, cli.ErrDiffers) {
			t.Errorf("%s:\n%s%s%v", test, stdout, stderr, err)
		}
	}
}

func TestExactHolders(t *testing.T) {
	const policy = `owns: /
permissions: {read: , edit: {requires: read}}
roles:
  reader: [read]
  writer: [edit]
  limited: {permissions: [read], if: amount <= 5}
  small: {includes: limited}
  author: {permissions: [read], if: author is principal}
  reviewer: {permissions: [read], if: author is not principal}
groups: {eng: [anna, group:interns], interns: [ben, {member: gone, until: 2001-01-01}], empty: [], sso: {}}
scopes: {/ext: {groups: {own: {}}}}
stops: [{principal: ivan, on: /public}, {principal: ben, on: /doc/secret}]
grants:
  /doc: {group:eng: reader, group:empty: reader, anna: writer, carl: writer}
  /ext: {group:sso: reader, group:directory: reader, group:own@/ext: reader}
  /ws/*/wiki: {dan: author}
links: {/linked/a: /doc, /deep: /linked/a/b}
everyone: {/public: reader, /post: author, /review: reviewer}
tests:
- `
	for test, failure := range map[string]string{
		"{exactly: [anna, ben], may: read, on: /doc}":                                       "",
		"{exactly: group:eng, may: read, on: /doc}":                                         "",
		"{exactly: anna, may: edit, on: /doc}":                                              "",
		"{exactly: group:eng, except: group:interns, may: read, on: /doc/secret}":           "",
		"{exactly: [], may: [read, edit], on: /other}":                                      "",
		"{exactly: [group:sso, group:directory, group:own@/ext], may: read, on: /ext}":      "",
		"{exactly: everyone, except: ivan, may: read, on: /public}":                         "",
		"{exactly: zoe, may: read, on: /post, values: {author: zoe}}":                       "",
		"{exactly: everyone, except: zoe, may: read, on: /review, values: {author: zoe}}":   "",
		"{exactly: [], may: read, on: /doc, as: carl}":                                      "",
		"{given: {/other: {dora: reader}}, then: {exactly: dora, may: read, on: /other/1}}": "",
		"{exactly: [ben, carl], may: edit, on: /doc}": `exactly ben, carl may edit on /doc: missing: ben, carl; extra: anna
  ben does not have it on any resource; roles with this permission: writer
  carl was granted it, but edit requires read, and carl `,
		"{exactly: [], may: read, on: /ext}": `nobody may read on /ext: extra: group:directory, group:own@/ext, group:sso
  group:directory has it through role reader on /ext through group:directory`,
		"{exactly: [], may: read, on: /deep/1}":                                                                   ": extra: anna, ben\n",
		"{exactly: [], may: read, on: /x, parents: [/y, {/y: /deep}]}":                                            ": extra: anna, ben\n",
		"{exactly: [], may: read, on: /x, parents: /ws/1/wiki/2, values: {author: dan}}":                          ": extra: dan\n",
		"{given: {/w/*: {eve: small}}, then: {exactly: [], may: read, on: /w/1/a, values: {amount: 1}}}":          ": extra: eve\n",
		"{stops: {principal: zoe, on: /public}, then: {exactly: everyone, except: ivan, may: read, on: /public}}": ": missing: zoe\n",
		"{exactly: anna, may: read, on: /public}":                                                                 ": extra: everyone\n  everyone has it through role reader on /public for everyone\n",
		"{exactly: everyone, may: read, on: /public}":                                                             ": missing: ivan\n  ivan is denied by the stop",
		"{exactly: everyone, may: read, on: /doc}":                                                                ": missing: everyone\n",
		"{exactly: [], may: read, on: /post, values: {author: zoe}}":                                              ": extra: zoe\n",
		"{exactly: [], may: read, on: /review, values: {author: zoe}}":                                            ": extra: everyone\n",
	} {
		stdout, stderr, err := offline(policy + test)
		if failure == "" && err != nil || failure != "" && (!errors.Is(err, cli.ErrDiffers) || !strings.Contains(stdout, failure)) || strings.Contains(stdout, unknownPrincipal) {
			t.Errorf("%s:\n%s%s%v", test, stdout, stderr, err)
		}
	}
}

func TestMisfitDataOffline(t *testing.T) {
	const file = oneType + "owns: /\ngrants: {/dco/1: {a: {permission: p}}}\ntests: a may not p on /doc/1"
	if stdout, stderr, err := offline(file); err == nil || !strings.HasPrefix(stderr, `input:4:10: the path "/dco/1" fits no`) {
		t.Error(stdout, stderr, err)
	}
	stdout, stderr, err := offline(file + "\nenforce_types: false")
	if stdout != "1 assertion passed\n" || !strings.HasPrefix(stderr, `input:4:10: warning: the path "/dco/1" fits no`) || err != nil {
		t.Error(stdout, stderr, err)
	}
}
