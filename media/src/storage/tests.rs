//! Ranges, tampering and copies, on a local directory.

use std::ops::Range;

use super::*;

const FILE: Uuid = Uuid::from_u128(7);
const PARTS: [(u64, u32); 3] = [(1, 600_000), (2, 65_536), (3, 1)];
const SIZE: u64 = 665_537;

fn content() -> Bytes {
    (0..SIZE).map(|index| (index % 251) as u8).collect()
}

async fn filled(key: Option<[u8; 32]>) -> (tempfile::TempDir, Storage) {
    let directory = tempfile::tempdir().unwrap();
    let storage = Storage::local(directory.path(), 0).unwrap().with_key(key);
    let mut rest = content();
    for (part, length) in PARTS {
        storage.put(PartName { file: FILE, part }, rest.split_to(length as usize)).await.unwrap();
    }
    (directory, storage)
}

async fn read_range(storage: &Storage, range: Range<u64>) -> io::Result<Vec<u8>> {
    Ok(storage.read(FILE, &PARTS, range).try_collect::<Vec<Bytes>>().await?.concat())
}

#[tokio::test]
async fn ranges_cross_chunk_block_and_part_boundaries() {
    let (edges, expected) = ([0, 1, 65_535, 65_536, 524_288, 524_289, 599_999, 600_000, SIZE - 1, SIZE], content());
    for key in [None, Some([1; 32])] {
        let (_directory, storage) = filled(key).await;
        for from in edges {
            for to in edges.into_iter().filter(|to| *to >= from) {
                assert!(read_range(&storage, from..to).await.unwrap() == expected[from as usize..to as usize], "{from}..{to}");
            }
        }
    }
}

#[tokio::test]
async fn a_wrong_key_reordered_chunks_and_truncation_are_errors() {
    let (directory, storage) = filled(Some([1; 32])).await;
    assert!(read_range(&storage.clone().with_key(Some([2; 32])), 0..1).await.is_err());
    let path = directory.path().join(PartName { file: FILE, part: 1 }.path(true).to_string());
    let stored = std::fs::read(&path).unwrap();
    std::fs::write(&path, &stored[cipher::SEALED_CHUNK_BYTES..]).unwrap();
    assert_eq!(read_range(&storage, 0..1).await.unwrap_err().kind(), io::ErrorKind::InvalidData);
    std::fs::write(&path, &stored[..cipher::SEALED_CHUNK_BYTES]).unwrap();
    assert_eq!(read_range(&storage, 0..SIZE).await.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
}

#[tokio::test]
async fn a_copy_in_place_replaces_plain_parts() {
    let (_directory, plain) = filled(None).await;
    let encrypted = plain.clone().with_key(Some([1; 32]));
    for _ in 0..2 {
        plain.copy_to(&encrypted, None, &mut |_| {}).await.unwrap();
        assert!(read_range(&encrypted, 0..SIZE).await.unwrap() == content());
        assert_eq!(read_range(&plain, 0..1).await.unwrap_err().kind(), io::ErrorKind::NotFound);
    }
}

#[tokio::test]
async fn encrypting_a_part_also_removes_its_interrupted_writes() {
    let (directory, plain) = filled(None).await;
    let storage = plain.with_key(Some([1; 32]));
    for part in [1, 9] {
        std::fs::write(directory.path().join(PartName { file: FILE, part }.object(false) + "#1"), "secret").unwrap();
    }
    let parts = storage.plain_files().await.unwrap().remove(&FILE).unwrap();
    assert_eq!(parts, [1, 2, 3, 9].into());
    for part in parts {
        storage.encrypt_part(PartName { file: FILE, part }).await.unwrap();
        assert!(read_range(&storage, 0..SIZE).await.unwrap() == content());
    }
    assert!(storage.plain_files().await.unwrap().is_empty());
    assert_eq!(std::fs::read_dir(directory.path().join(FILE.to_string())).unwrap().count(), PARTS.len());
}

#[tokio::test]
async fn a_plain_part_gives_way_only_to_a_whole_encrypted_copy() {
    let (directory, plain) = filled(None).await;
    let storage = plain.clone().with_key(Some([1; 32]));
    let name = PartName { file: FILE, part: 1 };
    let path = directory.path().join(name.object(false));
    for (key, length) in [([2; 32], 600_000), ([1; 32], cipher::CHUNK_BYTES), ([1; 32], 0)] {
        plain.clone().with_key(Some(key)).put(name, content().slice(..length)).await.unwrap();
        assert_eq!(storage.encrypt_part(name).await.unwrap_err().kind(), io::ErrorKind::InvalidData);
        assert!(path.exists());
    }
    storage.put(name, content().slice(..600_000)).await.unwrap();
    let mut damaged = std::fs::read(&path).unwrap();
    damaged[0] ^= 1;
    std::fs::write(&path, damaged).unwrap();
    storage.encrypt_part(name).await.unwrap();
    assert!(!path.exists() && read_range(&storage, 0..SIZE).await.unwrap() == content());
}

#[tokio::test]
async fn pruning_spares_listed_and_recent_parts() {
    let (_directory, storage) = filled(None).await;
    storage.prune(FILE, &[], 0).await.unwrap();
    storage.prune(FILE, &[1, 2], i64::MAX).await.unwrap();
    assert!(read_range(&storage, 0..SIZE - 1).await.is_ok());
    assert!(read_range(&storage, 0..SIZE).await.is_err());
}

#[tokio::test]
async fn damage_to_a_plain_part_is_found_and_a_part_without_a_checksum_is_read() {
    let (directory, storage) = filled(None).await;
    let name = PartName { file: FILE, part: 1 };
    let path = directory.path().join(name.object(false));
    let stored = std::fs::read(&path).unwrap();
    for position in [0, 599_999, 600_000, stored.len() - 1] {
        let mut damaged = stored.clone();
        damaged[position] ^= 1;
        std::fs::write(&path, damaged).unwrap();
        assert_eq!(read_range(&storage, 0..SIZE).await.unwrap_err().kind(), io::ErrorKind::InvalidData);
        assert_eq!(storage.fetch_part(name, Some(600_000)).await.unwrap_err().kind(), io::ErrorKind::InvalidData);
    }
    std::fs::write(&path, &stored[..600_000]).unwrap();
    assert!(read_range(&storage, 0..SIZE).await.unwrap() == content());
    assert!(storage.fetch_part(name, Some(600_000)).await.is_ok());
}

#[test]
fn virtual_hosted_addressing_puts_the_bucket_in_the_host_name_once() {
    let describe = |endpoint, virtual_hosted| {
        let bucket = Bucket { name: "chat", endpoint, region: "", access_key: "key", secret: "secret" };
        format!("{:?}", Storage::s3_with_client(&bucket, virtual_hosted, reqwest::Client::builder).unwrap().objects)
    };
    assert!(describe("https://s3.example.org/", false).contains("\"https://s3.example.org/chat\""));
    assert!(describe("https://s3.example.org/", true).contains("\"https://chat.s3.example.org\""));
    assert!(describe("https://chat.s3.example.org", true).contains("\"https://chat.s3.example.org\""));
    assert!(describe("", true).contains("\"https://chat.s3.us-east-1.amazonaws.com\""));
}
