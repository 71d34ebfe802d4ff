//! Tables and rows written by each release open completely after `schema migrate`.

#[path = "../release/fixture.rs"]
mod fixture;

use std::process::Command;

use fixture::{BINARY, Fixture, RELEASES, read_json, succeed};
use loadtest::cluster::Database;
use scylla::client::session_builder::SessionBuilder;

#[tokio::test]
async fn a_released_keyspace_opens_after_migration() {
    for release in RELEASES {
        migrate_and_verify(release).await;
    }
}

async fn migrate_and_verify(release: &str) {
    let contact_points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL is set").split(',').map(str::to_owned).collect();
    let database = Database { contact_points, ..Database::default() };
    let mut fixture = Fixture::unpack(release, "cql");
    let keyspace = format!("release_{:08x}", rand::random::<u32>());
    let session = SessionBuilder::new().known_nodes(&database.contact_points).build().await.unwrap();
    let replication = "{'class': 'NetworkTopologyStrategy', 'replication_factor': 1}";
    session.query_unpaged(format!("CREATE KEYSPACE {keyspace} WITH replication = {replication}"), ()).await.unwrap();
    let statements: Vec<String> = read_json(&fixture.path("rows.json"));
    for statement in statements {
        session.query_unpaged(statement.replace("release_fixture", &keyspace), ()).await.unwrap();
    }

    succeed(Command::new(BINARY).args(["schema", "migrate"]).envs(database.environment(&keyspace)));
    let files = fixture.path("data/files").display().to_string();
    fixture.keys.extend([
        ("files", "dir", format!("{files:?}")),
        ("store", "backend", "\"cql\"".to_owned()),
        ("cql", "contact_points", format!("{:?}", database.contact_points)),
        ("cql", "keyspace", format!("{keyspace:?}")),
    ]);
    fixture.verify().await;
}
