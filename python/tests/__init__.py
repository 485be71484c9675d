"""The package's tests. `README.md` has a map.

Give the folders below no `__init__.py`. With one, `django`, `fastapi` and `sqlalchemy` would hide the real packages
from any Python that starts in this directory.
"""
