"""Creates the tables of the application, oncekey and procrastinate. A real application would use Alembic."""

import oncekey
from database import Base, engine
from tasks import queue

if __name__ == "__main__":
    Base.metadata.create_all(engine)
    oncekey.install_schema(engine)
    with queue.open():
        if not queue.check_connection():  # False means that its tables are missing.
            queue.schema_manager.apply_schema()
