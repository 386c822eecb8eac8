"""Agent classes, and the host that steps their objects."""
