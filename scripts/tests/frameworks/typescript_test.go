package frameworks

import (
	"os"
	"slices"
)

const typescriptSDK = "clients/remit-typescript"

// typescriptApplications are those of the TypeScript SDK.
var typescriptApplications = slices.Concat([]application{
	nodeApplication("typescript-express4", "express.js", "express4"),
	nodeApplication("typescript-express5", "express.js", "express"),
	nodeApplication("typescript-fastify", "fastify.js"),
}, nextApplications())

func nodeApplication(name, file string, args ...string) application {
	return application{
		name:    name,
		dir:     typescriptSDK,
		prepare: []string{"make", "install"},
		command: append([]string{"node", "build/test/frameworks/" + file}, args...),
	}
}

// nextApplications returns none unless REMIT_NIGHTLY is set, because Next.js takes minutes to install and build.
func nextApplications() []application {
	if os.Getenv("REMIT_NIGHTLY") == "" {
		return nil
	}
	return []application{{
		name:    "typescript-next",
		dir:     typescriptSDK,
		prepare: []string{"make", "next-scenarios"},
		command: []string{"node", "slow/node_modules/next/dist/bin/next", "start", "slow/scenarios", "-H", "127.0.0.1"},
		env:     []string{"NEXT_TELEMETRY_DISABLED=1"},
	}}
}
