"""The running operation, and functions whose writes commit once, outside the HTTP protocol."""
