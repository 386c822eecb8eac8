from support.package import installed, load, service  # noqa: F401
