package frameworks

// pythonApplications are those of the Python SDK.
var pythonApplications = []application{}
