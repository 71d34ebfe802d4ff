//! The `hubbub` binary. It configures the allocator and calls the library.

use std::process::ExitCode;

use tikv_jemalloc_ctl::{Access, AsName};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    shorten_allocator_decay();
    hubbub::cli::main()
}

/// Returns freed memory to the system within a second. `.cargo/config.toml` compiles the same setting in, but
/// `cargo install --git` ignores that file. Must run before other threads create their arenas.
fn shorten_allocator_decay() {
    if std::env::var("_RJEM_MALLOC_CONF").is_ok_and(|options| options.contains("dirty_decay_ms")) {
        return;
    }
    for key in ["arenas.dirty_decay_ms\0", "arena.0.dirty_decay_ms\0"] {
        let written = key.name().write(1000_usize);
        debug_assert!(written.is_ok(), "jemalloc rejected {key}");
    }
}
