from support.package import installed, service  # noqa: F401
