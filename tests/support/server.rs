//! A complete node in the test process, with its own data directory and real ports.

use std::time::Duration;

use hubbub::app::{self, Running};
use hubbub_auth::{NewUser, SignedIn};
use hubbub_config::Config;
use loadtest::client::{Received, Socket, Target};
use schema::client::{ClientEvent, Hello};
use schema::wire::Format;
use schema::{DeviceId, ServerEvent};
use tempfile::TempDir;
use uuid::Uuid;

use super::auth::{PASSWORD, origin};

/// How soon a socket whose login has ended must be closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

pub struct TestServer {
    pub node: Running,
    _data: TempDir,
}

impl TestServer {
    pub async fn new() -> Self {
        Self::with(|_| {}).await
    }

    pub async fn with(change: impl FnOnce(&mut Config)) -> Self {
        let data = tempfile::tempdir().unwrap();
        let mut config = Config::default();
        change(&mut config);
        config.node.data_dir = data.path().join("data");
        config.listen.http.set_port(0);
        config.listen.admin.set_port(0);
        config.edge.io_workers = 1;
        Self { node: app::start(&config).await.unwrap(), _data: data }
    }

    pub async fn sign_up(&self, name: &str) -> SignedIn {
        let new = NewUser { name: name.into(), display: String::new(), password: PASSWORD.into(), admin: false };
        self.node.auth.sign_in.add_user(new).await.unwrap();
        self.log_in(name).await
    }

    pub async fn log_in(&self, name: &str) -> SignedIn {
        self.node.auth.sign_in.log_in(name, PASSWORD, origin()).await.unwrap()
    }

    /// Opens a socket and sends `hello`.
    pub async fn hello(&self, hello: Hello) -> Socket {
        let mut socket = Socket::open(Target::new(self.node.http), Format::Json).await.unwrap();
        socket.push(&ClientEvent::Hello(hello));
        socket
    }

    /// Opens a socket and waits for its initial sync.
    pub async fn connect(&self, signed_in: &SignedIn) -> Socket {
        let mut socket = self.hello(hello_with_token(&signed_in.access)).await;
        assert!(receives_ready(&mut socket).await);
        socket
    }

    pub fn target(&self) -> Target {
        Target::new(self.node.http)
    }
}

pub fn hello_with_token(token: &str) -> Hello {
    Hello { token: Some(token.into()), ticket: None, device: DeviceId(Uuid::now_v7()), resume: Vec::new() }
}

pub fn hello_with_ticket(ticket: &str) -> Hello {
    Hello { token: None, ticket: Some(ticket.into()), ..hello_with_token("") }
}

/// Returns false if the node closes the socket first.
pub async fn receives_ready(socket: &mut Socket) -> bool {
    loop {
        match socket.receive().await.unwrap() {
            Some(Received::Event(event)) if matches!(*event, ServerEvent::Ready(_)) => return true,
            Some(Received::Closed(_)) => return false,
            _ => {}
        }
    }
}

/// Waits up to `CLOSE_TIMEOUT` for the node to close the socket, and returns the close code.
pub async fn close_code(mut socket: Socket) -> u16 {
    let closed = async {
        loop {
            if let Some(Received::Closed(code)) = socket.receive().await.unwrap() {
                return code;
            }
        }
    };
    tokio::time::timeout(CLOSE_TIMEOUT, closed).await.expect("the node closes the socket")
}
