package frameworks

// typescriptApplications are those of the TypeScript SDK.
var typescriptApplications = []application{}
