"""Converts values to JSON and to bytes, and back."""
