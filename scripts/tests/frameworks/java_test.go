package frameworks

// javaApplications are those of the Java SDK.
var javaApplications = []application{{
	name:    "java-spring",
	dir:     "clients/remit-java",
	prepare: []string{"make", "install"},
	command: []string{"tests/run", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "io.remit.frameworks.Pages"},
}}
