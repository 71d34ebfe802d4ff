//! Keeps a store process from converting the data of nodes that still run, and that it would not serve.

use std::path::Path;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use schema::level::OUTDATED_NODE;
use tokio::net::{TcpListener, TcpStream};

use crate::Error;
use crate::embedded::needs_conversion;
use crate::remote::handshake::read_frame;
use crate::remote::{Acceptor, Decoder, Frame, VersionRange};

/// Every release dials a store process that it has lost at least twice a second.
const LISTEN_TIME: Duration = Duration::from_secs(2);

/// If opening the store in `folder` would convert it, listens for a moment and fails if an outdated node connects. Other nodes are
/// disconnected, and dial again.
pub async fn refuse_outdated_nodes(folder: &Path, listener: &TcpListener, acceptor: &Acceptor) -> Result<(), Error> {
    if !needs_conversion(folder) {
        return Ok(());
    }
    let mut hellos = FuturesUnordered::new();
    let mut deadline = std::pin::pin!(tokio::time::sleep(LISTEN_TIME));
    loop {
        tokio::select! {
            biased;
            Some(speaks) = hellos.next() => {
                if Option::is_some_and(speaks, |speaks: VersionRange| speaks.newest < VersionRange::SUPPORTED.oldest) {
                    return Err(Error::Unusable(OUTDATED_NODE.into()));
                }
            }
            () = &mut deadline => return Ok(()),
            Ok((stream, _)) = listener.accept() => hellos.push(read_hello(acceptor, stream)),
        }
    }
}

async fn read_hello(acceptor: &Acceptor, stream: TcpStream) -> Option<VersionRange> {
    let mut stream = acceptor.accept(stream).await.ok()?;
    match read_frame(&mut stream, &mut Decoder::default()).await.ok()? {
        Frame::Hello { speaks, .. } => Some(speaks),
        _ => None,
    }
}
