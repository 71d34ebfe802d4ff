//! Record samples for files, pictures and custom emoji.

use schema::FileId;
use schema::record::*;

use crate::golden::record::check;
use crate::golden::sample::*;

pub fn records() {
    let id = FileId::from_bytes([0xf1; 16]);
    let file = FileRecord {
        id,
        owner: ann(),
        room: Some(room()),
        name: "garden.jpg".into(),
        state: FileState::Ready,
        upload_length: 5000,
        content_type: "image/jpeg".into(),
        parts: vec![(1, 4000), (2, 900)],
        messages: vec![7],
        dimensions: Some((400, 300)),
        preview: Some(FileRendition { content_type: "image/jpeg".into(), parts: vec![(3, 800)] }),
        ..FileRecord::default()
    };
    check("file", &file);
    let versions = vec![VersionRef { shard: 3, id: 41, at: 1000 }];
    check("folder_file", &FileRecord { exact: true, versions, ..file });
    let version = StoredFileVersion { id: 41, number: 1, file: Some(id), size: 4900, user: ann(), at: 1000 };
    let paths = [("plans/garden.jpg".to_owned(), vec![version])].into();
    check("folder_shard", &FolderShard { room: room(), shard: 3, paths, dropped: vec![(id, 40)] });
    check("folder_revision", &FolderRevision { room: room(), revision: 9 });
    check("owned_files", &OwnedFiles { files: vec![(id, 5000)], ..OwnedFiles::shard_for(ann(), id) });
    let page = OwnedPage { revision: 3, files: vec![(id, 5000)], ..OwnedPage::of(ann(), id) };
    check("owned_shard", &OwnedShard { pages: vec![page.total()], ..OwnedShard::of(ann(), id) });
    check("owned_page", &page);
    check("message_files", &MessageFiles { room: room(), seq: 70_000, files: vec![id] });
    check("file_bucket", &FileBucket::of(room(), 70_000));
    let entries = vec![AssetEntry { file: id, name: "wave".into(), pack: Some("Team".into()) }];
    check("asset_list", &AssetList { scope: AssetScope::Emoji(workspace()), entries });
}
