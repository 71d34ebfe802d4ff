//! `hubbub health`: queries the configured admin port's readiness probe, for health checks where no HTTP client is installed.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, bail};
use http_body_util::{BodyExt, Empty};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;

use super::output;

/// Short, so that the error is printed before the caller's own deadline.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Fails with the reason if the node is not ready or does not respond.
pub async fn run(admin: SocketAddr, json: bool) -> anyhow::Result<()> {
    let address = reachable(admin);
    let result = tokio::time::timeout(TIMEOUT, probe(address)).await;
    let (is_ready, report) = result
        .unwrap_or_else(|_| bail!("no response within {} s", TIMEOUT.as_secs()))
        .with_context(|| format!("cannot reach a node at {address} (listen.admin)"))?;
    if json {
        output::print(&format!("{report}\n"));
    } else {
        // Scripts compare the standard output with "ready".
        report["notes"].as_array().into_iter().flatten().filter_map(|note| note.as_str()).for_each(|note| eprintln!("note: {note}"));
    }
    let problems = report["wrong"].as_array().into_iter().flatten().filter_map(|problem| problem.as_str());
    match problems.collect::<Vec<_>>().join("; ") {
        _ if is_ready && json => {}
        _ if is_ready => output::print("ready\n"),
        problems if problems.is_empty() => bail!("the node is not ready: it is {}", report["phase"].as_str().unwrap_or("unavailable")),
        problems => bail!("the node is not ready: {problems}"),
    }
    Ok(())
}

/// Replaces a wildcard listen address with the loopback address.
fn reachable(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(if address.is_ipv4() { IpAddr::V4(Ipv4Addr::LOCALHOST) } else { IpAddr::V6(Ipv6Addr::LOCALHOST) });
    }
    address
}

async fn probe(address: SocketAddr) -> anyhow::Result<(bool, serde_json::Value)> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(TcpStream::connect(address).await?)).await?;
    let connection = tokio::spawn(connection);
    let request = Request::get("/readyz").header(header::HOST, address.to_string()).body(Empty::<Bytes>::new())?;
    let response = sender.send_request(request).await?;
    let is_ready = response.status().is_success();
    let report = serde_json::from_slice(&response.into_body().collect().await?.to_bytes())?;
    connection.abort();
    Ok((is_ready, report))
}
