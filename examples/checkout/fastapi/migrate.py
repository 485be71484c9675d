"""Creates the tables of the application and oncekey. A real application would use Alembic."""

import oncekey
from database import Base, engine

if __name__ == "__main__":
    Base.metadata.create_all(engine)
    oncekey.install_schema(engine)
