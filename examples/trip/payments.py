"""The client of the payment provider at PAYMENTS_URL. provider.py is such a provider."""
import json
import os
import urllib.request
from typing import Any


def charge(key: str, cents: int) -> str | None:
    """Charges once for each key. Returns the receipt, or None if the charge is declined."""
    receipt: str | None = _post("/charge", key=key, cents=cents)
    return receipt


def refund(key: str) -> None:
    """Undoes the key's charge, if there is one. A charge that arrives later is declined."""
    _post("/refund", key=key)


def _post(path: str, **arguments: object) -> Any:
    request = urllib.request.Request(os.environ["PAYMENTS_URL"] + path,
                                     json.dumps(arguments).encode(),
                                     {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=10) as reply:
        return json.load(reply)
