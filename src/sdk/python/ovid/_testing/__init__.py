"""Sandboxes, simulations and searches, both in a test and in the command that it starts."""
