"""The HTTP protocol for one request. `execution` has what all modes share, and `settle` chooses the outcome."""
