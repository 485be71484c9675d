"""The HTTP protocol for one request. `base` has what all modes share, and `settle` chooses the outcome."""
