"""Entities with their tables and tasks, and the steps of their handlers."""
