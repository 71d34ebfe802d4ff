//! Downloads the servers that Hubbub is compared with into the user's cache, on demand. Versions are pinned, except for Debian packages,
//! which follow the machine's release. Packages are only unpacked, so nothing is installed and no service starts. An unavailable server is
//! reported, and the others are still measured.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::{client, doctor, run};

struct Peer {
    name: &'static str,
    fetch: fn(&Path) -> Result<PathBuf>,
}

const PEERS: &[Peer] = &[
    Peer { name: "bun", fetch: bun },
    Peer { name: "bun-our-bytes", fetch: bun },
    Peer { name: "centrifugo", fetch: centrifugo },
    Peer { name: "centrifugo-redis", fetch: centrifugo_with_redis },
    Peer { name: "floor", fetch: floor },
    Peer { name: "socket.io", fetch: npm },
    Peer { name: "nats", fetch: nats },
    Peer { name: "jetstream", fetch: nats },
    Peer { name: "nchan", fetch: nchan },
    Peer { name: "ejabberd", fetch: ejabberd },
];

const NATS: &str = "github.com/nats-io/nats-server/v2";
const NATS_VERSION: &str = "v2.15.2";
const CENTRIFUGO: &str = "github.com/centrifugal/centrifugo/v6";
const CENTRIFUGO_VERSION: &str = "v6.9.1";

/// Returns the arguments for `hubbub-bench peers`: the fetched servers with their paths, and the unavailable ones.
pub fn arguments(only: &[String]) -> Result<Vec<String>> {
    for name in only {
        let names: Vec<_> = PEERS.iter().map(|peer| peer.name).collect();
        ensure!(names.contains(&name.as_str()), "unknown peer `{name}`; choose from {}", names.join(", "));
    }
    let cache = run::cache_folder()?.join("peers");
    fs::create_dir_all(&cache).with_context(|| format!("cannot create {}", cache.display()))?;
    let mut arguments = Vec::new();
    for peer in PEERS.iter().filter(|peer| only.is_empty() || only.iter().any(|name| name == peer.name)) {
        println!("fetching {}", peer.name);
        match (peer.fetch)(&cache) {
            Ok(program) => arguments.extend(["--peer".to_owned(), format!("{}={}", peer.name, program.display())]),
            Err(error) => {
                println!("{}: {error:#}", peer.name);
                arguments.extend(["--missing".to_owned(), format!("{}={error:#}", peer.name)]);
            }
        }
    }
    Ok(arguments)
}

/// Installs the packages of `loadtest/peers/package-lock.json` without running their scripts.
fn npm(cache: &Path) -> Result<PathBuf> {
    doctor::require(&doctor::REQUIRED[3..5])?;
    let folder = cache.join("npm");
    fs::create_dir_all(&folder)?;
    for file in ["package.json", "package-lock.json", ".npmrc"] {
        fs::copy(Path::new("loadtest/peers").join(file), folder.join(file)).with_context(|| format!("cannot copy {file}"))?;
    }
    client::install_in(&folder.display().to_string())?;
    Ok(folder.join("node_modules"))
}

fn bun(cache: &Path) -> Result<PathBuf> {
    let builds = npm(cache)?.join("@oven");
    let built = fs::read_dir(&builds).into_iter().flatten().flatten().map(|entry| entry.path().join("bin/bun"));
    let mut found: Vec<_> = built.filter(|program| run::capture(Command::new(program).arg("--version")).is_ok()).collect();
    found.pop().context("the package `bun` has no binary for this platform")
}

fn nats(cache: &Path) -> Result<PathBuf> {
    go_install(&cache.join(format!("nats-{NATS_VERSION}")), "nats-server", &format!("{NATS}@{NATS_VERSION}"))
}

fn centrifugo(cache: &Path) -> Result<PathBuf> {
    go_install(&cache.join(format!("centrifugo-{CENTRIFUGO_VERSION}")), "centrifugo", &format!("{CENTRIFUGO}@{CENTRIFUGO_VERSION}"))
}

fn centrifugo_with_redis(cache: &Path) -> Result<PathBuf> {
    doctor::require(doctor::FOR_REDIS)?;
    centrifugo(cache)
}

/// The floor is part of the harness.
fn floor(_cache: &Path) -> Result<PathBuf> {
    Ok(super::binaries_folder()?.join("hubbub-bench"))
}

/// Builds a Go module (`path@version`) into `folder`, unless its binary is already there.
fn go_install(folder: &Path, binary: &str, module: &str) -> Result<PathBuf> {
    let program = folder.join(binary);
    if !program.exists() {
        let mut go = Command::new("go");
        go.args(["install", module]).env("GOBIN", folder).env("CGO_ENABLED", "0");
        ensure!(run::inherit(&mut go).context("this peer is built with Go")?, "go could not build {module}");
    }
    Ok(program)
}

fn nchan(cache: &Path) -> Result<PathBuf> {
    debian(cache, "nchan", &["nginx", "libnginx-mod-nchan"])
}

fn ejabberd(cache: &Path) -> Result<PathBuf> {
    debian(cache, "ejabberd", &["ejabberd", "erlang-p1-sqlite3"])
}

/// Unpacks Debian packages, and the dependencies that the system lacks, into their own directory.
fn debian(cache: &Path, name: &str, packages: &[&str]) -> Result<PathBuf> {
    let folder = cache.join(name);
    if folder.join("usr").exists() {
        return Ok(folder);
    }
    let mut plan = Command::new("apt-get");
    plan.args(["-s", "--no-install-recommends", "install"]).args(packages).env("LC_ALL", "C");
    let mut planned = run::capture(&mut plan);
    if planned.is_err() && rustix::process::geteuid().is_root() {
        run::capture(Command::new("apt-get").args(["-q", "update"])).context("this peer needs Debian's package tools")?;
        planned = run::capture(&mut plan);
    }
    let planned = planned.context("this peer needs Debian's package tools")?;
    let needed: Vec<_> = planned.lines().filter_map(|line| line.strip_prefix("Inst ")?.split(' ').next()).collect();
    // If the packages are already installed, apt lists nothing, so download them explicitly.
    let needed = if needed.is_empty() { packages.to_vec() } else { needed };
    let downloads = cache.join(format!("{name}.parts"));
    let unpacked = cache.join(format!("{name}.new"));
    for folder in [&downloads, &unpacked] {
        fs::remove_dir_all(folder).ok();
        fs::create_dir_all(folder)?;
    }
    println!("fetching {}", needed.join(" "));
    run::capture(Command::new("apt-get").arg("download").args(&needed).current_dir(&downloads))?;
    for download in fs::read_dir(&downloads)? {
        run::capture(Command::new("dpkg").arg("-x").arg(download?.path()).arg(&unpacked))?;
    }
    fs::rename(&unpacked, &folder)?;
    fs::remove_dir_all(&downloads)?;
    Ok(folder)
}
