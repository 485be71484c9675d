"""The FastAPI example for `gunicorn --preload`, with workers that can start while the database is down."""

import asyncio

import main
import oncekey


async def prepare_database() -> None:
    async with main.lifespan(main.app):
        pass


async def skip(*_: object) -> None:
    pass


asyncio.run(prepare_database())
main.create_tables = oncekey.ainstall_schema = skip
app = main.app
