//! Downloads Cassandra's JARs into the user's cache once. Maven's own configuration selects the repository.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::run;

pub const VERSION: &str = "5.0.8";
/// The plugin's version is pinned for reproducibility.
const COPY_GOAL: &str = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies";
/// The timeout in milliseconds for an unresponsive repository; each file is tried three times.
const TIMEOUT_OPTION: &str = "-Daether.transport.http.requestTimeout=60000";

/// Returns the directory that contains the JARs.
pub fn fetch() -> Result<PathBuf> {
    let cache = run::cache_folder()?;
    let folder = cache.join(format!("cassandra-{VERSION}"));
    if folder.exists() {
        return Ok(folder);
    }
    println!("fetching Cassandra {VERSION} with Maven (70 MB, first run only)");
    // Download to a temporary directory and rename it, so that the result is atomic even with concurrent fetches.
    let partial = cache.join(format!("cassandra-{VERSION}.{}", std::process::id()));
    std::fs::create_dir_all(&partial)?;
    let pom = partial.join("pom.xml");
    std::fs::write(&pom, include_str!("pom.xml"))?;
    let mut maven = Command::new("mvn");
    maven.args(["--batch-mode", "--quiet", "-Dstyle.color=never", "-DincludeScope=runtime"]).arg(TIMEOUT_OPTION).arg("--file").arg(&pom);
    maven.arg(format!("-Dcassandra={VERSION}")).arg(format!("-DoutputDirectory={}", partial.display())).arg(COPY_GOAL);
    let maven = maven.stdin(Stdio::null()).output().context("Maven is missing; run `cargo xtask doctor` for install hints")?;
    if !maven.status.success() || std::fs::rename(&partial, &folder).is_err() {
        std::fs::remove_dir_all(&partial)?;
    }
    let output = String::from_utf8_lossy(&maven.stdout);
    let reason = output.lines().find_map(|line| line.split_once("[ERROR] ")).map_or("no reason given", |(_, reason)| reason);
    ensure!(folder.exists(), "Maven could not download Cassandra {VERSION}: {reason}");
    Ok(folder)
}
