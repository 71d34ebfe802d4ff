//! The first connection records its data centre, and later ones keep to it.

use schema::record::Installation;
use schema::{InstallationId, SlotId};
use store::conformance::run;
use store::cql::{Relocation, migrate, verify};
use store::{Cql, CqlConfig, Expect, Fenced, Journal, RecordsExt};
use tokio::sync::Notify;

use super::keyspace::KEYSPACE;

#[test]
fn another_data_centre_than_the_recorded_one_is_refused() {
    let elsewhere = CqlConfig { data_center: "elsewhere".into(), ..KEYSPACE.clone() };
    run(async {
        for error in [Cql::open(&elsewhere).await.err(), verify(&elsewhere).await.err(), migrate(&elsewhere, 1).await.err()] {
            let message = error.unwrap().to_string();
            assert!(message.contains("belongs to data centre") && message.contains("move-data-center elsewhere"), "{message}");
        }
        let message = Relocation::prepare(&elsewhere, "elsewhere").await.err().unwrap().to_string();
        assert!(message.contains("has no replicas"), "{message}");
    });
}

#[test]
fn too_large_a_replication_factor_creates_no_keyspace() {
    let config = CqlConfig { keyspace: format!("{}_wide", KEYSPACE.keyspace), ..KEYSPACE.clone() };
    run(async {
        // The factor is not checked for a keyspace that exists.
        for _ in 0..2 {
            let message = migrate(&config, 9).await.unwrap_err().to_string();
            assert!(message.contains("pass --replication"), "{message}");
        }
    });
}

/// The test database has one data centre, so the move ends where it began. Its steps are the same.
#[test]
fn an_interrupted_move_keeps_nodes_out_until_it_is_repeated_with_all_fences() {
    const SLOTS: u16 = 4;
    const EPOCH: u64 = 5 << 16;
    let config = CqlConfig { keyspace: format!("{}_moved", KEYSPACE.keyspace), ..KEYSPACE.clone() };
    run(async {
        migrate(&config, 1).await.unwrap();
        let overlooked = Cql::open(&config).await.unwrap();
        overlooked.store(&Installation { id: InstallationId::default(), created_at: 0, slots: SLOTS }, Expect::Absent).await.unwrap();
        for slot in (0..SLOTS).map(SlotId) {
            assert_eq!(overlooked.fence(slot, EPOCH).await, Ok(Fenced::Ok { head: 0 }));
        }
        let compare = async || {
            let mut relocation = Relocation::prepare(&config, "datacenter1").await.unwrap();
            assert_eq!(relocation.find_difference(|| {}).await, Ok(None));
            relocation
        };
        let first = compare().await;
        assert!(!first.is_interrupted());
        let fenced = Notify::new();
        tokio::select! {
            biased;
            () = fenced.notified() => {}
            _ = first.commit(|| fenced.notify_one()) => panic!("the move ends after its first fence"),
        }
        let refusal = Cql::open(&config).await.err().unwrap().to_string();
        assert!(refusal.contains("is unfinished; run `hubbub store move-data-center datacenter1`"), "{refusal}");

        let second = compare().await;
        assert!(second.is_interrupted());
        assert_eq!(second.commit(|| {}).await, Ok(true));
        for slot in (0..SLOTS).map(SlotId) {
            assert!(matches!(overlooked.fence(slot, EPOCH).await, Ok(Fenced::Stale { .. })));
        }
        Cql::open(&config).await.unwrap();
    });
}
