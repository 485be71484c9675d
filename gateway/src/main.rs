//! The `oncekey` binary.

/// The system allocator spends about 10% of a keyed request's time consolidating small freed buffers.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    oncekey_gateway::cli::main()
}
