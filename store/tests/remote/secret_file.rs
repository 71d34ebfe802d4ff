//! Both sides read the secret's file at each connection.

use std::fs;
use std::sync::Arc;

use store::remote::{Secret, Server, ServerConfig};
use store::{Error, Remote, RemoteConfig, SimStore};
use tokio::net::TcpListener;

const OLD: [u8; 32] = [b'o'; 32];
const NEW: [u8; 32] = [b'n'; 32];

async fn serve(secret: Secret) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    Server::start(listener, Arc::new(SimStore::default()), ServerConfig::new(secret)).unwrap()
}

async fn connects(server: &Server, secret: Secret) -> bool {
    match Remote::open(RemoteConfig::new(server.address().to_string(), secret)).await {
        Ok(_) => true,
        Err(Error::Unusable(reason)) if reason.contains("different secret") => false,
        Err(error) => panic!("{error}"),
    }
}

#[tokio::test]
async fn the_store_process_uses_the_last_usable_secret_in_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("secret");
    fs::write(&file, OLD).unwrap();
    let server = serve(Secret::read(&file).unwrap()).await;
    let accepted = async || {
        let old = connects(&server, Secret::new(&OLD).unwrap()).await;
        let new = connects(&server, Secret::new(&NEW).unwrap()).await;
        (old, new)
    };
    assert_eq!(accepted().await, (true, false));
    fs::write(&file, NEW).unwrap();
    assert_eq!(accepted().await, (false, true));
    fs::write(&file, "half written").unwrap();
    assert_eq!(accepted().await, (false, true));
    fs::remove_file(&file).unwrap();
    assert_eq!(accepted().await, (false, true));
}

#[tokio::test]
async fn a_node_uses_a_secret_that_changed_after_its_start() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("secret");
    fs::write(&file, OLD).unwrap();
    let secret = Secret::read(&file).unwrap();
    let server = serve(Secret::new(&NEW).unwrap()).await;
    assert!(!connects(&server, secret.clone()).await);
    fs::write(&file, NEW).unwrap();
    assert!(connects(&server, secret).await);
}
