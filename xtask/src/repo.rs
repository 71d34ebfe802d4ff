//! Finds the repository's root and lists its files. Files that git ignores are excluded.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// A text file of the repository.
#[derive(Clone, Debug)]
pub struct Source {
    /// Relative to the root, with forward slashes.
    pub path: String,
    pub text: String,
}

impl Source {
    pub fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or(&self.path)
    }
    pub fn extension(&self) -> &str {
        self.name().rsplit_once('.').map_or("", |(_, extension)| extension)
    }
}

/// The workspace's root, found at run time: a shared target directory may hold a binary that was built in another checkout.
pub fn root() -> Result<PathBuf> {
    let root = match std::env::var_os("CARGO_MANIFEST_DIR") {
        Some(folder) => PathBuf::from(folder).parent().map(Path::to_path_buf).unwrap_or_default(),
        None => std::env::current_dir()?,
    };
    ensure!(root.join("xtask").is_dir(), "no xtask directory in {}; run `cargo xtask` inside the repository", root.display());
    Ok(root)
}

/// Changes to the workspace's root, so that tasks can use paths relative to it.
pub fn enter() -> Result<()> {
    let root = root()?;
    std::env::set_current_dir(&root).with_context(|| format!("cannot enter {}", root.display()))
}

/// Returns the relative path of every file that git tracks or would track after `git add`.
pub fn paths(repository: &Path) -> Result<BTreeSet<String>> {
    let listed = Command::new("git")
        .args(["ls-files", "--cached", "--others", "--exclude-standard", "-z"])
        .current_dir(repository)
        .output()
        .context("cannot run git, which lists the repository's files")?;
    ensure!(listed.status.success(), "`git ls-files` failed: {}", String::from_utf8_lossy(&listed.stderr).trim());
    let list = String::from_utf8(listed.stdout).context("a file name is not UTF-8")?;
    Ok(list.split_terminator('\0').map(str::to_owned).collect())
}

/// Returns the text files among `paths`.
pub fn sources() -> Result<Vec<Source>> {
    let mut sources = Vec::new();
    for path in paths(Path::new("."))? {
        // Skips deleted files that git still lists, and binary files.
        let Ok(bytes) = std::fs::read(&path) else { continue };
        if let Ok(text) = String::from_utf8(bytes) {
            sources.push(Source { path, text });
        }
    }
    Ok(sources)
}
