package base

// Changes that only a deployment may make. The first two values are the same in all of them.
var (
	DeclaredByOther = newProblem("DECLARED_RECORD", CodeFailedPrecondition,
		"the deployment %q declares %s: refer to it without defining it, or have it handed over with remit deployment release",
		"deployment", "record")
	DeclaredInUse = newProblem("DECLARED_RECORD.USED", CodeFailedPrecondition,
		"the deployment %q still uses %s: keep it until that deployment's files no longer name it", "deployment", "record")
	DeclaredChange = newProblem("DECLARED_RECORD.CHANGE", CodeFailedPrecondition,
		"the deployment %q declares %s, so %s: change its policy file, and run remit deploy", "deployment", "record", "problem")
	DeclaredName = newProblem("DECLARED_RECORD.NAME", CodeFailedPrecondition,
		"the deployment %q names %s, so no rename or split can involve it: "+
			"run remit deployment release for it first, and deploy the changed file afterwards", "deployment", "record")
)

// The records of deployments.
var (
	DeploymentInvalid  = newProblem("INVALID_DEPLOYMENT", CodeInvalidArgument, "invalid deployment %q: %s", "deployment", "problem")
	DeploymentNotFound = newProblem("DEPLOYMENT_NOT_FOUND", CodeNotFound,
		"the project has no deployment %q: remit deployment list shows those that it has", "deployment")
	DeclarationsUnreadable = newProblem("INVALID_DEPLOYMENT.CURSORS", CodeInvalidArgument,
		"cannot read what a deployment of an earlier release has declared: delete the cursor %s to start anew", "cursor")
	TooManyDeployments = newProblem("LIMIT_REACHED.DEPLOYMENTS", CodeResourceExhausted,
		"the project has reached the limit of %s deployments: retire one with remit deployment retire", "limit")
	TooManyDeclarations = newProblem("LIMIT_REACHED.DECLARATIONS", CodeResourceExhausted,
		"the deployment %q has reached the limit of %s declarations: keep bulk grants in a mapping, or import them", "deployment", "limit")
)
