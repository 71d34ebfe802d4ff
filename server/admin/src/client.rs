//! The CLI's client for the admin socket.

use std::io;
use std::path::Path;
use std::time::Duration;

use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::{Request, header};
use hyper_util::rt::TokioIo;
use tokio::net::UnixStream;
use tokio::task::JoinHandle;

use super::{AdminCommand, AdminResponse, Refused, socket};

const RESPONSE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// How long a node has to show that it is responsive, before any command is sent.
const LIVENESS_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection to the responsive node that runs on a data directory.
pub struct AdminClient {
    sender: http1::SendRequest<Full<Bytes>>,
    connection: JoinHandle<hyper::Result<()>>,
}

impl Drop for AdminClient {
    fn drop(&mut self) {
        self.connection.abort();
    }
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Refused(#[from] Refused),
    #[error("the running node did not respond: {0}")]
    Io(String),
}

/// Returns `None` if no node runs on this data directory. Fails if the socket is inaccessible or the node does not respond.
pub async fn connect(data_dir: &Path) -> io::Result<Option<AdminClient>> {
    let stream = match UnixStream::connect(socket::path(data_dir)).await {
        Ok(stream) => stream,
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused) => return Ok(None),
        Err(error) => return Err(error),
    };
    match tokio::time::timeout(LIVENESS_TIMEOUT, AdminClient::handshake(stream)).await {
        Ok(client) => client.map(Some).map_err(io::Error::other),
        Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, unresponsive_message(data_dir))),
    }
}

fn unresponsive_message(data_dir: &Path) -> String {
    let path = display_path(data_dir);
    let timeout_s = LIVENESS_TIMEOUT.as_secs();
    format!("the node on {path} has not responded for {timeout_s} s and may be hung or suspended; see docs/runbooks/HubbubNodeAway.md")
}

/// Formats a path as absolute, so that it is valid from any working directory.
pub fn display_path(folder: &Path) -> String {
    std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned()).display().to_string()
}

impl AdminClient {
    /// The kernel accepts connections even for a suspended process, so this sends a request that every version rejects immediately.
    async fn handshake(stream: UnixStream) -> hyper::Result<Self> {
        let (sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let connection = features::task::spawn(connection);
        let mut client = Self { sender, connection };
        let request = Request::get("/").header(header::HOST, "localhost").body(Full::default()).expect("the request is a valid constant");
        client.sender.send_request(request).await?.into_body().collect().await?;
        Ok(client)
    }

    pub async fn call(mut self, command: &AdminCommand) -> Result<AdminResponse, Error> {
        let broken = |error: &dyn std::fmt::Display| Error::Io(error.to_string());
        let body = serde_json::to_vec(command).map_err(|error| broken(&error))?;
        let request = Request::post(socket::PATH)
            .header(header::HOST, "localhost")
            .header(header::CONTENT_TYPE, "application/json")
            .body(Full::new(Bytes::from(body)))
            .map_err(|error| broken(&error))?;
        self.sender.ready().await.map_err(|error| broken(&error))?;
        let response = self.sender.send_request(request).await.map_err(|error| broken(&error))?;
        let status = response.status();
        let body = Limited::new(response.into_body(), RESPONSE_BYTES_MAX).collect().await.map_err(|error| broken(&error))?.to_bytes();
        if status.is_success() {
            return schema::wire::from_json(&body).map_err(|error| broken(&error));
        }
        match schema::wire::from_json::<Refused>(&body) {
            Ok(refused) => Err(refused.into()),
            // The node runs another version, or does not know the command.
            Err(_) => Err(Error::Io(format!("{status}: {}", String::from_utf8_lossy(&body).trim()))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn connecting_to_a_hung_node_times_out() {
        let folder = tempfile::tempdir().unwrap();
        let _unresponsive_listener = socket::bind(folder.path()).unwrap();
        let Err(error) = connect(folder.path()).await else { panic!("expected a timeout") };
        assert!(error.to_string().contains("may be hung or suspended"), "{error}");
    }
}
