//! Builds the web client and generates the table of files that `src/pages/embedded.rs` includes.
//!
//! `HUBBUB_EMBED_WEB` selects the source:
//! - `build` (the default for release builds): run npm on a copy of `web/`.
//! - `none` (the default for development builds): embed nothing, so that web edits never rebuild Rust.
//! - a directory: embed a client that is already built. A relative path starts at the repository's root.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::UNIX_EPOCH;
use std::{env, fs};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

fn main() -> ExitCode {
    let Err(error) = generate() else { return ExitCode::SUCCESS };
    eprintln!("Cannot embed the web client: {error}");
    eprintln!("To embed a prebuilt client, set HUBBUB_EMBED_WEB to its directory. To build without one, set HUBBUB_EMBED_WEB=none.");
    ExitCode::FAILURE
}

fn generate() -> Result<()> {
    println!("cargo::rerun-if-env-changed=HUBBUB_EMBED_WEB");
    env::set_current_dir("../..")?;
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let is_release = env::var("PROFILE")? == "release";
    let entries = match (env::var("HUBBUB_EMBED_WEB").unwrap_or_default().as_str(), is_release) {
        ("none", _) | ("", false) => String::new(),
        ("build", _) | ("", true) => table_entries(&build_client(&out.join("web"))?)?,
        (directory, _) => {
            watch(Path::new(directory))?;
            table_entries(&std::path::absolute(directory)?)?
        }
    };
    Ok(fs::write(out.join("web_assets.rs"), format!("&[\n{entries}]"))?)
}

/// Cargo would resolve a relative path from this crate's directory.
fn watch(path: &Path) -> Result<()> {
    println!("cargo::rerun-if-changed={}", std::path::absolute(path)?.display());
    Ok(())
}

/// Builds in `work`, because a build script must not write to the source tree. Returns the output directory.
fn build_client(work: &Path) -> Result<PathBuf> {
    for program in ["node", "npm"] {
        if Command::new(program).arg("--version").output().is_err() {
            return Err(format!("`{program}` was not found in PATH. Install Node.js 26 or newer, with npm.").into());
        }
    }
    if work.exists() {
        fs::remove_dir_all(work)?;
    }
    // Directories are watched so that added files count; `web` as a whole would include node_modules.
    watch(Path::new("web/app/src"))?;
    watch(Path::new("web/app/public"))?;
    for source in list_files(Path::new("web"))? {
        watch(&source)?;
        let copy = work.join(source.strip_prefix("web")?);
        fs::create_dir_all(copy.parent().unwrap_or(work))?;
        fs::copy(source, copy)?;
    }
    run(work, "npm", &["ci", "--include=dev", "--workspace=app", "--workspace=sdk"])?;
    run(work, "npm", &["run", "build", "--workspace=app"])?;
    run(work, "node", &["app/build/compress.mjs"])?;
    fs::remove_dir_all(work.join("node_modules"))?;
    Ok(work.join("app/dist"))
}

fn run(directory: &Path, program: &str, arguments: &[&str]) -> Result<()> {
    // Cargo reads this script's stdout as instructions.
    let status = Command::new(program).args(arguments).current_dir(directory).stdout(std::io::stderr()).status()?;
    if status.success() { Ok(()) } else { Err(format!("`{program} {}` failed; see its output above.", arguments.join(" ")).into()) }
}

fn table_entries(dist: &Path) -> Result<String> {
    if !dist.join("index.html").is_file() {
        return Err(format!("{} contains no index.html.", dist.display()).into());
    }
    let mut entries = String::new();
    // The server restores a file from its gzip copy.
    for file in list_files(dist)?.into_iter().filter(|file| !file.with_added_extension("gz").is_file()) {
        let path = file.strip_prefix(dist)?;
        let modified_s = file.metadata()?.modified()?.duration_since(UNIX_EPOCH)?.as_secs();
        writeln!(entries, "Asset {{ path: {path:?}, bytes: include_bytes!({file:?}), modified_s: {modified_s} }},")?;
    }
    Ok(entries)
}

/// Lists files recursively, in sorted order, without npm's packages and build output.
fn list_files(directory: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).map_err(|error| format!("{}: {error}", directory.display()))? {
        let path = entry?.path();
        if path.is_file() {
            files.push(path);
        } else if path.is_dir() && !path.ends_with("node_modules") && !path.ends_with("dist") {
            files.extend(list_files(&path)?);
        }
    }
    files.sort();
    Ok(files)
}
