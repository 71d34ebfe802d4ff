//! A scan finds words that a search of the raw bytes misses, and names their tables.

use std::collections::BTreeMap;
use std::sync::Arc;

use store::Expect;
use store::encryption::{Encrypted, keyring};

use super::*;

#[tokio::test]
async fn words_are_found_in_compressed_blocks_and_shared_key_prefixes() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    // LZ4 stores the last word as references to the earlier ones, and a key is stored without the prefix that it shares.
    write(&store, message(1), 1, Some(&format!("zebra. finch, zebrafinch {}", "la".repeat(200)))).await;
    for number in 0..40 {
        store.put(username(&format!("kingfisher{number:02}x")), Bytes::new(), Expect::Absent).await.unwrap();
    }
    store.scrub().unwrap();
    write(&store, message(1), 2, None).await;
    assert!(!grep(folder.path(), "zebrafinch") && !grep(folder.path(), "kingfisher21x"));
    let [text, key, keys] = scan(&store, ["ZebraFinch", "kingfisher21x", "kingfisher"], None).await;
    assert_eq!((text.records, text.store_files.unwrap().plain), (0, 1));
    assert_eq!(key.store_files.unwrap().plain, 1);
    assert!(keys.store_files.unwrap().plain >= 40);

    // A crash leaves tables that end in the middle of a block.
    let tables = files(folder.path()).into_iter().filter(|path| path.parent().unwrap().ends_with("tables"));
    let table = tables.map(|path| std::fs::read(path).unwrap()).find(|bytes| bytes.windows(5).any(|part| part == b"zebra")).unwrap();
    let (backup, partial) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    store.backup(backup.path()).await.unwrap();
    std::fs::create_dir(partial.path().join("tables")).unwrap();
    let count = |length: usize| {
        std::fs::write(partial.path().join("tables/9"), &table[..length]).unwrap();
        scan_words(&["zebrafinch".into()], backup.path(), Some(partial.path()), None).unwrap()[0].store_files.unwrap().plain
    };
    let counts: Vec<u64> = (0..200).map(count).collect();
    assert!(counts.is_sorted() && counts[199] == 1, "{counts:?}");
}

#[tokio::test]
async fn matches_across_read_boundaries_count_once() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    for before in [3, 5, 10] {
        std::fs::write(folder.path().join(format!("stray{before}")), " ".repeat((1 << 20) - before) + "zebrafinch").unwrap();
    }
    assert_eq!(scan(&store, ["zebra", "zebrafinch"], None).await.map(|found| found.store_files.unwrap().plain), [3, 3]);
}

#[tokio::test]
async fn rows_are_attributed_to_their_tables() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    write(&store, message(1), 1, Some("heron heron")).await;
    store.put(username("heron"), Bytes::new(), Expect::Absent).await.unwrap();
    write(&store, Key::new(Table::Annotations, &[b"room"], &[b"egret"]), 2, None).await;
    let [live, deleted] = scan(&store, ["heron", "egret"], None).await;
    assert_eq!((live.records, live.tables, live.deleted_keys.len()), (3, BTreeMap::from([("History", 1), ("Usernames", 1)]), 0));
    assert_eq!((deleted.records, deleted.tables.len(), deleted.deleted_keys), (1, 0, BTreeMap::from([("Annotations", 1)])));
}

#[tokio::test]
async fn the_master_key_reveals_deleted_encrypted_values_until_a_scrub() {
    const MASTER: MasterKey = [7; 32];
    let folder = tempfile::tempdir().unwrap();
    let store = Arc::new(open(folder.path()));
    let keys = keyring::open(&*store, Some(&MASTER)).await.unwrap().unwrap();
    let encrypted = Encrypted::new(store.clone(), Arc::new(keys));
    encrypted.fence(SLOT, EPOCH).await.unwrap();
    append(&encrypted, 0, "inblock").await;
    write(&encrypted, message(1), 1, Some("inrow")).await;
    write(&encrypted, message(1), 2, None).await;
    let counts = async |master| {
        let found = scan(&store, ["inblock", "inrow"], master).await;
        assert!(found.iter().all(|found| found.is_encrypted && found.store_files.unwrap().plain == 0));
        found.map(|found| found.store_files.unwrap().decrypted)
    };
    assert_eq!(counts(None).await, [None, None]);
    assert_eq!(counts(Some(&[8; 32])).await, [None, None]);
    assert_eq!(counts(Some(&MASTER)).await, [Some(1), Some(1)]);
    store.scrub().unwrap();
    assert_eq!(counts(Some(&MASTER)).await, [Some(1), Some(0)]);
}
