package deploy

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
)

// A Dependency is another team's policy, to whose definitions an application can refer.
type Dependency struct {
	// Deployment is made up for a file that belongs to no team's directory. Only remit dev deploys under that name.
	Deployment string
	Policy     string
}

// A dependencyWalk follows depends_on from one application.
type dependencyWalk struct {
	*finder
	// seen are the policies so far, and owners has their paths by deployment.
	seen   []os.FileInfo
	owners map[string]string
	found  []Dependency
}

func (f *finder) dependenciesOf(application *Layout) ([]Dependency, error) {
	w := &dependencyWalk{finder: f, owners: map[string]string{}}
	if _, err := w.visit(application); err != nil {
		return nil, err
	}
	return w.found, nil
}

// visit adds the dependencies of a team, unless it has met that before.
func (w *dependencyWalk) visit(team *Layout) (isNew bool, _ error) {
	if info, err := os.Stat(team.Policy); err == nil { // reading it reports the error
		if slices.ContainsFunc(w.seen, func(other os.FileInfo) bool { return os.SameFile(info, other) }) {
			return false, nil
		}
		w.seen = append(w.seen, info)
	}
	other, isTaken := w.owners[team.Deployment]
	if isTaken && isSamePath(other, team.Policy) {
		return false, nil
	}
	if isTaken {
		return false, &cli.Failure{
			Message: fmt.Sprintf("both %s and %s belong to the deployment %s, so each would replace the other",
				cli.Name(other), cli.Name(team.Policy), team.Deployment),
			Hint: "give each team a name in its " + ProjectFile + ", as in deployment: billing",
		}
	}
	w.owners[team.Deployment] = team.Policy
	for _, path := range team.DependsOn {
		dependency, err := w.readDependency(path)
		if err != nil {
			return false, fmt.Errorf("%s depends on %s: %w", cli.Name(team.Path), cli.Name(path), err)
		}
		isNew, err := w.visit(dependency)
		if err != nil {
			return false, err
		}
		if isNew {
			w.found = append(w.found, Dependency{Deployment: dependency.Deployment, Policy: dependency.Policy})
		}
	}
	return true, nil
}

// readDependency takes a team's directory, its project file, or a policy file.
func (w *dependencyWalk) readDependency(path string) (*Layout, error) {
	if isDirectory(path) {
		return w.readTeam(path)
	}
	w.inputs = append(w.inputs, path, filepath.Join(path, ProjectFile), filepath.Join(path, "policy.yaml")) // it may become a directory
	if _, err := os.Stat(path); err != nil {
		return nil, &cli.Failure{Message: "there is no such directory or file", Hint: "check it out, or correct depends_on", Cause: err}
	}
	dir := filepath.Dir(path)
	if name := filepath.Base(path); name == ProjectFile || name == "remit.yml" {
		return w.readTeam(dir)
	}
	for _, near := range []string{dir, filepath.Join(dir, "..")} {
		// An error only means that this is not the file's team.
		if team, err := w.readTeam(near); err == nil && team.Path != "" && isSamePath(team.Policy, path) {
			return team, nil
		}
	}
	return &Layout{Deployment: deploymentOfFile(path), Policy: path}, nil
}

func isSamePath(a, b string) bool { return absolute(a) == absolute(b) }

func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// deploymentOfFile returns a name that is the same from any working directory.
func deploymentOfFile(path string) string {
	const maxStem = 40
	stem := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	stem = notInName.ReplaceAllString(strings.ToLower(stem), "-")
	return fmt.Sprintf("file-%.*s-%08x", maxStem, stem, crc32.ChecksumIEEE([]byte(absolute(path))))
}
