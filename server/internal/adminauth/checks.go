package adminauth

// inOwnTenant is what a confined key needs for a check, which any other key may just make. Every admin role has it.
var inOwnTenant = Right{"principal.assignment.get", Target{expand: Call.resourcesChecked}}

// resourcesChecked returns the resources of a check, a batch or a filter, and the parents that it names.
func (c Call) resourcesChecked() (paths []path) {
	for _, uri := range c.resourcesAsked(nil) { // only requests about groups need the project
		paths = append(paths, c.inProject(uri)...)
	}
	return paths
}
