//! TLS between machines: a node trusts only its CA file, and a store process never serves other machines in plaintext.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use store::remote::{Acceptor, Server, ServerConfig};
use store::{Error, Journal, Remote, RemoteConfig, SimStore};
use tempfile::TempDir;
use tokio::net::TcpListener;

use super::{SLOT, secret};

struct KeyPair {
    folder: TempDir,
}

impl KeyPair {
    fn generate() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let generated = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        std::fs::write(folder.path().join("cert.pem"), generated.cert.pem()).unwrap();
        std::fs::write(folder.path().join("key.pem"), generated.signing_key.serialize_pem()).unwrap();
        Self { folder }
    }
    fn certificate(&self) -> PathBuf {
        self.folder.path().join("cert.pem")
    }
    fn key(&self) -> PathBuf {
        self.folder.path().join("key.pem")
    }
}

async fn serve(pair: &KeyPair) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let config = ServerConfig { acceptor: Acceptor::new(&pair.certificate(), &pair.key()).unwrap(), ..ServerConfig::new(secret()) };
    Server::start(listener, Arc::new(SimStore::default()), config).unwrap()
}

fn config(server: &Server, authority: &KeyPair) -> RemoteConfig {
    let address = server.address().to_string();
    RemoteConfig { authority: Some(authority.certificate()), ..RemoteConfig::new(address, secret()) }
}

#[tokio::test]
async fn a_node_trusts_only_its_configured_certificate() {
    let (trusted, other) = (KeyPair::generate(), KeyPair::generate());
    let server = serve(&trusted).await;
    let node = Remote::open(config(&server, &trusted)).await.unwrap();
    node.fence(SLOT, 1).await.unwrap();
    let untrusted = RemoteConfig { open_timeout: Duration::from_secs(2), ..config(&server, &other) };
    let Err(Error::Unusable(message)) = Remote::open(untrusted).await else { panic!("an untrusted certificate was accepted") };
    assert!(message.contains("certificate"), "{message}");
}

#[tokio::test]
async fn a_public_listener_requires_tls() {
    let listener = TcpListener::bind("0.0.0.0:0").await.unwrap();
    let started = Server::start(listener, Arc::new(SimStore::default()), ServerConfig::new(secret()));
    let Err(Error::Unusable(message)) = started else { panic!("the server started without TLS") };
    assert!(message.ends_with("is reachable from other machines; provide a TLS certificate or listen on 127.0.0.1"), "{message}");
}
