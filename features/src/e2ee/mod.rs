//! Key distribution for end-to-end encrypted rooms. The server stores and forwards; clients do all cryptography.
//!
//! Every write is conditional, so any node can serve any request. Changes of an inbox go through one node, to avoid conflicts.

mod account;
mod backup;
mod devices;
mod identity;
mod inbox;
mod log;
mod personal;
mod pre_keys;
mod recipients;
pub(crate) mod revealed;
mod signed;
mod writer;

use std::sync::Arc;

use futures_util::FutureExt;
use schema::error::RequestError;
use schema::{DeviceId, ErrorCode, LoginId, UserId};
use tokio::task::JoinSet;

use crate::{Host, jobs};

const CALLS_AT_ONCE: usize = 16;
/// Tells a user's connections to synchronise. The data is the id of the device concerned, or empty for all.
const SIGNAL: &str = "keys";
/// Per claim or send.
const ADDRESSES_MAX: usize = 250;

#[derive(Clone)]
pub struct KeyServer {
    host: Host,
    jobs: jobs::Queue,
    inboxes: Arc<writer::InboxWriter>,
}

/// A device as its own client addresses it.
#[derive(Clone, Copy)]
pub struct OwnDevice {
    pub user: UserId,
    pub login: LoginId,
    pub device: DeviceId,
}

impl KeyServer {
    pub fn start(host: Host, tasks: &mut JoinSet<()>) -> Self {
        let server = Self { jobs: jobs::Queue::new(host.clone(), "keys"), inboxes: writer::InboxWriter::start(host.clone()), host };
        tasks.spawn(jobs::run(server.jobs.clone(), server.clone()).boxed());
        server
    }
}

fn check_bytes(field: &str, value: &str, max: usize) -> Result<(), RequestError> {
    let code = if value.is_empty() { ErrorCode::BadRequest } else { ErrorCode::TooLong };
    if (1..=max).contains(&value.len()) { Ok(()) } else { Err(RequestError::new(code, format!("`{field}` must have 1 to {max} bytes"))) }
}

fn check_count(field: &str, count: usize, max: usize) -> Result<(), RequestError> {
    if count <= max { Ok(()) } else { Err(RequestError::new(ErrorCode::TooLong, format!("`{field}` must have at most {max} entries"))) }
}

fn keep_last<T>(items: &mut Vec<T>, count: usize) {
    items.drain(..items.len().saturating_sub(count));
}
