//! `store resume`, `store scrub` and the rotations of keys are interrupted on the store that they change.

use schema::record::{HistoryRow, Installation, Table};
use schema::{InstallationId, RoomId};
use store::recovery::halt_key;
use store::{Embedded, Records, RecordsExt, Row, Write};

use super::{DATA_DIR, Fixture};
use crate::support::interrupt::{kill_at, seeded_points};

const RESUME: &[&str] = &["store", "resume"];

async fn installation(store: &Embedded) -> InstallationId {
    store.fetch::<Installation>(Installation::key_of()).await.unwrap().unwrap().0.id
}

async fn rows(store: &Embedded) -> Vec<Row> {
    store.rows(None, 100_000).await.unwrap().into_iter().filter(|row| row.key.table != Table::Grants).collect()
}

#[tokio::test]
async fn a_killed_resume_is_not_served_until_it_is_repeated() {
    let mut fixture = Fixture::new(3).await;
    // Like a snapshot whose history is older than its journal and its other tables.
    fixture.succeed(&["room", "list"]);
    let store = super::open_store(&fixture.path("source/store"));
    store.put_many(vec![Write::delete(HistoryRow::key_of(RoomId(fixture.room.parse().unwrap()), 1), 1)]).await.unwrap();
    store.sync().await.unwrap();
    let old = installation(&store).await;
    let before = rows(&store).await;
    drop(store);

    fixture.clone_directory("source", "trial");
    fixture.set(DATA_DIR, "trial");
    let mut was_refused = false;
    for (round, point) in seeded_points(&mut fixture.command(RESUME), 4).into_iter().enumerate() {
        let data_dir = format!("round-{round}");
        fixture.clone_directory("source", &data_dir);
        fixture.set(DATA_DIR, &data_dir);
        kill_at(&mut fixture.command(RESUME), point);
        let store = fixture.inspect(&data_dir).unwrap();
        if installation(&store).await == old {
            if store.get(halt_key(old)).await.unwrap().is_some() {
                assert!(!fixture.starts("`hubbub store resume` was started"), "{point:?}");
                was_refused = true;
            } else {
                assert!(rows(&store).await == before, "{point:?}");
            }
            assert_ne!(fixture.json(RESUME)["installation"], old.to_string());
        }
        fixture.node().start_and_wait();
        fixture.assert_serves_everything().await;
    }
    assert!(was_refused);
}

#[tokio::test]
async fn a_killed_rotation_of_the_master_key_leaves_the_store_open_to_the_configured_key() {
    let mut fixture = Fixture::new(1).await;
    fixture.use_key(0);
    fixture.copy_into("encrypted");
    fixture.set(DATA_DIR, "encrypted");
    let remove = ["encryption", "remove-other-keys"];
    let add_points = seeded_points(&mut fixture.command(&["encryption", "add-key", &fixture.path(&fixture.write_key(1))]), 3);
    fixture.use_key(1);
    let remove_points = seeded_points(&mut fixture.command(&remove), 3);
    for (number, (add_point, remove_point)) in (2..).zip(add_points.into_iter().zip(remove_points)) {
        let new_key = fixture.path(&fixture.write_key(number));
        let add = ["encryption", "add-key", &new_key];
        kill_at(&mut fixture.command(&add), add_point);
        fixture.succeed(&add);
        fixture.use_key(number);
        kill_at(&mut fixture.command(&remove), remove_point);
        fixture.succeed(&remove);
        fixture.use_key(number - 1);
        fixture.assert_fails(&["user", "list"], "does not open this data");
        fixture.use_key(number);
    }
    fixture.node().start_and_wait();
    fixture.assert_serves_everything().await;
}

#[tokio::test]
async fn a_killed_scrub_or_rotation_of_the_signing_key_leaves_a_store_that_serves() {
    let mut fixture = Fixture::new(1).await;
    for arguments in [["keys", "rotate"], ["store", "scrub"]] {
        for point in seeded_points(&mut fixture.command(&arguments), 3) {
            kill_at(&mut fixture.command(&arguments), point);
            fixture.node().start_and_wait();
            fixture.assert_serves_everything().await;
        }
        fixture.succeed(&arguments);
    }
}
