//! A user's storage usage, once their files no longer fit in the rows that each upload reads.

use std::sync::Arc;

use features::files::{Destination, Files, NewUpload, Settings, Storage};
use futures_util::future::try_join_all;
use futures_util::{StreamExt, stream};
use schema::record::{FileRecord, OwnedFiles, OwnedPage};
use schema::{ErrorCode, RoomKind};
use store::{Range, RecordsExt, SimStore};
use tokio::task::JoinSet;

use crate::fixture::{self, Cluster};
use crate::moderation::{create, user};

const FILES: usize = 400;
const FILE_BYTES: u64 = 5;
const QUOTA: u64 = FILES as u64 * FILE_BYTES;

/// Fills the quota and empties it again. Returns the number of files that the shards and the pages listed in between.
fn fill_quota() -> (usize, usize) {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let node = &cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    let settings = Settings {
        storage: Some(Storage::local(&folder.path().join("files"), 0).unwrap()),
        link_secret: [7; 32],
        link_s: 60,
        file_bytes_max: 1_000,
        user_bytes_max: QUOTA,
        upload_expiry_ms: 600_000,
        images_parallel: 1,
        ffmpeg: None,
        scratch_dir: folder.path().to_owned(),
        reserve_bytes: 0,
    };
    node.runtime.block_on(async {
        let host = &node.host;
        let files = Files::start(host.clone(), settings, None, &mut JoinSet::new());
        let owner = user(host).await;
        let room = create(host, owner, RoomKind::Group, &[]).await.unwrap();
        let upload = || {
            let new = NewUpload { owner, destination: Destination::Room(room), name: "a", declared_type: "text/plain", length: FILE_BYTES };
            files.upload(new, stream::iter([Ok("hello".into())]).boxed())
        };
        let mut stored: Vec<FileRecord> = Vec::new();
        for _ in 0..FILES / 8 {
            stored.extend(try_join_all((0..8).map(|_| upload())).await.unwrap());
        }
        assert_eq!(upload().await.unwrap_err().code, ErrorCode::QuotaExceeded);
        assert_eq!(files.usage(owner).await.unwrap().used_bytes, QUOTA);
        assert_eq!(files.owned_by(owner).await.unwrap().len(), FILES);
        let shards = host.records().list::<OwnedFiles>(Range::all(OwnedFiles::partition(owner), 256)).await.unwrap();
        let pages = host.records().list::<OwnedPage>(Range::all(OwnedPage::partition(owner), 256)).await.unwrap();

        for batch in stored.chunks(8) {
            try_join_all(batch.iter().map(|file| files.remove(file.id))).await.unwrap();
        }
        assert_eq!(files.usage(owner).await.unwrap().used_bytes, 0);
        (shards.iter().map(|(shard, _)| shard.files.len()).sum(), pages.iter().map(|(page, _)| page.files.len()).sum())
    })
}

#[test]
fn an_upload_reads_a_bounded_number_of_its_owners_files() {
    let (in_shards, in_pages) = fill_quota();
    assert!(in_shards <= 256, "{in_shards}");
    assert_eq!(in_shards + in_pages, FILES);
}
