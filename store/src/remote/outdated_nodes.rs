//! Keeps a store process from taking over the data of nodes that still run, and that it would not serve.

use std::path::Path;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use schema::level::{Capability, FeatureLevel, OUTDATED_NODE};
use tokio::net::{TcpListener, TcpStream};

use crate::embedded::needs_conversion;
use crate::remote::handshake::read_frame;
use crate::remote::{Acceptor, Decoder, Frame, VersionRange};
use crate::{Error, Records, level};

/// Every release dials a store process that it has lost at least twice a second.
const LISTEN_TIME: Duration = Duration::from_secs(2);

/// If opening the store in `folder` would convert it, fails while an outdated node runs.
pub async fn check_before_opening(folder: &Path, listener: &TcpListener, acceptor: &Acceptor) -> Result<(), Error> {
    if needs_conversion(folder) { refuse_outdated_nodes(listener, acceptor).await } else { Ok(()) }
}

/// If the store's feature level is that of an outdated release, fails while such a node runs.
pub async fn check_after_opening(records: &dyn Records, listener: &TcpListener, acceptor: &Acceptor) -> Result<(), Error> {
    let level = level::read(records).await?;
    // A store at the base level is new, or was converted.
    let is_outdated = FeatureLevel::BASE < level && level < Capability::PREVIOUS.level();
    if is_outdated { refuse_outdated_nodes(listener, acceptor).await } else { Ok(()) }
}

/// Listens for a moment, and fails if an outdated node connects. Other nodes are disconnected, and dial again.
async fn refuse_outdated_nodes(listener: &TcpListener, acceptor: &Acceptor) -> Result<(), Error> {
    let mut hellos = FuturesUnordered::new();
    let mut deadline = std::pin::pin!(tokio::time::sleep(LISTEN_TIME));
    loop {
        tokio::select! {
            biased;
            Some(versions) = hellos.next() => {
                if Option::is_some_and(versions, |versions: VersionRange| versions.newest < VersionRange::SUPPORTED.oldest) {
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
        Frame::Hello { versions, .. } => Some(versions),
        _ => None,
    }
}
