//! The platform and the logic of features, on real actors.

mod audience;
mod chat;
mod clock;
mod counting;
mod customers;
mod failover;
mod fan_out;
mod feed;
mod feed_sharing;
mod fixture;
mod inbox_filters;
mod inboxes;
mod jobs;
mod labels;
mod location_backfill;
mod mail;
mod moderation;
mod notify;
mod outbound_pause;
mod push_budget;
mod push_owners;
mod reads;
mod retention;
mod retention_budget;
mod room_list;
mod room_types;
mod rows;
mod rule_memory;
mod scheduled;
mod search;
mod server_api;
mod server_lists;
mod storage_quota;
mod streams;
mod tenant_scope;
mod threads;
mod viewers;
mod views;
mod webhooks;

use std::sync::Arc;

use store::remote::{Secret, Server, ServerConfig};
use store::{Embedded, EmbeddedConfig, Remote, RemoteConfig};

fn embedded(folder: &tempfile::TempDir) -> Arc<Embedded> {
    Arc::new(Embedded::open(folder.path().join("store"), EmbeddedConfig { ballast_bytes: 0, ..EmbeddedConfig::default() }).unwrap())
}

#[test]
fn failover_on_the_embedded_store() {
    let folder = tempfile::tempdir().unwrap();
    let store = embedded(&folder);
    failover::run(|| fixture::store(store.clone()));
}

#[test]
fn failover_on_the_store_server() {
    let (folder, runtime) = (tempfile::tempdir().unwrap(), tokio::runtime::Runtime::new().unwrap());
    let secret = Secret::new(&[b's'; 40]).unwrap();
    let server = runtime.block_on(async {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        Server::start(listener, embedded(&folder), ServerConfig::new(secret.clone())).unwrap()
    });
    let connect = || runtime.block_on(Remote::open(RemoteConfig::new(server.address().to_string(), secret.clone()))).unwrap();
    failover::run(|| fixture::store(Arc::new(connect())));
    runtime.block_on(server.stop());
}
