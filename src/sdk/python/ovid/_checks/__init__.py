"""Invariants and workloads, and what they see of a run."""
