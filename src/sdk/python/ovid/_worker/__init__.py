"""The process in which a box runs the handlers or the tasks of an application."""
