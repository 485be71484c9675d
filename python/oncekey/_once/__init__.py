"""Functions whose writes commit once, outside the HTTP protocol."""
