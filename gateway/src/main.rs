//! The `oncekey` binary.

/// Replaces the system allocator, which spends time consolidating the many small buffers that a request frees.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    oncekey_gateway::cli::main()
}
