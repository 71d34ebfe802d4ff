//! The public Rust interface must equal the recorded one, which covers every release: nothing breaks, and every addition is `#[doc(hidden)]`.
//!
//! The check parses source instead of compiling it. `load` reads the crates into a `Workspace`, `paths` lists what callers can name,
//! `describe` turns that into entries, and `compare` checks them against the recorded ones.
//!
//! It does not see what only the compiler knows: auto traits such as `Send`, whether a trait is dyn compatible, the output of procedural
//! macros other than derived traits, `impl` blocks inside functions, and changes within dependencies. Of an exported macro it checks only
//! the name.

mod attributes;
mod compare;
mod derives;
mod describe;
mod entry;
mod load;
mod macros;
mod manifest;
mod paths;
mod printer;
mod syntax;
#[cfg(test)]
mod tests;
mod workspace;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use self::entry::{Entry, Interface};
use super::Finding;

const RELEASE: &str = "tests/release/rust-api.txt";
/// The name and directory of each released crate. Other crates count only as far as these expose them.
const CRATES: &[(&str, &str)] = &[
    ("actors", "actors"),
    ("cluster", "cluster"),
    ("features", "features"),
    ("hubbub", ""),
    ("loadtest", "loadtest"),
    ("media", "media"),
    ("schema", "schema"),
    ("search", "search"),
    ("store", "store"),
];

#[derive(clap::Subcommand)]
pub enum Command {
    /// Compare a source tree with a recorded release, as `tidy` does
    Check {
        /// The root of the source tree
        #[arg(default_value = ".")]
        tree: PathBuf,
        /// The recorded interface
        #[arg(long, default_value = RELEASE)]
        release: PathBuf,
    },
    /// Add the interface of a release to the recorded one
    Record {
        /// The root of the release's source tree
        tree: PathBuf,
        /// The file to create or extend
        output: PathBuf,
    },
}

pub fn run(command: &Command) -> Result<()> {
    match command {
        Command::Check { tree, release } => super::report(check_tree(tree, CRATES, release)?),
        Command::Record { tree, output } => record(tree, CRATES, output),
    }
}

pub fn check() -> Result<Vec<Finding>> {
    check_tree(Path::new("."), CRATES, Path::new(RELEASE))
}

fn check_tree(tree: &Path, crates: &[(&str, &str)], release_file: &Path) -> Result<Vec<Finding>> {
    let release = read_recorded(release_file)?;
    Ok(compare::compare(&release, release_file, &read(tree, crates, &release)?))
}

/// Entries of earlier releases stay, also if only a hidden path leads to them now.
fn record(tree: &Path, crates: &[(&str, &str)], output: &Path) -> Result<()> {
    let earlier = if output.exists() { read_recorded(output)? } else { Interface::new() };
    let entries = read(tree, crates, &earlier)?;
    if let Some(key) = earlier.keys().find(|key| entries.get(*key).is_none_or(|entry| entry.signature != earlier[*key])) {
        bail!("{} removes or changes `{key}`, which {} records; see `cargo xtask rust-api check`", tree.display(), output.display());
    }
    std::fs::write(output, entry::to_text(&entries)).with_context(|| format!("cannot write {}", output.display()))
}

fn read_recorded(file: &Path) -> Result<Interface> {
    let text = std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
    Ok(entry::from_text(&text))
}

fn read(tree: &Path, crates: &[(&str, &str)], release: &Interface) -> Result<BTreeMap<String, Entry>> {
    let (names, directories): (Vec<_>, Vec<_>) = crates.iter().copied().unzip();
    let (workspace, roots) = load::load(tree, &directories)?;
    let paths = paths::public_paths(&workspace, &names.into_iter().zip(roots).collect::<Vec<_>>())?;
    Ok(describe::describe(&workspace, &paths, release))
}
