#!/bin/sh
# Calls maturin's zig linker. rustc passes `-u SYMBOL` for an instrumented build, but zig accepts only `-uSYMBOL`.
set -eu
prefix=
for argument; do
    shift
    if [ "$argument" = -u ]; then
        prefix=-u
    else
        set -- "$@" "$prefix$argument"
        prefix=
    fi
done
exec "$(printenv "CARGO_TARGET_$(uname -m | tr a-z A-Z)_UNKNOWN_LINUX_GNU_LINKER")" "$@"
