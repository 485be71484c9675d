"""The table `entries`, which every test database has, for SQLAlchemy."""

from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

INSERT = "INSERT INTO entries (tag, name) VALUES ('key', 'order')"


class Base(DeclarativeBase):
    pass


class Entry(Base):
    __tablename__ = "entries"
    id: Mapped[int] = mapped_column(primary_key=True)
    tag: Mapped[str] = mapped_column(default="key")
    name: Mapped[str] = mapped_column(default="order")
