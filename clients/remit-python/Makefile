PYTHON ?= python3
DIST ?= dist
BIN := .venv/bin

.PHONY: install generate lint test test-node test-databases package

install: .venv/installed

.venv/installed: requirements-dev.txt pyproject.toml
	test -x $(BIN)/pip || $(PYTHON) -m venv .venv
	$(BIN)/pip install --quiet --requirement requirements-dev.txt
	$(BIN)/pip install --quiet --no-deps --no-build-isolation --editable .
	touch $@

generate: install
	$(BIN)/python tools/generate_async.py

lint: install
	$(BIN)/python tools/generate_async.py --check
	$(BIN)/ruff check
	$(BIN)/ruff format --check src tests tools
	$(BIN)/mypy

test: install
	$(BIN)/pytest --quiet --ignore tests/node

# Needs ../../bin/remit and PostgreSQL.
test-node: install
	$(BIN)/pytest --quiet tests/node

# The target of the same name in the repository's root starts the servers, and writes the cases.
test-databases: install
	REMIT_TEST_CASES="$(CASES)" $(BIN)/pytest --quiet tests/databases.py

package: install
	$(BIN)/python -m build --no-isolation --outdir "$(DIST)"
	$(BIN)/twine check --strict "$(DIST)"/remit_client-*
