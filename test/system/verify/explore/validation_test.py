"""Invented calls pass the validation that applications commonly have."""
import ovid
import pytest
from searches import ONE_SEED, failure_of, sim

WALKS = {"depth": 1, "walks": 5, "options": ["--jobs", "1"]}
HEAD = r'''
import datetime, ipaddress, re, urllib.parse, uuid

def require(is_valid, reason):
    if not is_valid:
        raise ovid.Refused(reason)

def parses(parse, text):
    try:
        return parse(text) is not None
    except ValueError:
        return False

def is_email(text): return re.fullmatch(r"[^@\s]+@[^@\s]+\.[a-z]{2,}", text)
def is_url(text): return (parts := urllib.parse.urlparse(text)).scheme and parts.netloc
def is_date(text): return parses(datetime.date.fromisoformat, text)
def is_uuid(text): return parses(uuid.UUID, text)
def is_currency(text): return re.fullmatch("[A-Z]{3}", text)
def is_phone(text): return re.fullmatch(r"\+\d{8,15}", text)
def is_address(text): return parses(ipaddress.ip_address, text)

class Form(ovid.Entity):
    is_open: bool = False
    count: int = 0

    def unlock(self) -> None:
        self.is_open = True
'''
NEVER_TWICE = """
@ovid.invariant
def never_twice(world):
    assert all(each.count < 2 for each in world.all(Form))
"""
FORMS = {
    "each_reason": ("p: str, q: str, r: str, s: str, t: str, u: str, v: str, n: int", """
        require(n > 0, f"{n} is too small")
        for check, text in zip((is_email, is_url, is_date, is_uuid, is_currency, is_phone,
                                is_address), (p, q, r, s, t, u, v)):
            require(check(text), f"{text!r} fails {check.__name__}")"""),
    "one_reason": ("contact_email: str, home_url: str, currency: str", """
        require(is_email(contact_email) and is_url(home_url) and is_currency(currency), "bad")"""),
    "stages": ("to: str", """
        require(len(to) > 3, "too short")
        require(is_email(to), "no address")"""),
    "key": ("", """
        require(is_uuid(self.key), "malformed id")"""),
    "nested": ("copies: list[str]", """
        require(copies and all(map(is_email, copies)), "no addresses")"""),
    "state": ("to: str", """
        require(self.is_open, "closed")
        require(is_email(to), "no address")
        self.count += 1

    @ovid.public
    def open(self) -> None:
        self.unlock()
        return"""),
}


def form(parameters, body):
    return HEAD + f"""
    @ovid.public
    def submit(self, {parameters}) -> None:{body}
        self.count += 1
"""


@pytest.mark.parametrize("name", FORMS)
def test_the_search_and_the_walks_get_past_validation(service, name):
    file = service(form(*FORMS[name]), NEVER_TWICE)
    assert "never_twice" in str(failure_of(file, calls=3))
    assert "never_twice" in str(failure_of(file, **WALKS))


def test_the_simulator_gets_past_validation(service):
    status, report = sim(service(form(*FORMS["one_reason"]), NEVER_TWICE), ONE_SEED)
    assert status == 1 and "never_twice" in report


def test_the_walks_find_a_format_behind_another_entity(service):
    file = service(form("to: str", """
        require(self.is_open, "closed")
        require(is_email(to), "no address")"""), """
class Clerk(ovid.Entity):
    @ovid.public
    def open(self) -> None:
        self.send(Form.unlock, self.key)
""", NEVER_TWICE)
    assert "never_twice" in str(failure_of(file, **WALKS))


def test_a_method_that_lacks_the_validation_still_gets_a_malformed_value(service):
    file = service(form("email: str", '\n        require(is_email(email), "no address")'), """
    @ovid.public
    def correct(self, email: str) -> None:
        assert is_email(email), "stored unchecked"
""")
    assert "stored unchecked" in str(failure_of(file, calls=1))
    assert "stored unchecked" in str(failure_of(file, **WALKS))


def test_the_summary_names_a_format_only_if_the_application_needs_it(service):
    found = ovid.explore(service(form(*FORMS["stages"])), exhaustive=True, calls=1)
    assert 'to pass validation, also "a@example.com"' in str(found)
    taken = form("email: str", '\n        require(not self.count, "taken")')
    assert "validation" not in str(ovid.explore(service(taken), exhaustive=True, calls=1))
