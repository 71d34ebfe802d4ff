//! What a start makes of a torn, damaged or absent log.

use schema::limits::SEGMENT_BLOCKS_MAX;
use schema::record::Watermark;
use store::embedded::decoders::with_checksum;
use store::{Error, RecordsExt};

use super::*;

pub(super) fn edit(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = std::fs::read(path).unwrap();
    change(&mut bytes);
    std::fs::write(path, bytes).unwrap();
}

#[derive(Clone, Copy, Debug)]
enum Damage {
    Flip { block: u64 },
    CutBefore { block: u64 },
    RemoveFileOf { block: u64 },
    RemoveFolder,
}

/// The log must hold large blocks of `SLOT`, one per group.
fn damage(folder: &Path, damage: Damage) {
    let file = |block: u64| log_file(folder, (block - 1) / 4 * 4 + 1);
    let position = |bytes: &[u8], block| find(bytes, &label(SLOT, block)).unwrap();
    match damage {
        Damage::Flip { block } => edit(&file(block), |bytes| {
            let at = position(bytes, block);
            bytes[at + 100] ^= 1;
        }),
        Damage::CutBefore { block } => edit(&file(block), |bytes| bytes.truncate(position(bytes, block - 1) + LARGE)),
        Damage::RemoveFileOf { block } => std::fs::remove_file(file(block)).unwrap(),
        Damage::RemoveFolder => std::fs::remove_dir_all(folder.join("journal")).unwrap(),
    }
}

#[tokio::test]
async fn damage_to_acknowledged_blocks_is_reported_and_changes_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    fill(&open(folder), SLOT, EPOCH, 1..=10, LARGE).await;
    let intact = log_files(folder);
    let cases = [
        (Damage::Flip { block: 2 }, 2),
        (Damage::Flip { block: 10 }, 10),
        (Damage::CutBefore { block: 8 }, 8),
        (Damage::CutBefore { block: 10 }, 10),
        (Damage::RemoveFileOf { block: 1 }, 1),
        (Damage::RemoveFileOf { block: 5 }, 5),
        (Damage::RemoveFileOf { block: 9 }, 9),
        (Damage::RemoveFolder, 1),
    ];
    for (case, first_lost) in cases {
        damage(folder, case);
        let damaged = log_files(folder);
        let Err(Error::Corrupt(message)) = Embedded::open(folder, config()) else { panic!("the store opened after {case:?}") };
        assert!(message.contains(&format!("write {first_lost} is missing")) && message.contains("restore the last backup"), "{message}");
        assert!(log_files(folder) == damaged, "{case:?}");
        std::fs::create_dir_all(folder.join("journal")).unwrap();
        intact.iter().for_each(|(path, bytes)| std::fs::write(path, bytes).unwrap());
    }
    assert_blocks(&open(folder), SLOT, 1..=10).await;
}

#[tokio::test]
async fn the_tables_reveal_damage_that_a_lagging_mark_does_not() {
    let folder = tempfile::tempdir().unwrap();
    let (store, mark) = (open(folder.path()), folder.path().join("mark"));
    let lagging = std::fs::read(&mark).unwrap();
    fill(&store, SLOT, EPOCH, 1..=2, LARGE).await;
    store.raise(&Watermark { slot: SLOT, block: 1 }, 1).await.unwrap();
    store.sync().await.unwrap();
    drop(store);
    std::fs::write(mark, lagging).unwrap();
    damage(folder.path(), Damage::CutBefore { block: 2 });
    assert!(matches!(Embedded::open(folder.path(), config()), Err(Error::Corrupt(_))));
}

#[tokio::test]
async fn deleting_the_mark_keeps_every_intact_block_above_the_watermark() {
    let cases =
        [(Damage::Flip { block: 2 }, vec![6, 7, 8, 9, 10]), (Damage::Flip { block: 7 }, vec![6, 8, 9, 10]), (Damage::RemoveFolder, vec![])];
    for (case, kept) in cases {
        let folder = tempfile::tempdir().unwrap();
        let store = open(folder.path());
        fill(&store, SLOT, EPOCH, 1..=10, LARGE).await;
        store.raise(&Watermark { slot: SLOT, block: 5 }, 5).await.unwrap();
        store.sync().await.unwrap();
        drop(store);
        damage(folder.path(), case);
        std::fs::remove_file(folder.path().join("mark")).unwrap();
        let store = open(folder.path());
        let head = 5 + kept.len() as u64;
        let epoch = store.grant() << 16;
        assert_eq!(store.fence(SLOT, epoch).await.unwrap(), Fenced::Ok { head });
        // A renumbered block keeps its batch ID, which these tests derive from the number alone.
        let next = Append { batch: Uuid::now_v7(), ..append(SLOT, epoch, head + 1, SMALL) };
        assert_eq!(store.append(next).await.unwrap(), Appended::Applied);
        drop(store);
        let blocks = open(folder.path()).read(SLOT, 1, 100).await.unwrap();
        assert_eq!(blocks.iter().map(|block| block.number).collect::<Vec<_>>(), (6..=head + 1).collect::<Vec<_>>());
        for (block, written_as) in blocks.iter().zip(kept.into_iter().chain([head + 1])) {
            assert!(block.block.starts_with(label(SLOT, written_as).as_bytes()), "{case:?}: block {}", block.number);
        }
    }
}

/// A power cut during a write of three pages, any of which may not have reached the disk. The write may be a file's first.
#[tokio::test]
async fn an_unacknowledged_torn_write_is_discarded() {
    for (acked, lost_pages) in (1..8_u8).map(|pages| (2, pages)).chain([(0, 1), (0, 2), (0, 7)]) {
        let folder = tempfile::tempdir().unwrap();
        let (store, mark, file) = (open(folder.path()), folder.path().join("mark"), log_file(folder.path(), 1));
        fill(&store, SLOT, EPOCH, 1..=acked, SMALL).await;
        let (marked, mut before) = (std::fs::read(&mark).unwrap(), std::fs::read(&file).unwrap());
        before.resize(3 * 4096, 0);
        let torn = Append { block: "torn ".repeat(2_000).into(), ..append(SLOT, EPOCH, acked + 1, SMALL) };
        assert_eq!(store.append(torn).await.unwrap(), Appended::Applied);
        drop(store);
        std::fs::write(&mark, marked).unwrap();
        for page in (0..3_usize).filter(|page| (lost_pages >> *page) & 1 == 1) {
            edit(&file, |bytes| bytes[page * 4096..][..4096].copy_from_slice(&before[page * 4096..][..4096]));
        }
        let store = open(folder.path());
        assert!(log_files(folder.path()).iter().all(|(_, bytes)| find(bytes, "torn").is_none()));
        fill(&store, SLOT, EPOCH, acked + 1..=acked + 1, SMALL).await;
        drop(store);
        assert_blocks(&open(folder.path()), SLOT, 1..=acked + 1).await;
    }
}

/// A crash after a group's log write and before its commit to the tables loses the group's fences and trims, but not its blocks.
#[tokio::test]
async fn a_log_that_is_ahead_of_the_tables_restores_heads_epochs_and_segments() {
    const HEAD: u64 = SEGMENT_BLOCKS_MAX + 2;
    let (folder, saved) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    // All blocks are in one file, which the trim cannot delete.
    let open = || Embedded::open(folder.path(), EmbeddedConfig { memtable_bytes: 1 << 20, ..config() }).unwrap();
    open().fence(SLOT, EPOCH).await.unwrap();
    let (db, mark) = (folder.path().join("db"), folder.path().join("mark"));
    assert!(std::process::Command::new("cp").arg("-R").args([&db, &mark]).arg(saved.path()).status().unwrap().success());

    let store = open();
    fill(&store, SLOT, 7 * EPOCH, 1..=HEAD, SMALL).await;
    fill(&store, SlotId(6), EPOCH, 1..=1, SMALL).await;
    store.trim(SLOT, HEAD).await.unwrap();
    drop(store);
    std::fs::remove_dir_all(&db).unwrap();
    std::fs::rename(saved.path().join("db"), db).unwrap();
    std::fs::rename(saved.path().join("mark"), mark).unwrap();

    let store = open();
    assert_eq!(store.grant(), 8);
    assert_blocks(&store, SLOT, 1..=HEAD).await;
    assert_blocks(&store, SlotId(6), 1..=1).await;
    let moved = Appended::Moved { epoch: 7 * EPOCH, head: HEAD, last_batch: Some(Uuid::from_u128(HEAD.into())) };
    assert_eq!(store.append(append(SLOT, EPOCH, HEAD + 1, SMALL)).await.unwrap(), moved);
    store.trim(SLOT, HEAD).await.unwrap();
    assert_blocks(&store, SLOT, HEAD - 1..=HEAD).await;
}

/// Writes three unprojected blocks as releases 0.1 and 0.2 did: in the tables, above the head that the fence stored.
fn write_released_data(folder: &Path, format: u64) {
    let db = fjall::Database::builder(folder.join("db")).open().unwrap();
    let journal = db.keyspace("journal", fjall::KeyspaceCreateOptions::default).unwrap();
    let insert = |key: &[&[u8]], value: &[&[u8]]| journal.insert(key.concat(), with_checksum(&key.concat(), &value.concat())).unwrap();
    let (slot, one) = (SLOT.0.to_be_bytes(), 1_u64.to_be_bytes());
    insert(&[b"\0format"], &[&format.to_be_bytes()]);
    insert(&[b"\0group"], &[&one]);
    insert(&[&[1], &slot], &[&EPOCH.to_be_bytes(), &[0; 25]]);
    insert(&[&[2], &slot, &one], &[&one]);
    for number in 1..=3_u64 {
        let Append { batch, block, .. } = append(SLOT, EPOCH, number, SMALL);
        insert(&[&[3], &slot, &number.to_be_bytes()], &[&EPOCH.to_be_bytes(), batch.as_bytes(), &block]);
    }
    db.persist(fjall::PersistMode::SyncAll).unwrap();
    std::fs::write(folder.join("mark"), [&one[..], &crc32c::crc32c(&one).to_be_bytes()].concat()).unwrap();
}

#[tokio::test]
async fn the_journals_of_released_formats_continue_in_the_log() {
    for format in [1, 2] {
        let folder = tempfile::tempdir().unwrap();
        write_released_data(folder.path(), format);
        fill(&open(folder.path()), SLOT, EPOCH, 4..=5, SMALL).await;
        let store = open(folder.path());
        assert_blocks(&store, SLOT, 1..=5).await;
        // The old segment was sealed by its age.
        store.trim(SLOT, 5).await.unwrap();
        drop(store);
        assert_blocks(&open(folder.path()), SLOT, 4..=5).await;
    }
}
