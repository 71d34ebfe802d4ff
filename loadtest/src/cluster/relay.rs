//! Forwards TCP connections from a cluster's private network to a database outside it. The cluster's nodes then reach the database at the
//! store's host, where network faults apply to it as they do to a store process.

use std::io;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;

/// Closes its listener and connections when dropped.
pub(super) struct Relay {
    _stop: oneshot::Sender<()>,
}

impl Relay {
    /// Connections to `target` start in the calling thread's network namespace.
    pub(super) fn start(listener: std::net::TcpListener, target: String) -> io::Result<Self> {
        listener.set_nonblocking(true)?;
        let (stop, stopped) = oneshot::channel();
        std::thread::spawn(move || {
            tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
                tokio::select! {
                    _ = stopped => Ok(()),
                    result = accept(listener, target) => result,
                }
            })
        });
        Ok(Self { _stop: stop })
    }
}

async fn accept(listener: std::net::TcpListener, target: String) -> io::Result<()> {
    let listener = TcpListener::from_std(listener)?;
    loop {
        let (client, _) = listener.accept().await?;
        tokio::spawn(forward(client, target.clone()));
    }
}

async fn forward(mut client: TcpStream, target: String) -> io::Result<()> {
    let mut server = TcpStream::connect(target).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut client, &mut server).await.map(drop)
}
