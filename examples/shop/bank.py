def charge(cents: int, idempotency_key: str) -> bool:
    """Stands in for a payment provider, which would charge once for each key."""
    return cents <= 10_000
