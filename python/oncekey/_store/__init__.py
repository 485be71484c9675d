"""oncekey's schema in PostgreSQL: its functions, and the background work that keeps its records in order."""
