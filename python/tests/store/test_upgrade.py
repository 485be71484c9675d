"""Follows "Upgrade oncekey" with the real `alembic` command. The control is the migration that the guide warns of."""

import os
import re
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path
from textwrap import indent

import pytest

from tests.support.docs import DOCS, samples
from tests.support.faults import holding
from tests.support.harness import APPS, PACKAGE, ROOT, Database, Server, in_background, is_replay, uvicorn

pytestmark = pytest.mark.ci

GUIDE = DOCS / "python/fastapi.md"
(SAMPLE,) = samples(GUIDE, "Install")
(ASYNC_CALL,) = re.findall(r"With an asynchronous engine, call `(.+?)`", GUIDE.read_text())
SAMPLES = {"generic": SAMPLE, "async": SAMPLE.replace("oncekey.install_schema(connectable)", ASYNC_CALL)}
SCHEMES = {"generic": "postgresql+psycopg2", "async": "postgresql+asyncpg"}
INSTALL_IN_A_MIGRATION = "import oncekey; oncekey.install_schema(op.get_bind())"

each_setup = pytest.mark.parametrize(
    ("template", "follows_guide"), [("generic", True), ("async", True), ("generic", False)]
)


class Project:
    """The files of `alembic init`. With `follows_guide`, its `env.py` has the guide's lines."""

    def __init__(self, directory: Path, template: str, url: str, *, follows_guide: bool) -> None:
        self._directory, self._head = directory, None
        self.alembic("init", "--template", template, "migrations")
        self.edit("alembic.ini", r"sqlalchemy.url = .*", f"sqlalchemy.url = {url}")
        if follows_guide:
            lines = indent(SAMPLES[template], "    ")
            self.edit("migrations/env.py", r".*with connectable.connect\(\)", rf"{lines}\g<0>")

    def edit(self, name: str, pattern: str, replacement: str) -> None:
        file = self._directory / name
        file.write_text(re.sub(pattern, replacement, file.read_text()))

    def add_migration(self, name: str, statement: str) -> None:
        code = f"from alembic import op\nrevision, down_revision = {name!r}, {self._head!r}\ndef upgrade(): {statement}"
        (self._directory / f"migrations/versions/{name}.py").write_text(code)
        self._head = name

    def alembic(self, *arguments: str, is_next_release: bool = False) -> str:
        return self.python("-m", *["next_release"] * is_next_release, "alembic", *arguments)

    def python(self, *arguments: str) -> str:
        environment = {**os.environ, "PYTHONPATH": f"{PACKAGE}{os.pathsep}{APPS}"}
        return subprocess.check_output([sys.executable, *arguments], cwd=self._directory, env=environment, text=True)


def url_as(role: str, database: Database, scheme: str = "postgresql") -> str:
    return database.url(scheme).replace("postgres@", f"{role}@")


@each_setup
def test_next_release_is_served_and_can_be_rolled_back(tmp_path: Path, template: str, follows_guide: bool) -> None:
    database = Database.create(install=False)
    owner, shop = f"{database.name}_owner", f"{database.name}_shop"
    database.execute(
        f"CREATE ROLE {owner} LOGIN; ALTER DATABASE {database.name} OWNER TO {owner};"
        f"CREATE ROLE {shop} LOGIN; GRANT ALL ON entries, entries_id_seq, revoked TO {shop}"
    )
    project = Project(tmp_path, template, url_as(owner, database, SCHEMES[template]), follows_guide=follows_guide)
    project.add_migration("first", "pass" if follows_guide else INSTALL_IN_A_MIGRATION)
    project.alembic("upgrade", "head")
    (grants,) = re.findall(r"```sql\n(GRANT.*?)```", (DOCS / "sql/interface.md").read_text(), flags=re.DOTALL)
    database.execute(f"SET ROLE {owner}; {grants.replace('shop', shop)}")

    def order(server: Server, key: str) -> object:
        response = server.post("/transactional", key, "insert order")
        return "replay" if is_replay(response) else response.status_code

    command, environment = uvicorn("fastapi_app:app"), {"DRIVER": "asyncpg", "DATABASE_URL": url_as(shop, database)}
    with (
        Server(database, command, environment) as old,
        Server(database, ["next_release", *command], environment) as new,
    ):
        assert (order(old, "before"), order(new, "early")) == (201, 500)
        project.alembic("upgrade", "head", is_next_release=True)
        assert (order(new, "before"), order(new, "early")) == (("replay", 201) if follows_guide else (500, 500))
        functions = database.function_definitions()
        project.alembic("upgrade", "head")
        assert (order(old, "after"), database.function_definitions()) == (201, functions)
    assert database.count("entries") == 2 + follows_guide


@each_setup
def test_blocked_upgrade_holds_no_lock_on_the_applications_table(
    database: Database, tmp_path: Path, template: str, follows_guide: bool
) -> None:
    project = Project(tmp_path, template, database.url(SCHEMES[template]), follows_guide=follows_guide)
    project.add_migration("first", "op.execute('ALTER TABLE entries ADD note text')")
    project.add_migration("second", "pass" if follows_guide else INSTALL_IN_A_MIGRATION)
    with holding(database, "SELECT FROM oncekey.idempotency_keys") as wait_for_installer:
        upgrade = in_background(project.alembic, "upgrade", "head", is_next_release=True)
        (installer,) = wait_for_installer()
        locks = database.count("pg_locks WHERE relation = 'entries'::regclass AND pid = %s", installer)
    upgrade.result()
    assert locks == (0 if follows_guide else 1)
    database.execute("SELECT entries.note, idempotency_keys.note FROM entries, oncekey.idempotency_keys")


@pytest.mark.parametrize("template", ["generic", "async"])
def test_only_an_upgrade_installs(tmp_path: Path, template: str) -> None:
    """It calls the commands from Python, where Alembic has no command line to show."""
    database = Database.create(install=False)
    database.execute("DROP TABLE entries, children, taken, revoked")
    project = Project(tmp_path, template, database.url(SCHEMES[template]), follows_guide=True)
    project.edit(
        "migrations/env.py", "target_metadata = None", "import sqlalchemy; target_metadata = sqlalchemy.MetaData()"
    )
    project.add_migration("first", "pass")
    set_up = "from alembic import command, config; ini = config.Config('alembic.ini')"
    others = [
        "current(ini)",
        "stamp(ini, 'head')",
        "check(ini)",
        "downgrade(ini, 'first')",
        "revision(ini, None, True)",
    ]
    for commands, schemas in [(others, 0), (["upgrade(ini, 'head')"], 1)]:
        project.python("-c", "; command.".join([set_up, *commands]))
        assert database.count("pg_namespace WHERE nspname = 'oncekey'") == schemas


def test_read_only_role_can_show_the_current_revision(database: Database, tmp_path: Path) -> None:
    reader = f"{database.name}_reader"
    database.execute(f"CREATE ROLE {reader} LOGIN; ALTER ROLE {reader} SET default_transaction_read_only = on")
    project = Project(tmp_path, "generic", url_as(reader, database, SCHEMES["generic"]), follows_guide=True)
    assert project.alembic("current") == ""


@pytest.mark.parametrize("follows_advice", [True, False])
def test_two_logins_can_migrate_as_one_role(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], follows_advice: bool
) -> None:
    database = Database.create(install=False)
    app, first, second = (f"{database.name}_{name}" for name in ("app", "first", "second"))
    database.execute(f"CREATE ROLE {app}; ALTER DATABASE {database.name} OWNER TO {app}")
    (advice,) = re.findall(r"`(ALTER ROLE .*?)`", (DOCS / "upgrade.md").read_text())
    for login in (first, second):
        database.execute(f"CREATE ROLE {login} LOGIN IN ROLE {app}")
        if follows_advice:
            database.execute(advice.replace("app", app).replace("deployer", login))
    project = Project(tmp_path, "generic", url_as(first, database, SCHEMES["generic"]), follows_guide=True)
    project.edit("migrations/env.py", r"context.run_migrations\(", rf"context.execute('SET ROLE {app}'); \g<0>")
    project.alembic("upgrade", "head")
    project.edit("alembic.ini", first, second)
    with nullcontext() if follows_advice else pytest.raises(subprocess.CalledProcessError):
        project.alembic("upgrade", "head", is_next_release=True)
    assert (f"belongs to the role {first}" in capfd.readouterr().err) != follows_advice


@pytest.mark.parametrize(("template", "scheme"), [("generic", "sqlite"), ("async", "sqlite+aiosqlite")])
def test_migrations_still_run_on_sqlite(tmp_path: Path, template: str, scheme: str) -> None:
    project = Project(tmp_path, template, f"{scheme}:///test.db", follows_guide=True)
    project.add_migration("first", "pass")
    project.alembic("upgrade", "head")
    assert project.alembic("current") == "first (head)\n"


def test_copy_of_the_sql_file_gets_its_own_transaction_in_offline_mode(database: Database, tmp_path: Path) -> None:
    project = Project(tmp_path, "generic", "postgresql://", follows_guide=False)
    project.edit("migrations/env.py", r"context.configure\(", r"\g<0>transaction_per_migration=True,")
    project.add_migration("first", "op.execute('ALTER TABLE entries ADD note text')")
    project.add_migration("second", f"op.execute({(ROOT / 'sql/oncekey.sql').read_text()!r})")
    script, empty = project.alembic("upgrade", "head", "--sql"), Database.create(install=False)
    assert script.index("ALTER TABLE entries") < script.index("COMMIT;") < script.index("DO $install$")
    empty.execute(script)
    assert empty.function_definitions() == database.function_definitions()
