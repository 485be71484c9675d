"""Adapts SQLAlchemy's sessions, connections and engines. `pools.adapt` chooses the adapter.

`rules.py` says what a session may do. ARCHITECTURE.md has a map of the other modules.
"""
