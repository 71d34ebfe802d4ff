//! Installs npm packages and builds the web client. Each step stores a hash of its inputs and is skipped while that matches.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use anyhow::{Result, ensure};

use crate::{doctor, repo, run};

/// The build's output directory, which the node serves.
pub const DIST_DIR: &str = "web/app/dist";
const WEB: &str = "web";
const STAMP: &str = ".hubbub-stamp";

/// Held while npm writes, because test stages run concurrently.
static NPM: Mutex<()> = Mutex::new(());

pub fn install() -> Result<()> {
    install_in(WEB)
}

/// Runs `npm ci` in a directory, unless its lock file is unchanged since the last run.
pub fn install_in(folder: &str) -> Result<()> {
    doctor::require(&doctor::REQUIRED[3..5])?;
    let _npm = NPM.lock().unwrap_or_else(PoisonError::into_inner);
    let mut hash = DefaultHasher::new();
    std::fs::read(format!("{folder}/package-lock.json"))?.hash(&mut hash);
    let stamp = format!("{:x}", hash.finish());
    let stamp_file = format!("{folder}/node_modules/{STAMP}");
    if is_stamped(&stamp_file, &stamp) {
        return Ok(());
    }
    let arguments = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--fetch-retries=2", "--fetch-timeout=30000"];
    ensure!(run::stream(run::npm(folder).args(arguments))?.success, "`npm ci` failed in {folder}");
    std::fs::write(stamp_file, stamp)?;
    Ok(())
}

/// Installs the packages and bundles the client. Types and the size budget are checked by the `web` test stage.
pub fn build() -> Result<()> {
    install()?;
    let _npm = NPM.lock().unwrap_or_else(PoisonError::into_inner);
    let mut hash = DefaultHasher::new();
    for source in repo::sources()?.iter().filter(|source| source.path.starts_with("web/") && !source.path.starts_with("web/e2e/")) {
        (&source.path, &source.text).hash(&mut hash);
    }
    let stamp = format!("{:x}", hash.finish());
    let stamp_file = format!("{DIST_DIR}/{STAMP}");
    if is_stamped(&stamp_file, &stamp) {
        return Ok(());
    }
    let arguments = ["run", "--silent", "build", "--workspace=app", "--", "--logLevel=error"];
    ensure!(run::stream(run::npm(WEB).args(arguments))?.success, "cannot build the web client");
    std::fs::write(stamp_file, stamp)?;
    Ok(())
}

fn is_stamped(path: &str, stamp: &str) -> bool {
    Path::new(path).exists() && std::fs::read_to_string(path).is_ok_and(|stored| stored == stamp)
}
