//! Damage that loses nothing is repaired at the start. Any other damage costs only the damaged blocks, and changes the installation ID.

use schema::block::Block;
use schema::event::Message;
use schema::record::{HistoryRow, Installation, Restored, User, Watermark};
use schema::{Cmid, Event, EventBody, InstallationId, RoomId, RoomKind, UserId};
use store::embedded::{Repair, repair};
use store::encryption::{Encrypted, keyring};
use store::recovery::{LostEvents, halt_key};
use store::{Error, Expect, RecordsExt, Write};

use super::recovery::edit;
use super::*;

const INSTALLATION: InstallationId = InstallationId::from_bytes([1; 16]);
const ANN: UserId = UserId::from_bytes([2; 16]);
const ROOM: RoomId = RoomId::from_bytes([3; 16]);

fn message(room: RoomId, seq: u64) -> Event {
    let body = EventBody::Message(Message { text: format!("text {seq}."), ..Message::default() });
    Event { room, seq, ordinal: seq - 1, at: 1_000 * seq, user: ANN, cmid: Cmid::default(), body }
}

/// Writes the room's events 1 to 6, each as a block and a group of its own.
async fn post(journal: &dyn Journal, records: &dyn Records, room: RoomId) {
    records.store(&Installation { id: INSTALLATION, created_at: 0, slots: 8 }, Expect::Absent).await.unwrap();
    journal.fence(SLOT, EPOCH).await.unwrap();
    for seq in 1..=6 {
        let block = Block { events: vec![message(room, seq)] }.encode();
        assert_eq!(journal.append(Append { block, ..append(SLOT, EPOCH, seq, SMALL) }).await.unwrap(), Appended::Applied);
    }
}

async fn journalled(journal: &dyn Journal) -> Vec<Event> {
    let blocks = journal.read(SLOT, 1, 100).await.unwrap();
    blocks.iter().flat_map(|stored| Block::decode(&stored.block).unwrap().events).collect()
}

async fn installation(store: &Embedded) -> InstallationId {
    store.fetch::<Installation>(Installation::key_of()).await.unwrap().unwrap().0.id
}

fn flip(folder: &Path, text: &str) {
    edit(&log_file(folder, 1), |bytes| {
        let at = find(bytes, text).unwrap();
        bytes[at] ^= 1;
    });
}

fn run(folder: &Path, is_dry_run: bool) -> Repair {
    repair(folder, &config(), None, is_dry_run).unwrap()
}

#[tokio::test]
async fn any_damage_to_projected_blocks_is_repaired_at_the_start() {
    const OTHER: SlotId = SlotId(6);
    // The header's number and length, an entry's length, key and content, and zeros over several groups.
    for (at, length) in [(15, 1), (19, 1), (23, 1), (42, 1), (100, 1), (200, 900)] {
        let folder = tempfile::tempdir().unwrap();
        let store = open(folder.path());
        store.store(&Installation { id: INSTALLATION, created_at: 0, slots: 8 }, Expect::Absent).await.unwrap();
        fill(&store, SLOT, EPOCH, 1..=4, SMALL).await;
        fill(&store, OTHER, EPOCH, 1..=2, SMALL).await;
        store.raise(&Watermark { slot: SLOT, block: 4 }, 4).await.unwrap();
        fill(&store, OTHER, EPOCH, 3..=3, SMALL).await;
        drop(store);
        edit(&log_file(folder.path(), 1), |bytes| match length {
            1 => bytes[at] ^= 1,
            _ => bytes[at..at + length].fill(0),
        });
        let store = open(folder.path());
        assert_blocks(&store, OTHER, 1..=3).await;
        fill(&store, SLOT, store.grant() << 16, 5..=5, SMALL).await;
        assert_eq!(installation(&store).await, INSTALLATION, "byte {at}");
        assert!(!folder.path().join("damaged").exists(), "a scrub would not reach the copy");
    }
}

#[tokio::test]
async fn a_repair_replaces_only_the_damaged_event() {
    // The newest event has no successor, so only the damaged block itself tells what it was.
    for lost in [3, 6] {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        let store = open(folder);
        post(&store, &store, ROOM).await;
        drop(store);
        assert_eq!(run(folder, false).damage, None);
        flip(folder, &format!("text {lost}."));
        let damaged = log_files(folder);

        let planned = run(folder, true);
        assert_eq!(planned.lost_events, [LostEvents { room: ROOM, first: lost, last: lost }]);
        let Err(Error::Corrupt(refusal)) = Embedded::open(folder, config()) else { panic!("the store opened after a dry run") };
        assert!(refusal.contains("hubbub store repair"), "{refusal}");

        let done = run(folder, false);
        assert_eq!((done.kept_blocks, done.lost_events), (5, planned.lost_events));
        let store = open(folder);
        assert!(std::fs::read(done.kept_files.unwrap().join("1.blocks")).unwrap() == damaged[0].1);
        assert_eq!(Some(installation(&store).await), done.installation.filter(|id| *id != INSTALLATION));
        assert!(store.get(halt_key(INSTALLATION)).await.unwrap().is_some() && store.get(Restored::key_of()).await.unwrap().is_some());
        let events = journalled(&store).await;
        assert_eq!(events.len(), 6);
        for (event, seq) in events.iter().zip(1..) {
            if seq == lost {
                assert_eq!((event.seq, event.ordinal, &event.body), (seq, seq - 1, &EventBody::Erased));
            } else {
                assert_eq!(*event, message(ROOM, seq));
            }
        }
        assert!(events.is_sorted_by(|earlier, later| earlier.at < later.at));
    }
}

#[tokio::test]
async fn an_event_that_projection_had_written_is_taken_from_history() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    post(&store, &store, ROOM).await;
    store.put_many([3, 6].map(|seq| Write::put(&HistoryRow(message(ROOM, seq)), seq)).into()).await.unwrap();
    drop(store);
    flip(folder.path(), "text 3.");
    flip(folder.path(), "text 6.");
    assert!(run(folder.path(), false).lost_events.is_empty());
    assert_eq!(journalled(&open(folder.path())).await, (1..=6).map(|seq| message(ROOM, seq)).collect::<Vec<_>>());
}

#[tokio::test]
async fn a_room_whose_first_event_is_lost_is_created_again() {
    let bob =
        User { id: UserId::from_bytes([9; 16]), display: "Bob".into(), name: "bob".into(), admin: false, created_at: 0, last_seen: None };
    for (room, kind, users) in [(ROOM, RoomKind::Group, vec![ANN]), (RoomId::direct(ANN, bob.id), RoomKind::Direct, vec![ANN, bob.id])] {
        let folder = tempfile::tempdir().unwrap();
        let store = open(folder.path());
        store.store(&bob, Expect::Any).await.unwrap();
        post(&store, &store, room).await;
        drop(store);
        flip(folder.path(), "text 1.");
        run(folder.path(), false);
        let events = journalled(&open(folder.path())).await;
        let EventBody::Created { kind: found, members, .. } = &events[0].body else { panic!("{events:?}") };
        assert_eq!((*found, members.iter().map(|member| member.user).collect::<Vec<_>>(), events.len()), (kind, users, 6));
    }
}

#[tokio::test]
async fn deleting_the_mark_repairs_encrypted_data_only_with_its_key() {
    let (folder, master) = (tempfile::tempdir().unwrap(), [7; 32]);
    let store = std::sync::Arc::new(open(folder.path()));
    let keys = std::sync::Arc::new(keyring::open(&*store, Some(&master)).await.unwrap().unwrap());
    let encrypted = Encrypted::new(store, keys.clone());
    post(&encrypted, &encrypted, ROOM).await;
    drop(encrypted);
    edit(&log_file(folder.path(), 1), |bytes| {
        let middle = bytes.iter().rposition(|byte| *byte != 0).unwrap() * 5 / 12;
        bytes[middle] ^= 1;
    });
    std::fs::remove_file(folder.path().join("mark")).unwrap();
    let Err(Error::Unusable(refusal)) = Embedded::open(folder.path(), config()) else { panic!("intact blocks were discarded") };
    assert!(refusal.contains("set encryption.key"), "{refusal}");
    let store = Embedded::open_with_key(folder.path(), config(), Some(&master)).unwrap();
    assert_ne!(installation(&store).await, INSTALLATION);
    let events = journalled(&Encrypted::new(std::sync::Arc::new(store), keys)).await;
    assert_eq!(events.iter().map(|event| event.body.is_message()).collect::<Vec<_>>(), [true, true, false, true, true, true]);
}

#[tokio::test]
async fn damage_before_an_intact_group_is_not_a_torn_write_even_if_the_mark_lags() {
    let folder = tempfile::tempdir().unwrap();
    let (store, mark) = (open(folder.path()), folder.path().join("mark"));
    let lagging = std::fs::read(&mark).unwrap();
    fill(&store, SLOT, EPOCH, 1..=3, SMALL).await;
    drop(store);
    std::fs::write(mark, lagging).unwrap();
    flip(folder.path(), &label(SLOT, 2));
    assert!(matches!(Embedded::open(folder.path(), config()), Err(Error::Corrupt(_))));
}

#[tokio::test]
async fn lost_rows_change_the_installation() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    post(&store, &store, ROOM).await;
    store.put(User::key_of(ANN), "the last row".into(), Expect::Any).await.unwrap();
    drop(store);
    let files = std::fs::read_dir(folder.path().join("db")).unwrap().map(|entry| entry.unwrap().path());
    let log = files.filter(|path| path.extension().is_some_and(|extension| extension == "jnl")).max().unwrap();
    edit(&log, |bytes| {
        let at = find(bytes, "the last row").unwrap();
        bytes[at] ^= 1;
    });
    let damaged = std::fs::read(&log).unwrap();
    assert!(run(folder.path(), true).is_lossy && std::fs::read(&log).unwrap() == damaged);
    std::fs::remove_file(folder.path().join("mark")).unwrap();
    assert!(run(folder.path(), true).is_lossy && std::fs::read(&log).unwrap() == damaged, "a dry run without the mark");
    let kept = run(folder.path(), false).kept_files.unwrap();
    assert!(std::fs::read(kept.join(log.with_extension("cut").file_name().unwrap())).unwrap() == damaged);
    let store = open(folder.path());
    assert_ne!(installation(&store).await, INSTALLATION);
    assert_eq!(journalled(&store).await.len(), 6);
}
