//! Data written by each release opens completely.

use std::process::Command;

use super::fixture::{BINARY, Fixture, RELEASES, succeed};
use crate::access::eventually;

/// The first release had neither encryption at rest nor an erasure ledger.
fn later_releases() -> &'static [&'static str] {
    &RELEASES[1..]
}

fn restore(fixture: &Fixture) -> Command {
    let mut command = Command::new(BINARY);
    command.arg("restore").arg(fixture.path("backup")).env("HUBBUB_NODE_DATA_DIR", fixture.path("data")).envs(fixture.environment());
    command
}

#[tokio::test]
async fn a_released_data_directory_opens() {
    for release in RELEASES {
        Fixture::unpack(release, "embedded").verify().await;
    }
}

#[tokio::test]
async fn a_released_encrypted_data_directory_opens() {
    for release in later_releases() {
        Fixture::unpack(release, "encrypted").verify().await;
    }
}

#[tokio::test]
async fn a_released_backup_restores() {
    for release in RELEASES {
        let fixture = Fixture::unpack(release, "backup");
        succeed(restore(&fixture).arg("--no-ledger"));
        fixture.verify().await;
    }
}

#[tokio::test]
async fn a_released_encrypted_backup_restores() {
    for release in later_releases() {
        let fixture = Fixture::unpack(release, "encrypted-backup");
        succeed(restore(&fixture).arg("--no-ledger"));
        fixture.verify().await;
    }
}

#[tokio::test]
async fn a_released_ledger_erases_a_user_who_was_deleted_after_the_backup() {
    for release in later_releases() {
        let fixture = Fixture::unpack(release, "ledger");
        succeed(restore(&fixture).arg("--ledger").arg(fixture.path("erasures.jsonl")));
        let node = fixture.start().await;
        fixture.replay(&node, "ledger").await;
    }
}

/// `web/e2e/api/release-services.test.ts` checks the fixture's other jobs.
#[tokio::test]
async fn a_released_job_finishes_erasing_a_tenant() {
    for release in &RELEASES[3..] {
        let fixture = Fixture::unpack(release, "jobs");
        let node = fixture.start().await;
        fixture.replay(&node, "jobs").await;
    }
}

#[tokio::test]
async fn a_released_restore_keeps_outbound_deliveries_paused() {
    for release in &RELEASES[5..] {
        let fixture = Fixture::unpack(release, "restored");
        let node = fixture.start().await;
        fixture.replay(&node, "restored").await;
        eventually("the node warns of the pause", async || fixture.log().contains("hubbub outbound resume")).await;
    }
}

#[tokio::test]
async fn offline_commands_leave_the_data_usable_by_the_previous_release() {
    let fixture = Fixture::unpack(RELEASES[RELEASES.len() - 1], "embedded");
    let file = fixture.path("import.jsonl");
    std::fs::write(&file, r#"{"user": "ada", "ts": "2024-01-01T00:00:00Z", "text": "hello"}"#).unwrap();
    for arguments in [&["import", file.to_str().unwrap(), "--room", "imported", "--dry-run"][..], &["apikey", "create"]] {
        succeed(Command::new(BINARY).args(arguments).env("HUBBUB_NODE_DATA_DIR", fixture.path("data")).envs(fixture.environment()));
    }
    let store = store::Embedded::open(fixture.path("data/store"), store::EmbeddedConfig::default()).unwrap();
    assert_eq!(store::level::read(&store).await, Ok(schema::level::Capability::PREVIOUS.level()));
}
