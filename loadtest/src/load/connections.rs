//! Opens reading connections for many users, a few at a time. Dropping a connection closes it.

use std::sync::Arc;

use futures_util::stream::{self, StreamExt};
use tokio::net::tcp::OwnedWriteHalf;
use tokio::task::JoinHandle;

use super::raw::{self, Counts, FrameSummary};
use super::{Error, progress};
use crate::client::Target;
use crate::users::{TestUser, source};

const CONCURRENT_HANDSHAKES: usize = 32;

pub struct Connection {
    pub reader: JoinHandle<crate::client::Error>,
    pub writer: OwnedWriteHalf,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

/// Connects all users in order. Each connection passes its frames to `on_frame`. Source addresses start at number `first_source`.
pub async fn connect(
    target: Target,
    first_source: u32,
    users: &[TestUser],
    counts: &Arc<Counts>,
    on_frame: impl Fn(FrameSummary) + Clone + Send + 'static,
) -> Result<Vec<Connection>, Error> {
    let bar = progress("connecting", users.len());
    let opening = stream::iter(users.iter().enumerate()).map(|(number, user)| {
        let from = Target { source: Some(source(first_source, number as u32)), ..target };
        let (counts, bar, on_frame) = (Arc::clone(counts), bar.clone(), on_frame.clone());
        async move {
            let (reader, writer) = raw::open(from, user, counts).await?;
            bar.inc(1);
            Ok::<_, Error>(Connection { reader: tokio::spawn(reader.run(on_frame)), writer })
        }
    });
    let mut opening = opening.buffered(CONCURRENT_HANDSHAKES);
    let mut connections = Vec::with_capacity(users.len());
    while let Some(connection) = opening.next().await {
        connections.push(connection?);
    }
    bar.finish_and_clear();
    Ok(connections)
}
