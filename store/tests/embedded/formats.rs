//! Which formats of data and backups the embedded store opens, and when it raises them.

use std::path::Path;

use schema::level::Capability;
use store::{Error, Journal};

use super::{SLOT, fill, open, tamper};

const FORMAT_KEY: &[u8] = b"\0format";
/// Each feature level raises both formats, so that the previous release refuses the data.
const BACKUP_FORMAT: u64 = 1 + Capability::CURRENT.level().0 as u64;
/// The journal log took a number of its own.
const STORE_FORMAT: u64 = BACKUP_FORMAT + 1;
const LOG_FORMAT: u64 = 4;

fn format_value(format: u64) -> Vec<u8> {
    let crc = crc32c::crc32c_append(crc32c::crc32c(FORMAT_KEY), &format.to_be_bytes());
    [&crc.to_be_bytes()[..], &format.to_be_bytes()].concat()
}

fn assert_format(folder: &Path, format: u64) {
    tamper(folder, "journal", |journal| assert_eq!(journal.get(FORMAT_KEY).unwrap().unwrap().to_vec(), format_value(format)));
}

#[tokio::test]
async fn data_of_an_older_format_opens_and_is_marked_as_current() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    fill(&store, 2).await;
    store::level::raise(&store, Capability::CURRENT.level()).await.unwrap();
    drop(store);
    for older in 1..STORE_FORMAT {
        tamper(folder.path(), "journal", |journal| journal.insert(FORMAT_KEY, format_value(older)).unwrap());
        assert_eq!(open(folder.path()).unwrap().read(SLOT, 1, 10).await.unwrap().len(), 2);
        assert_format(folder.path(), STORE_FORMAT);
    }
}

#[tokio::test]
async fn the_previous_release_keeps_its_format_until_the_feature_level_rises() {
    let folder = tempfile::tempdir().unwrap();
    for (capability, format) in [(Capability::PREVIOUS, STORE_FORMAT - 1), (Capability::CURRENT, STORE_FORMAT)] {
        store::level::raise(&open(folder.path()).unwrap(), capability.level()).await.unwrap();
        assert_format(folder.path(), format);
        drop(open(folder.path()).unwrap());
        assert_format(folder.path(), format);
    }
}

#[tokio::test]
async fn a_backup_restores_unless_its_format_is_newer() {
    let folder = tempfile::tempdir().unwrap();
    let (store, backup) = (open(&folder.path().join("store")).unwrap(), folder.path().join("backup"));
    fill(&store, 2).await;
    store.backup(&backup).await.unwrap();
    let (manifest, current) = (std::fs::read_to_string(backup.join("manifest")).unwrap(), format!("format {BACKUP_FORMAT}\n"));
    assert!(manifest.contains(&current), "{manifest}");
    for format in 1..=BACKUP_FORMAT + 1 {
        std::fs::write(backup.join("manifest"), manifest.replace(&current, &format!("format {format}\n"))).unwrap();
        let restored = store::restore(&backup, folder.path().join(format.to_string()));
        assert_eq!(restored.is_ok(), format <= BACKUP_FORMAT, "format {format}: {restored:?}");
    }
    // Every version that accepts the backup must also open the restored data.
    assert_format(&folder.path().join(BACKUP_FORMAT.to_string()), LOG_FORMAT - 1);
}

#[tokio::test]
async fn data_from_a_newer_version_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    drop(open(folder.path()).unwrap());
    tamper(folder.path(), "journal", |journal| journal.insert(FORMAT_KEY, format_value(99)).unwrap());
    let Err(Error::Unusable(message)) = open(folder.path()) else { panic!("the store opened") };
    assert!(message.contains("written by a newer version (format 99"), "{message}");
}
