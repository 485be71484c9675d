"""Access to oncekey's schema in PostgreSQL: calls of its SQL functions, and background work such as sweeps."""
