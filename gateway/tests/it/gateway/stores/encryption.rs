//! Encryption at rest: stored contents, missing keys and key rotation under load.

mod dumps;
mod keys;
mod rotation;

/// Test keys as `(environment variable, value)`.
pub(crate) const KEY_1: (&str, &str) = ("ONCEKEY_KEY_1", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=");
const KEY_2: (&str, &str) = ("ONCEKEY_KEY_2", "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=");

pub(crate) const KEY_1_CONFIG: &str = "[encryption]\nkeys = [\"env:ONCEKEY_KEY_1\"]\n";
const KEY_2_CONFIG: &str = "[encryption]\nkeys = [\"env:ONCEKEY_KEY_2\"]\n";
