from support.package import installed  # noqa: F401
