"""Loads the module of an application, describes it, and runs its handlers and tasks."""
