import re
import subprocess
import sys
from pathlib import Path

import remit_client


def test_the_client_does_not_refer_to_the_testing_package():
    imports_it = re.compile(r"(?m)^\s*(from|import) (\.|remit_client\.|\. import )testing\b")
    modules = Path(remit_client.__file__).parent.glob("*.py")
    assert [module.name for module in modules if imports_it.search(module.read_text())] == []


def test_the_client_loads_no_optional_package():
    optional = {"remit_client.testing", "django", "fastapi", "rest_framework", "sqlalchemy"}
    script = f"import sys, remit_client; assert not {optional} & sys.modules.keys()"
    subprocess.run([sys.executable, "-c", script], check=True, timeout=300)


def test_the_integrations_need_no_django_settings():
    script = "import remit_client.django, remit_client.rest_framework"
    subprocess.run([sys.executable, "-c", script], check=True, timeout=300)
