export NEXT_TELEMETRY_DISABLED = 1
export CHECKPOINT_DISABLE = 1
# Prisma would download this engine, which only migrations need.
export PRISMA_SCHEMA_ENGINE_BINARY = /bin/false

DIST ?= .
bin := node_modules/.bin

# Fakes and fixtures run the binary that `make build` creates at the root.
export REMIT_BINARY := $(abspath ../../bin/remit)

.PHONY: install lint format test test-node test-databases slow-package next-scenarios test-slow test-runtimes test-oldest benchmark package

install: build/test/puppet.js

node_modules/.package-lock.json: package-lock.json
	npm ci --ignore-scripts --loglevel=error

# The folders are prerequisites too, so that nothing stays of a file that was removed.
dist/index.js: node_modules/.package-lock.json package.json tsconfig.json build.js $(shell find src)
	node build.js

build/test/puppet.js: dist/index.js $(shell find test/.)
	rm -rf build/test
	$(bin)/tsc -p test

# To compile is to check the types.
lint: install
	$(bin)/prettier --check --log-level=warn .
	$(bin)/oxlint --type-aware --deny-warnings src test
	$(bin)/oxlint --deny-warnings slow
	$(bin)/publint --strict

format: node_modules/.package-lock.json
	$(bin)/prettier --write --log-level=warn .

test: install
	node --test --test-reporter=spec --disable-warning=ExperimentalWarning build/test/*.test.js

# These tests need PostgreSQL.
test-node: install
	node --test --test-reporter=spec build/test/node/*.test.js

# The target of the same name at the root starts the databases, and runs this. Optimizing Prisma's WASM would cost more than it saves.
test-databases: install
	REMIT_TEST_CASES="$(CASES)" node --liftoff-only --test-reporter=spec build/test/databases/run.js

slow/node_modules/.package-lock.json: slow/package-lock.json
	cd slow && npm ci --ignore-scripts --loglevel=error

# NestJS's ts-jest needs an older TypeScript, so this is a project of its own.
slow/jest/node_modules/.package-lock.json: slow/jest/package-lock.json
	cd slow/jest && npm ci --ignore-scripts --loglevel=error

# The slow tests use the package as npm would install it.
slow-package: install slow/node_modules/.package-lock.json
	$(MAKE) package DIST=build
	rm -rf slow/node_modules/@remit-io
	mkdir -p slow/node_modules/@remit-io/client
	tar -xzf build/remit-io-client-*.tgz -C slow/node_modules/@remit-io/client --strip-components=1

# Builds the Next.js application for `make test-frameworks` at the root.
next-scenarios: slow-package
	mkdir -p slow/scenarios/generated
	for name in pages raw compared; do sed "s/\.js';$$/';/" test/frameworks/$$name.ts > slow/scenarios/generated/$$name.ts; done
	REMIT_KEY=unused slow/$(bin)/next build slow/scenarios

test-slow: slow-package slow/jest/node_modules/.package-lock.json
	slow/$(bin)/attw --quiet -- build/remit-io-client-*.tgz
	cd slow/jest && $(bin)/jest
	cd slow/jest && $(bin)/tsc -p nest --noEmit && $(bin)/jest --config nest/jest.json
	cd slow && $(bin)/vitest run --dir vitest
	cd slow && $(bin)/prisma generate --no-hints --schema prisma/postgresql.prisma
	cd slow && $(bin)/prisma generate --no-hints --schema prisma/sqlite.prisma
	rm -rf slow/build
	$(bin)/tsc -p slow
	cp -R slow/generated/*-classic slow/build/slow/generated
	node --test --test-reporter=spec --test-concurrency=1 slow/build/slow/*.test.js

slow/runtimes/node_modules/.package-lock.json: slow/runtimes/package-lock.json
	cd slow/runtimes && CFLAGS=-O0 CXXFLAGS=-O0 npm ci --loglevel=error

test-runtimes: install slow/runtimes/node_modules/.package-lock.json
	rm -rf slow/runtimes/node_modules/@remit-io
	mkdir -p slow/runtimes/node_modules/@remit-io/client
	cp -R dist package.json slow/runtimes/node_modules/@remit-io/client
	cd slow/runtimes && node --test-reporter=spec runtimes.test.js

# A copy of the package finds the lowest versions that package.json accepts, and all else in the directory above.
oldest = $(shell node -p "const p = require('./package.json'); ({ ...p.peerDependencies, ...p.engines })['$1'].match(/[0-9.]+/g)[$(or $2,0)]")

test-oldest: install
	rm -rf build/oldest
	mkdir -p build/oldest/build
	npm install --prefix build/oldest --ignore-scripts --loglevel=error drizzle-orm@$(call oldest,drizzle-orm) \
		fastify@$(call oldest,fastify) express@$(call oldest,express,1) express4@npm:express@$(call oldest,express)
	cp -R dist package.json build/oldest
	cp build/test/*.test.js build/oldest/build
	ln -s ../../test/support build/oldest/build/support
	node --test --test-reporter=spec $(patsubst %,build/oldest/build/%.test.js,middleware authorization list-filter sql)

# BENCHMARKS=rows runs one. The routes need PostgreSQL, and FRAMEWORKS=next needs `make next-scenarios` first.
benchmark: install
	for name in $(or $(BENCHMARKS),rows routes growth); do node build/test/benchmarks/$$name.js $(FRAMEWORKS) || exit; done

package: dist/index.js
	mkdir -p "$(DIST)"
	npm pack --loglevel=error --pack-destination "$(DIST)"
