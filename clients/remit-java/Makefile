MVN = mvn --batch-mode --no-transfer-progress -Dorg.slf4j.simpleLogger.defaultLogLevel=warn
DIST ?= dist
export REMIT_BINARY ?= $(abspath ../../bin/remit)

.PHONY: install lint test test-databases bench package

# Error Prone, NullAway and doclint run in the compiler.
install lint: tests/target/compiled

# Maven would not lint what a build without the profile has compiled.
tests/target/compiled: pom.xml $(wildcard */pom.xml ../../proto/*/v1/*.proto) $(shell find */src)
	rm -rf client/target spring-boot-starter/target junit/target tests/target
	$(MVN) -Pdev test-compile
	touch $@

# BOOT=3.5.16 runs the same SDK with another Spring Boot, and so with its Hibernate and JUnit.
TEST = $(if $(BOOT),rm -rf tests/target && )REMIT_TEST_CASES="$(CASES)" $(MVN) -Pdev test $(BOOT:%=-Dtested-spring-boot.version=%) \
	$(if $(filter 3.%,$(BOOT)),-Dboot3) $(if $(TMPDIR),-Djava.io.tmpdir="$(TMPDIR)")

# Needs ../../bin/remit and PostgreSQL.
test: install
	$(TEST)

# The target of the same name in the repository's root starts the servers, and writes the cases.
test-databases: install
	$(TEST) -Dtest='*IT' -Dsurefire.failIfNoSpecifiedTests=false

bench: install
	tests/run io.remit.tests.Benchmark
	tests/run io.remit.tests.GrowthBenchmark

# A Maven repository, with sources and Javadoc.
package:
	$(MVN) package source:jar-no-fork javadoc:jar deploy:deploy -DaltDeploymentRepository=dist::file:$(abspath $(DIST))/maven
