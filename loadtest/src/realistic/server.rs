//! Starts the server under test and sends it REST requests.

use std::path::Path;

use anyhow::{Context, Result};
use hyper::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Options;
use crate::client::{Api, Error, Trust};
use crate::process::{self, Key, Process};

/// The settings of every trial: raised rate limits, and outbound requests to the local receiver only.
pub(crate) fn base_keys() -> Vec<Key<'static>> {
    let mut keys = process::quiet_keys();
    keys.push(("limits", "tls_accepts_per_core_per_second_max", "100000".to_owned()));
    keys.push(("outbound", "allow", "[\"127.0.0.1/32\"]".to_owned()));
    keys.push(("outbound", "allow_public", "false".to_owned()));
    keys
}

pub async fn start(options: &Options, folder: &Path, mut keys: Vec<Key<'static>>) -> Result<Process> {
    keys.extend(base_keys());
    let started = Process::start(&options.server, folder, &keys, options.server_core.map(|core| vec![core])).await;
    started.with_context(|| format!("cannot start a node with {} (use --server to choose the binary)", options.server.display()))
}

/// Writes a self-signed ECDSA certificate to `folder` and adds it to `keys`.
pub(crate) fn enable_tls(folder: &Path, keys: &mut Vec<Key<'static>>) -> Result<Trust> {
    const NAME: &str = "localhost";
    let (certificate, key) = process::write_certificate(folder, NAME)?;
    keys.push(("listen", "tls_cert", format!("{:?}", certificate.display().to_string())));
    keys.push(("listen", "tls_key", format!("{:?}", key.display().to_string())));
    Trust::of(NAME, Some(&certificate)).map_err(anyhow::Error::msg)
}

pub async fn send<T: DeserializeOwned>(api: &Api, method: Method, path: &str, body: &impl Serialize) -> Result<T, Error> {
    api.call(method, path, Some(schema::wire::to_json(body))).await
}
