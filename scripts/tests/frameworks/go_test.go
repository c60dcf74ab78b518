package frameworks

// goApplications are those of the Go SDK.
var goApplications = []application{}
