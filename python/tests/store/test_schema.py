"""Installing the schema, and living next to an application's migrations."""

import asyncio
import subprocess
import sys
from types import SimpleNamespace
from typing import Any

import psycopg
import pytest
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy import MetaData, NullPool, create_engine

import oncekey
import oncekey.alembic
from tests.support.fastapi_routes import post_twice, protect
from tests.support.faults import holding
from tests.support.harness import MODE_PATHS, Database, Server, in_background, unique, wait_until


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
def test_alembic_ignores_the_schema(database: Database, driver: str) -> None:
    empty, models = Database.create(install=False), MetaData()
    with create_engine(empty.url(f"postgresql+{driver}"), poolclass=NullPool).begin() as connection:
        models.reflect(connection)
        oncekey.install_schema(connection)
        for options in ({}, {"include_schemas": True, "include_name": oncekey.alembic.include_name}):
            assert compare_metadata(MigrationContext.configure(connection, opts=options), models) == []
        assert compare_metadata(MigrationContext.configure(connection, opts={"include_schemas": True}), models) != []
    assert empty.function_definitions() == database.function_definitions()


def test_concurrent_installations_succeed(database: Database) -> None:
    empty = Database.create(install=False)
    engine = create_engine(empty.url("postgresql+psycopg"), poolclass=NullPool)
    for installation in [in_background(oncekey.install_schema, engine) for _ in range(4)]:
        installation.result()
    assert empty.function_definitions() == database.function_definitions()


@pytest.mark.parametrize("scheme", ["postgresql", "postgresql+psycopg"])
def test_installation_takes_a_url(database: Database, scheme: str) -> None:
    empty = Database.create(install=False)
    oncekey.install_schema(empty.url(scheme))
    assert empty.function_definitions() == database.function_definitions()


@pytest.mark.parametrize(
    "query",
    [
        "ssl=disable",
        "prepared_statement_cache_size=0",
        "prepared_statement_cache_size=0&ssl=prefer&command_timeout=30",
        "sslmode=disable&application_name=shop",
        "host={address}&host=127.0.0.1:1",
    ],
)
def test_url_takes_the_parameters_of_an_asyncpg_engine(query: str) -> None:
    database = Database.create(install=False)
    url = f"{database.url('postgresql+asyncpg')}?{query.format(address=database.address)}"
    url = url.replace(f"@{database.address}", "@") if "host=" in query else url
    oncekey.install_schema(url)
    post_twice(protect(url, unique))


def test_url_that_requires_tls_does_not_connect_without_it(database: Database) -> None:
    with pytest.raises(ConnectionError, match="rejected SSL upgrade"):
        oncekey.install_schema(f"{database.url('postgresql+asyncpg')}?ssl=require")


def test_url_works_with_psycopg_on_windows(monkeypatch: pytest.MonkeyPatch) -> None:
    """It makes psycopg believe that it runs on Windows, and that the default loop is the one that it refuses there."""

    class ProactorEventLoop(asyncio.SelectorEventLoop):
        pass

    monkeypatch.setattr("psycopg.connection_async.sys", SimpleNamespace(platform="win32"))
    monkeypatch.setattr("asyncio.ProactorEventLoop", ProactorEventLoop, raising=False)
    monkeypatch.setattr("asyncio.events.new_event_loop", ProactorEventLoop)
    url = Database.create(install=False).url("postgresql+psycopg")
    with pytest.raises(psycopg.InterfaceError, match="ProactorEventLoop"):
        asyncio.run(oncekey.ainstall_schema(url))
    oncekey.install_schema(url)
    assert oncekey.list_unknown(url) == []


def test_later_schema_is_refused_only_if_it_says_so() -> None:
    database = Database.create(install=False)
    engine = create_engine(database.url("postgresql+psycopg"), poolclass=NullPool)
    # The package checks each schema's version once, so this test has names of its own.
    for schema, oldest_supported in (("later", 1), ("much_later", 99)):
        oncekey.install_schema(engine, schema=schema)
        database.execute(
            f"CREATE OR REPLACE VIEW {schema}.oncekey_schema AS "
            f"SELECT 99 AS version, {oldest_supported} AS oldest_supported_version, NULL AS copy_marker"
        )

    oncekey.install_schema(engine, schema="later")
    assert oncekey.once(engine, lambda _: 1, scope="a", key="b", schema="later") == 1
    refusal = pytest.raises(oncekey.ConfigurationError, match="no longer supports")
    with refusal:
        oncekey.install_schema(engine, schema="much_later")
    with refusal:
        oncekey.once(engine, lambda _: 1, scope="a", key="b", schema="much_later")


def test_schema_of_another_role_is_refused() -> None:
    database = Database.create(install=False)
    database.execute(f"CREATE ROLE {database.name}_shop; CREATE SCHEMA oncekey AUTHORIZATION {database.name}_shop")
    with pytest.raises(oncekey.ConfigurationError, match=f"belongs to the role {database.name}_shop"):
        oncekey.install_schema(create_engine(database.url("postgresql+psycopg"), poolclass=NullPool))


def test_installer_that_cannot_get_a_lock_says_so_in_one_line(database: Database) -> None:
    engine = create_engine(database.url("postgresql+psycopg") + "?options=-clock_timeout=1", poolclass=NullPool)
    with (
        holding(database, "LOCK oncekey.oncekey_schema"),
        pytest.raises(oncekey.ConfigurationError, match=r"^.*lock.*$"),
    ):
        oncekey.install_schema(engine)


def test_role_needs_only_the_documented_grant(database: Database) -> None:
    role = f"{database.name}_shop"
    database.execute(f"CREATE ROLE {role} LOGIN")
    engine = create_engine(database.url("postgresql+psycopg").replace("postgres@", f"{role}@"), poolclass=NullPool)
    with pytest.raises(oncekey.ConfigurationError, match="GRANT USAGE") as error:
        oncekey.once(engine, lambda _: 1, scope="a", key="b")
    database.execute(str(error.value).split("`")[1].replace("<role>", role))
    database.execute(
        "CREATE FUNCTION oncekey._later() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION oncekey._later FROM PUBLIC;"
        f"SET ROLE {role}; SELECT oncekey._later()"
    )
    oncekey.install_schema(engine)
    assert oncekey.once(engine, lambda _: 1, scope="a", key="b") == 1


DJANGO_MIGRATE = """
import sys, django
from django.conf import settings
from django.core.management import call_command
from psycopg.conninfo import conninfo_to_dict
options = conninfo_to_dict(sys.argv[1])
database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}
settings.configure(INSTALLED_APPS=["oncekey.django"], DATABASES={"default": database})
django.setup()
call_command("migrate", verbosity=0)
"""


def migrate_django(url: str) -> None:
    subprocess.run([sys.executable, "-c", DJANGO_MIGRATE, url], check=True)


def test_django_installs_a_missing_schema_although_its_migration_is_applied(database: Database) -> None:
    restored = Database.create(install=False)
    migrate_django(restored.url())
    restored.execute("DROP SCHEMA oncekey CASCADE")
    migrate_django(restored.url())
    assert restored.function_definitions() == database.function_definitions()


@pytest.mark.parametrize("install", [oncekey.install_schema, migrate_django])
def test_installation_revokes_what_a_restore_without_privileges_allows(database: Database, install: Any) -> None:
    role = f"{database.name}_reader"
    database.execute(f"CREATE ROLE {role} IN ROLE pg_read_all_data")
    database.execute("UPDATE pg_proc SET proacl = NULL WHERE pronamespace = 'oncekey'::regnamespace")
    claim = f"SET ROLE {role}; SELECT oncekey.claim('alice', gen_random_uuid()::text, sha256(''), lease => '1 hour')"
    database.execute(claim)
    install(database.url())
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        database.execute(claim)


def test_django_leaves_a_current_schema_of_another_role_alone() -> None:
    database = Database.create(install=False)
    owner, role = f"{database.name}_owner", f"{database.name}_shop"
    database.execute(f"CREATE ROLE {owner} LOGIN; CREATE ROLE {role} LOGIN; GRANT ALL ON SCHEMA public TO {role}")
    database.execute(f"CREATE SCHEMA oncekey AUTHORIZATION {owner}")
    oncekey.install_schema(database.url().replace("postgres@", f"{owner}@"))
    database.execute(
        f"GRANT USAGE ON SCHEMA oncekey TO {role}; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO {role}"
    )
    migrate_django(database.url().replace("postgres@", f"{role}@"))


def test_unusable_schema_gives_a_clear_error(kind: str) -> None:
    database = Database.create(install=False)
    with Server.start(database, kind) as server:
        assert [server.post(path, "key", "insert order").status_code for path in MODE_PATHS] == [500, 500]
        message = "requests with a key will fail: the schema oncekey is missing or outdated; install"
        wait_until("the check", lambda: message in server.log())
    assert database.entries("key") == []
