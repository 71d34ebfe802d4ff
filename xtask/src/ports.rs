//! Finds free loopback ports, and persists those that must stay the same across starts. Ports are not reserved.

use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU16, Ordering};

use anyhow::{Context, Result, ensure};
use uuid::Uuid;

/// Below the ephemeral range, so that a port stays free while its server starts or restarts, and above the ports of the test suites
/// (`web/e2e/src/ports.ts`), which run at the same time.
const FIRST: u16 = 24_000;
const COUNT: u16 = 6_000;

/// Fails early, because the server would report the conflict only in its log.
pub fn ensure_free(port: u16) -> Result<()> {
    ensure!(is_free(port), "port {port} is taken: stop the process that uses it, or choose another with `--port N`");
    Ok(())
}

pub fn is_free(port: u16) -> bool {
    is_free_on(Ipv4Addr::LOCALHOST, port)
}

pub fn is_free_on(address: Ipv4Addr, port: u16) -> bool {
    TcpListener::bind((address, port)).is_ok()
}

/// Returns a free port. Calls continue from a random start, so one process does not get the same port twice.
pub fn free() -> Result<u16> {
    static NEXT: LazyLock<AtomicU16> = LazyLock::new(|| AtomicU16::new(Uuid::new_v4().as_fields().1 % COUNT));
    let mut ports = (0..COUNT).map(|_| FIRST + NEXT.fetch_add(1, Ordering::Relaxed) % COUNT);
    ports.find(|port| is_free(*port)).context("no free port")
}

/// The port in this file, or a free one that is written to it. `near` spreads servers that start at the same time; the search begins
/// half the range away from it, clear of the next results of [`free`].
pub fn persistent(file: &Path, near: u16, is_free: impl Fn(u16) -> bool) -> Result<u16> {
    let saved = std::fs::read_to_string(file).ok().and_then(|port| port.trim().parse::<u16>().ok());
    let Some(port) = saved else {
        let mut ports = (0..COUNT).map(|step| FIRST + (near % COUNT + COUNT / 2 + step) % COUNT);
        let port = ports.find(|port| is_free(*port)).context("no free port for cluster traffic")?;
        std::fs::write(file, port.to_string())?;
        return Ok(port);
    };
    let folder = file.parent().unwrap_or(file).display();
    ensure!(
        is_free(port),
        "port {port} is taken, but it is the cluster port of the node in {folder}: stop the process that uses it, or delete the data with `--fresh`"
    );
    Ok(port)
}
