package databases

import (
	"os"
	"path/filepath"
	"strings"
)

// testMappingWithDependency deploys a mapping that grants another team's role on that team's resources.
func (s *devRig) testMappingWithDependency() {
	s.exec(devTables)
	policy := strings.Replace(devPolicy, "editor:", "author:", 1)
	mapping := strings.Replace(onlyEditors, "role: editor", "role: author", 1)
	platform := s.directory(policy, "is not read")
	must(s.t, os.WriteFile(filepath.Join(platform, "remit.yaml"), []byte("{deployment: platform, mapping: none}"), 0o600))
	s.save("policy.yaml", `types: {invoice: "/invoice/{id:int}"}`)
	s.save("mapping.yaml", mapping)

	s.save("remit.yaml", "{deployment: app, depends_on: ['"+platform+"']}")
	s.fails("the role author, which the project does not have yet", "deploy --dry-run --dir "+s.dir)
	s.save("remit.yaml", "deployment: app")
	s.fails(`role "author" is not in the policy`, "deploy --dry-run --dir "+s.dir)
	s.prints("deployed", "deploy --dir "+platform)
	s.prints("user:2 gains", "deploy --dry-run --dir "+s.dir)
	s.save("mapping.yaml", onlyEditors) // which the rig has made by hand
	s.fails(`role "editor" is not in the policy`, "deploy --dry-run --dir "+s.dir)
	s.save("mapping.yaml", baseMapping)
	s.prints("user:1 gains", "deploy --dry-run --dir "+s.dir)

	s.save("mapping.yaml", mapping)
	s.fails("depends_on", "dev --port 0 --yes --dir "+s.dir)
	s.save("remit.yaml", "{deployment: app, depends_on: ['"+platform+"']}")
	s.start("--yes")
	s.reaches("write", "2")

	// The dependency replaces the role that the rows have.
	renamed := strings.NewReplacer("author", "writer")
	must(s.t, os.WriteFile(filepath.Join(platform, "policy.yaml"), []byte(renamed.Replace(policy)), 0o600))
	s.says("- role author", func() { s.save("mapping.yaml", renamed.Replace(mapping)) })
	s.reaches("write", "2")
}
