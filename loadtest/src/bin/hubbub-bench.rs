//! The `hubbub-bench` binary. Its subcommands are in `modes`.

use std::process::ExitCode;

fn main() -> ExitCode {
    loadtest::modes::main()
}
