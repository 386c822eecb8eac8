"""Workflows, their journals, and the replay of their functions."""
