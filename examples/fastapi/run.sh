#!/usr/bin/env bash
# Starts PostgreSQL and the application, and with --gateway also a gateway in front of it.
# Ctrl-C stops them and deletes the database.
set -euo pipefail
cd "$(dirname "$0")"
: "${PORT:=8080}" "${ADMIN_PORT:=9464}" "${APP_PORT:=8000}" "${DATABASE_PORT:=54320}"
case $* in
    "") has_gateway=false ;;
    --gateway) has_gateway=true ;;
    *) echo "usage: run.sh [--gateway]" >&2; exit 64 ;;
esac

# Debian and Ubuntu keep the server's programs outside PATH.
for directory in /usr/lib/postgresql/*/bin ../../target/test-tools/postgres-18/bin; do
    if [[ -d $directory ]]; then PATH=$PATH:$(cd "$directory" && pwd -P); fi
done
if ! command -v initdb >/dev/null; then
    echo "initdb was not found; install PostgreSQL 15 or later, or run \`cargo xtask setup\`" >&2
    exit 1
fi
# Debian's `psql` on PATH is a wrapper, which may have no client behind it.
psql=$(dirname "$(readlink -f "$(command -v initdb)")")/psql
if [[ -z ${PYTHON:-} ]]; then
    python3 -m venv .venv
    .venv/bin/pip install --quiet --requirement requirements.txt
    PYTHON=.venv/bin/python
fi
if $has_gateway && [[ -z ${GATEWAY:-} ]] && ! GATEWAY=$(command -v oncekey); then
    cargo build --package oncekey-gateway
    GATEWAY=${CARGO_TARGET_DIR:-../../target}/debug/oncekey
fi

data=$(mktemp -d)
# PostgreSQL refuses to run as root.
if ((EUID == 0)); then
    chown 65534 "$data"
    as_owner() { (cd / && setpriv --reuid=65534 --regid=65534 --clear-groups "$@"); }
else
    as_owner() { "$@"; }
fi
stop() {
    for job in $(jobs -p); do kill "$job" 2>/dev/null || true; done
    wait
    as_owner pg_ctl stop --pgdata "$data" --mode immediate --silent || true
    rm -rf "$data"
}
trap stop EXIT
trap 'exit 0' INT TERM

as_owner initdb --pgdata "$data" --username postgres --auth trust --encoding UTF8 --locale C --no-sync >/dev/null
as_owner pg_ctl start --pgdata "$data" --log "$data/log" --silent -o "-h 127.0.0.1 -p $DATABASE_PORT -k $data" ||
    { cat "$data/log" >&2; exit 1; }
database=127.0.0.1:$DATABASE_PORT/postgres

# Runs the application, and starts it again after `kill -9`.
serve() {
    trap 'kill $!; wait; exit' TERM
    while true; do
        env "$@" "$PYTHON" main.py &
        wait $! && return
        (($? == 128 + 9)) || return
    done
}

if $has_gateway; then
    # The gateway owns oncekey's schema. The application's role can call the functions but cannot read the tables.
    "$GATEWAY" migrate --store "postgres://postgres@$database"
    "$psql" "postgres://postgres@$database" --quiet --command "
        CREATE ROLE shop LOGIN;
        GRANT CREATE ON SCHEMA public TO shop;
        GRANT USAGE ON SCHEMA oncekey TO shop;
        GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA oncekey TO shop;
        ALTER DEFAULT PRIVILEGES IN SCHEMA oncekey GRANT EXECUTE ON FUNCTIONS TO shop"

    serve DATABASE_URL="postgres://shop@$database" GATEWAY_URL="http://127.0.0.1:$PORT" PORT="$APP_PORT" &
    until (: <"/dev/tcp/127.0.0.1/$APP_PORT") 2>/dev/null; do
        kill -0 $! # Stops the script if the application failed to start.
        sleep 0.1
    done
    "$GATEWAY" serve --config oncekey.toml --store "postgres://postgres@$database" \
        --upstream "http://127.0.0.1:$APP_PORT" --listen "127.0.0.1:$PORT" --admin "127.0.0.1:$ADMIN_PORT" &
else
    serve DATABASE_URL="postgres://postgres@$database" PORT="$PORT" &
fi
wait $!
