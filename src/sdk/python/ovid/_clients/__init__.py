"""Calls the agents and the entities of a running service."""
