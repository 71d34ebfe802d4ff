//! Attachments that an earlier release stored with their location.

use std::sync::Arc;

use features::files::{Files, PartName, Settings, Storage};
use futures_util::TryStreamExt;
use schema::FileId;
use schema::level::Capability;
use schema::record::{FileRecord, FileState, LocationBackfill};
use store::{Expect, Records, RecordsExt, SimStore};
use tokio::task::JoinSet;

use crate::fixture::{self, Cluster, until};

const LOCATED: &[u8] = b"\x1a\x45\xdf\xa3\x80\x67\xc8\x92\x45\xa3\x88LOCATION\x44\x87\x84+52.";
const CLEAN: &[u8] = b"\x1a\x45\xdf\xa3\x80\x67\xc8\x92\x45\xa3\x88XXXXXXXX\x44\x87\x84\0\0\0\0";

#[test]
fn an_old_attachment_loses_its_location_and_a_folder_file_keeps_it() {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let node = &cluster.nodes[0];
    node.ring.set_feature_level(Capability::SafeDefaults.level());
    let directory = tempfile::tempdir().unwrap();
    let storage = Storage::local(&directory.path().join("files"), 0).unwrap();
    let [in_folder, attachment] = [(1, true), (2, false)].map(|(number, exact)| {
        let id = FileId::from_bytes([number; 16]);
        let parts = vec![(1, LOCATED.len() as u32)];
        let file = FileRecord { id, state: FileState::Ready, content_type: "video/webm".into(), parts, exact, ..FileRecord::default() };
        node.runtime.block_on(storage.put(PartName { file: id.0, part: 1 }, LOCATED.into())).unwrap();
        node.runtime.block_on(store.store(&file, Expect::Absent)).unwrap();
        id
    });
    let settings = Settings {
        storage: Some(storage.clone()),
        link_secret: [7; 32],
        link_s: 60,
        file_bytes_max: 1_000,
        user_bytes_max: 0,
        upload_expiry_ms: 600_000,
        images_parallel: 1,
        ffmpeg: None,
        scratch_dir: directory.path().to_owned(),
        reserve_bytes: 0,
    };
    let mut tasks = JoinSet::new();
    let files = node.runtime.block_on(async { Files::start(node.host.clone(), settings, None, &mut tasks) });
    let content = |id| {
        node.runtime.block_on(async {
            let (file, _) = store.fetch::<FileRecord>(FileRecord::key_of(id)).await.unwrap().unwrap();
            files.read(&file).try_collect::<Vec<_>>().await.unwrap().concat()
        })
    };

    until("the attachment is clean", || content(attachment) == CLEAN);
    until("the pass is recorded", || node.runtime.block_on(store.get(LocationBackfill::key_of())).unwrap().is_some());
    assert_eq!(content(in_folder), LOCATED);
    let replaced = PartName { file: attachment.0, part: 1 };
    assert!(node.runtime.block_on(storage.has_part(replaced)).unwrap(), "a running backup or download still needs the old part");
}
