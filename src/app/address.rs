//! Binds listening addresses, with actionable errors.

use std::io;
use std::net::SocketAddr;

use hubbub_edge::Listener;
use tokio::net::{TcpListener, TcpSocket};

/// `key` is the configuration key or flag to name in an error.
pub async fn bind(address: SocketAddr, key: &str) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).await.map_err(|error| bind_error(address, key, &error))
}

/// Binds the address without listening. Until `listen`, connections are refused at once, so clients try another node instead of waiting.
pub fn reserve(address: SocketAddr, key: &str) -> anyhow::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() };
    let bound = socket.and_then(|socket| {
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        Ok(socket)
    });
    bound.map_err(|error| bind_error(address, key, &error))
}

pub fn listen(socket: TcpSocket, address: SocketAddr, key: &str) -> anyhow::Result<TcpListener> {
    socket.listen(Listener::backlog()).map_err(|error| bind_error(address, key, &error))
}

fn bind_error(address: SocketAddr, key: &str, error: &io::Error) -> anyhow::Error {
    match error.kind() {
        io::ErrorKind::AddrInUse => anyhow::anyhow!("{address} is already in use; stop the other program or change {key}"),
        io::ErrorKind::PermissionDenied => anyhow::anyhow!("no permission to listen on {address}; set {key} to a port above 1023"),
        _ => anyhow::anyhow!("cannot listen on {key} = \"{address}\": {error}"),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    #[tokio::test]
    async fn reserved_address_refuses_connections_until_it_listens() {
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let socket = reserve(any, "listen.http").unwrap();
        let address = socket.local_addr().unwrap();
        assert_eq!(TcpStream::connect(address).unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        let _listener = listen(socket, any, "listen.http").unwrap();
        assert!(TcpStream::connect(address).is_ok());
        let taken = reserve(address, "listen.http").unwrap_err().to_string();
        assert_eq!(taken, format!("{address} is already in use; stop the other program or change listen.http"));
    }
}
