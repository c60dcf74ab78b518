from pathlib import Path

import pytest

from remit_client.testing import start_node

HERE = Path(__file__).parent


@pytest.fixture(scope="session")
def node():
    with start_node(HERE / "policy.yaml", binary=HERE.parents[3] / "bin/remit") as node:
        yield node


@pytest.fixture
def project(node):
    return node.new_project()


@pytest.fixture
def remit(project):
    return project.client
