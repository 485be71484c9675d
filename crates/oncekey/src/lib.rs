//! Executes each request once.
