//! The `hubbub-bench` binary. Its subcommands are in `modes`.

use std::process::ExitCode;

// The system allocator keeps freed memory, such as the accounts that the coordinator has handed to its workers.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    loadtest::modes::main()
}
