"""The clients, workloads and faults with which tests disturb the replicated store."""
