from support.package import installed, page, service  # noqa: F401
