//! An encrypting copy leaves no plaintext in the file storage, and what an earlier release has left is found and encrypted.

use std::path::Path;

use uuid::Uuid;

use super::{DATA_DIR, FILES_DIR, Fixture, SECRET};
use crate::support::interrupt::{kill_at, seeded_points};

const CHECK: &[&str] = &["store", "check-files"];
const ENCRYPT: &[&str] = &["store", "encrypt-files"];

/// The files were moved to `files`, the old directory was kept, and another file has been uploaded since.
async fn with_moved_files(count: usize) -> Fixture {
    let mut fixture = Fixture::new(count).await;
    fixture.clone_directory("source/files", "files");
    fixture.set(FILES_DIR, "files");
    fixture.post_files(1).await;
    fixture
}

/// An encrypted store as 0.5.0 left it: its newest file is unencrypted, and the others have both kinds of object.
async fn with_leftovers(count: usize) -> Fixture {
    let mut fixture = with_moved_files(count).await;
    fixture.clone_directory("files", "plain");
    fixture.use_key(1);
    fixture.copy_into("encrypted");
    std::fs::remove_dir_all(fixture.path(&format!("files/{}", fixture.files[count]))).unwrap();
    fixture.clone_directory("plain", "files");
    fixture.set(DATA_DIR, "encrypted");
    fixture
}

fn write_object(fixture: &Fixture, directory: &str, name: &str) {
    let folder = fixture.path(&format!("{directory}/{}", Uuid::now_v7()));
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(Path::new(&folder).join(name), SECRET).unwrap();
}

#[tokio::test]
async fn a_copy_encrypts_everything_in_the_storage_although_the_data_directory_has_files() {
    let mut fixture = with_moved_files(1).await;
    fixture.assert_fails(ENCRYPT, "the store is not encrypted");
    // An object without a record, and an interrupted upload.
    write_object(&fixture, "files", "0000000000000001");
    write_object(&fixture, "files", "0000000000000002#1");
    assert_eq!(fixture.readable("files").len(), 4);
    fixture.use_key(1);
    let (_, notes) = fixture.copy_into("encrypted");
    assert!(notes.contains(&fixture.path("source/store")) && notes.contains(&fixture.path("source/files")), "{notes}");
    assert_eq!(fixture.readable("files"), [""; 0]);
    fixture.set(DATA_DIR, "encrypted");
    fixture.node().start_and_wait();
    fixture.assert_serves_everything().await;
}

#[tokio::test]
async fn the_files_of_another_installation_are_not_encrypted() {
    let mut fixture = Fixture::new(1).await;
    write_object(&fixture, "theirs", "0000000000000001");
    std::fs::write(fixture.path("theirs/hubbub-storage"), Uuid::now_v7().to_string()).unwrap();
    fixture.use_key(1);
    fixture.set(FILES_DIR, "theirs");
    fixture.assert_fails(&["store", "copy", "--to", "embedded", "--into", &fixture.path("encrypted")], "belongs to another installation");
    fixture.set(FILES_DIR, "ours");
    fixture.copy_into("encrypted");
    fixture.set(DATA_DIR, "encrypted");
    fixture.set(FILES_DIR, "theirs");
    fixture.assert_fails(ENCRYPT, "belongs to another installation");
    assert_eq!(fixture.readable("theirs").len(), 1);
}

#[tokio::test]
async fn leftovers_are_reported_and_encrypted_while_the_node_serves() {
    let mut fixture = with_leftovers(1).await;
    fixture.node().start_and_wait();
    fixture.assert_fails(CHECK, "unencrypted files: 2 in all");
    assert_eq!(fixture.json(&["store", "check-files", "--allow-missing"])["unencrypted"], 2);
    assert!(fixture.succeed(&["backup", &fixture.path("before")]).1.contains("hubbub store encrypt-files"));

    let sealed = format!("{}.enc", fixture.readable(&format!("files/{}", fixture.files[0]))[0]);
    std::fs::write(&sealed, "damaged").unwrap();
    fixture.assert_fails(ENCRYPT, &format!("file {} is still unencrypted", fixture.files[0]));
    assert_eq!(fixture.readable("files").len(), 1);
    std::fs::remove_file(sealed).unwrap();
    assert_eq!(fixture.json(ENCRYPT)["encrypted"], 1);

    assert_eq!(fixture.succeed(&["backup", &fixture.path("after")]).1, "");
    assert_eq!([fixture.readable("files"), fixture.readable("after")].concat(), [""; 0]);
    fixture.assert_serves_everything().await;
}

#[tokio::test]
async fn a_killed_encryption_of_leftovers_loses_no_file() {
    let mut fixture = with_leftovers(12).await;
    fixture.clone_directory("plain", "trial");
    fixture.set(FILES_DIR, "trial");
    for (round, point) in seeded_points(&mut fixture.command(ENCRYPT), 3).into_iter().enumerate() {
        let files = format!("files-{round}");
        fixture.clone_directory("plain", &files);
        fixture.set(FILES_DIR, &files);
        kill_at(&mut fixture.command(ENCRYPT), point);
        assert_eq!(fixture.json(&["store", "check-files", "--allow-missing"])["missing"], serde_json::json!({}));
        fixture.succeed(ENCRYPT);
        assert_eq!(fixture.readable(&files), [""; 0]);
        assert_eq!(fixture.json(CHECK)["files"], fixture.files.len());
    }
}
