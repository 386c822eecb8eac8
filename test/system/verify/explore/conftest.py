"""The fixture of the tests of applications."""
import pytest
from searches import SERVICE, written


@pytest.fixture
def service(tmp_path):
    def make(*parts):
        written(tmp_path, "import ovid\n" + "".join(parts), "shop.py")
        return written(tmp_path, SERVICE)
    return make
