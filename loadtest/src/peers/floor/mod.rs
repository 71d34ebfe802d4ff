//! The floor: the least work that a durable chat server can do. One thread reads the ready sockets, appends their posts to a log, syncs
//! once and sends each post to its room. It has no authentication, message format, history or index.
//!
//! The server is a hidden subcommand of `hubbub-bench`, and speaks the same protocol as the Bun peer.

mod log;
mod server;
mod wire;

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Error};

use super::server::Server;
use super::{RunningServer, Setup, bun};
use crate::process::free_address;

/// `setup.program` is `hubbub-bench`.
pub(super) fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let mut command = Command::new(setup.program);
    command.args(["floor", "--listen", &address.to_string(), "--log", "posts"]);
    let server = Server::start(command, setup.folder, setup.cpus, address, String::new())?;
    Ok(RunningServer { server, adapter: bun::adapter(address, setup.layout.shape()) })
}

/// Returns only on an error.
pub fn serve(address: SocketAddr, log: &Path) -> Result<(), Error> {
    let log = log::Log::create(log).with_context(|| format!("cannot create {}", log.display()))?;
    let listener = mio::net::TcpListener::bind(address).with_context(|| format!("cannot listen on {address}"))?;
    Ok(server::Floor::new(listener, log)?.run()?)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::counting::{Clients, adapter, text};

    #[test]
    fn posts_are_logged_and_reach_only_their_rooms() {
        let folder = tempfile::tempdir().unwrap();
        let (path, listener) = (folder.path().join("posts"), mio::net::TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap());
        let address = listener.local_addr().unwrap();
        let floor = server::Floor::new(listener, log::Log::create(&path).unwrap()).unwrap();
        std::thread::spawn(move || floor.run());
        let mut clients = Clients::new(bun::adapter(address, (2, 3))).unwrap();
        clients.join(0..6).unwrap();
        clients.ledger.padding = 200;

        clients.post_and_wait(0, 0).unwrap();
        let counts = clients.closed_loop(4, Duration::from_millis(20)).unwrap();
        assert_eq!((counts.live, counts.completions.count()), (3 * counts.offered, counts.offered));
        let mut first = String::new();
        text::write(&mut first, 0, 1);
        assert!(adapter::find(&std::fs::read(&path).unwrap(), first.as_bytes()).is_some());
    }
}
