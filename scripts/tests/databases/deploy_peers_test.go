package databases

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// teamCommand returns remit deploy for a team's files. An empty mapping has no file.
func (s *deployRig) teamCommand(name, policy, mapping string) string {
	dir := s.directory(policy, mapping)
	must(s.t, os.WriteFile(filepath.Join(dir, "remit.yaml"), []byte("deployment: "+name), 0o600))
	if mapping == "" {
		must(s.t, os.Remove(filepath.Join(dir, "mapping.yaml")))
	}
	return "deploy --yes --accept-data-loss --dir " + dir
}

func TestDeployMappingBesideOtherTeams(t *testing.T) {
	t.Parallel()
	s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off"))
	s.exec(`
		CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, role text NOT NULL);
		CREATE TABLE shares (id int PRIMARY KEY, ws int NOT NULL, user_id int NOT NULL);
		INSERT INTO members VALUES (1, 1, 'viewer'), (2, 2, 'editor')`)
	const (
		noDatabase = "REMIT_DATABASE="
		app        = "permissions: {comment: }\n"
		platform   = standardPolicy + `types: {root: "/ws/{ws}/root", doc: "/ws/{ws}/doc/{id}", org: "/org/{id}"}` + "\nenforce_types: false\n"
		mapping    = baseMapping + sharesRule
	)
	without := func(text string) string { return strings.Replace(platform, text, "", 1) }
	s.prints("deployed", s.teamCommand("platform", platform, ""), noDatabase)
	s.prints("deployed", s.teamCommand("ops", "owns: [/ws/9]\ngrants: {/ws/9/root: {'user:9': viewer}}", ""), noDatabase)
	s.fails("which the deployment ops declares", s.teamCommand("app", app, mapping))
	s.prints("retired", "deployment retire ops --yes")
	s.prints("deployed", s.teamCommand("app", app, mapping))
	s.isNow(memberGrants...)

	s.prints("matches the files", s.teamCommand("platform", platform, "")+" --check", noDatabase)
	s.fails("the mapping belongs to the deployment app", s.teamCommand("platform", platform, mapping))
	s.fails("role viewer, which the deployment app still uses", s.teamCommand("platform", without("  viewer: [read]\n"), ""), noDatabase)
	s.fails("role editor, which the mapping of the deployment app still uses", s.teamCommand("platform", without("  editor: [read, write]\n"), ""), noDatabase)
	s.fails("of the deployment app would no longer fit", s.teamCommand("platform", without(`doc: "/ws/{ws}/doc/{id}", `), ""), noDatabase)
	withBoss := strings.Replace(platform, "roles:\n", "roles:\n  boss: [write]\n", 1)
	s.prints("that already name role boss", s.teamCommand("platform", withBoss, "")+" --dry-run", noDatabase)
	s.prints("- type org", s.teamCommand("platform", without(`, org: "/org/{id}"`), ""), noDatabase)
	s.fails("still has the mapping", "deployment retire app --yes")

	s.prints("released the mapping", "deployment release app --mapping")
	s.prints("deployed", s.teamCommand("platform", platform, mapping))
	s.prints("retired", "deployment retire app --yes")
	s.isNow(memberGrants...)
}
