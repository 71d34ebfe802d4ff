//! The embedded index on real files: paging, erasure, encryption and damage.

use std::fs;

use super::encrypted::CHUNK_BYTES;
use super::*;
use crate::tests::FOUND;
use crate::{Document, Expression, index_terms};

const ROOM: Uuid = Uuid::from_u128(1);
const KEY: [u8; 32] = [7; 32];

fn index_folder() -> tempfile::TempDir {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    tempfile::tempdir().unwrap()
}

/// Ten messages share each timestamp.
fn put(seq: u64, author: u128, text: &str) -> Change {
    let position = Position { at: seq / 10, room: ROOM, seq };
    Change::Put(Document { position, version: seq, author: Uuid::from_u128(author), has: Vec::new(), tokens: index_terms(text, false) })
}

fn find_all(index: &Embedded, text: &str) -> Vec<u64> {
    let condition = Condition::any(Expression::parse(text, "", 0).interpretations().map(Expression::condition));
    let before = Position { at: u64::MAX, ..Position::default() };
    let mut lookup = Lookup { phrases: Vec::new(), rooms: [ROOM].into(), authors: Vec::new(), has: Vec::new(), since: 0, before, limit: 7 };
    let mut seqs = Vec::new();
    loop {
        let page = index.find(&lookup, &condition).unwrap();
        seqs.extend(page.iter().map(|position| position.seq));
        let Some(last) = page.last() else { return seqs };
        lookup.before = *last;
    }
}

#[test]
fn paging_is_exact_across_segments_merges_duplicates_and_equal_times() {
    let folder = index_folder();
    let index = Embedded::new(folder.path().join("index"), None);
    for commit in 0..10 {
        let changes: Vec<Change> = (0..10).map(|row| put(row * 9 + commit % 9, 1, "red apple")).collect();
        index.apply(&changes.iter().collect::<Vec<_>>()).unwrap();
    }
    index.apply(&[&Change::Delete { room: ROOM, seq: 0 }]).unwrap();
    for text in ["apple", "\"red apple\"", "app*"] {
        assert_eq!(find_all(&index, text), (1..90).rev().collect::<Vec<u64>>(), "{text}");
    }
}

#[test]
fn documents_of_an_older_release_are_found_until_they_are_replaced() {
    let folder = index_folder();
    let index = Embedded::new(folder.path().join("index"), None);
    let outdated = |seq, text| {
        let Change::Put(document) = put(seq, 1, text) else { unreachable!() };
        Change::Put(Document { tokens: normalize(text), ..document })
    };
    let found = || ["invoices", "invoice", "->"].map(|text| find_all(&index, text));
    index.apply(&[&outdated(1, "invoices"), &outdated(2, "invoices ->")]).unwrap();
    assert_eq!(found(), [vec![2, 1], vec![], vec![2, 1]]);
    index.apply(&[&put(1, 1, "invoices")]).unwrap();
    assert_eq!(found(), [vec![2, 1], vec![1], vec![2]]);
    index.apply(&[&put(2, 1, "invoices ->")]).unwrap();
    assert_eq!((found(), index.documents()), ([vec![2, 1], vec![2, 1], vec![2]], 2));
    assert!(!lookup::any_lacks(&index.searcher().unwrap(), REVISION).unwrap());
}

#[test]
fn documents_of_revision_2_answer_as_before_until_they_are_replaced() {
    let folder = index_folder();
    let index = Embedded::new(folder.path().join("index"), None);
    let current = put(1, 1, "the invoices INC4711");
    let Change::Put(document) = put(1, 1, "") else { unreachable!() };
    let released = Change::Put(Document { tokens: " the invoices inc4711 =r2 ~invoic ".to_owned(), ..document });
    let found = || ["invoice", "inc4711", "->", "4711"].map(|text| find_all(&index, text).len());
    index.apply(&[&released]).unwrap();
    assert_eq!(found(), [1, 1, 0, 0]);
    index.apply(&[&current]).unwrap();
    assert_eq!((found(), index.documents()), ([1, 1, 0, 1], 1));
}

#[test]
fn the_index_proposes_every_example() {
    let folder = index_folder();
    let index = Embedded::new(folder.path().join("index"), None);
    let changes: Vec<Change> = (0..).zip(FOUND).map(|(seq, (_, text, _))| put(seq, 1, text)).collect();
    index.apply(&changes.iter().collect::<Vec<_>>()).unwrap();
    for (seq, (input, ..)) in (0..).zip(FOUND) {
        assert!(find_all(&index, input).contains(&seq), "{input}");
    }
}

#[test]
fn nested_conditions_agree_with_their_evaluation_in_memory() {
    let folder = index_folder();
    let index = Embedded::new(folder.path().join("index"), None);
    let words = [(7, "plane"), (11, "red"), (13, "apples"), (17, "und plan"), (19, "->"), (2_100, "rare"), (5, "连接"), (3, "数据库")];
    let text = |seq: u64| words.map(|(every, word)| if seq.is_multiple_of(every) { word } else { "" }).join(" ");
    // More documents than tantivy's unions buffer at once.
    let changes: Vec<Change> = (0..4_500).map(|seq| put(seq, 1, &text(seq))).collect();
    index.apply(&changes.iter().collect::<Vec<_>>()).unwrap();
    let phrase = "\"red apples\"";
    for input in [
        "rare plane",
        "red 数据库连接",
        "red -> -plane",
        "rare -red OR apple",
        &format!("plane {phrase} OR rare"),
        &format!("-> red -{phrase}"),
    ] {
        let condition = Condition::any(Expression::parse(input, "", 0).interpretations().map(Expression::condition));
        let holds = |seq: &u64| matches!(&changes[*seq as usize], Change::Put(document) if condition.holds(document));
        assert_eq!(find_all(&index, input), (0..4_500).rev().filter(holds).collect::<Vec<_>>(), "{input}");
    }
}

#[test]
fn changes_of_one_commit_apply_in_order() {
    let folder = index_folder();
    let index = Embedded::new(folder.path().join("index"), None);
    let Change::Put(edit) = put(1, 1, "new") else { unreachable!() };
    let edit = Change::Put(Document { version: 3, ..edit });
    index.apply(&[&put(1, 1, "old"), &put(2, 1, "new"), &edit, &Change::Delete { room: ROOM, seq: 2 }]).unwrap();
    assert_eq!((find_all(&index, "old"), find_all(&index, "new")), (vec![], vec![1]));
}

#[test]
fn tags_have_the_stored_format() {
    let room = "00000000000000000000000000000001";
    let tags = [fields::id_term(ROOM, 42), fields::room_term(ROOM), fields::author_term(ROOM)];
    let expected = [format!("{room}.42"), format!("#{room}"), format!("@{room}")];
    assert_eq!(tags, expected.map(|text| tantivy::Term::from_field_text(tags[0].field(), &text)));
}

#[test]
fn erased_and_purged_terms_leave_the_files() {
    for key in [None, Some(KEY)] {
        let folder = index_folder();
        let path = folder.path().join("index");
        let index = Embedded::new(path.clone(), key);
        let counts = || ["marker", "expired", "stays"].map(|word| count_terms(&path, key, word).unwrap());
        index.apply(&[&put(1, 1, "marker"), &put(2, 2, "stays"), &put(3, 2, "expired")]).unwrap();
        index.apply(&[&put(4, 1, "marker"), &Change::Delete { room: ROOM, seq: 1 }]).unwrap();
        assert_eq!(counts(), [2, 1, 1]);
        index.erase_author(Uuid::from_u128(1)).unwrap();
        index.apply(&[&Change::Delete { room: ROOM, seq: 3 }]).unwrap();
        assert_eq!(counts(), [0, 1, 1]);
        index.purge().unwrap();
        assert_eq!(counts(), [0, 0, 1]);
        assert_eq!(find_all(&index, "stays"), [2]);
    }
}

#[test]
fn an_index_keeps_its_generation_until_the_key_changes() {
    let folder = index_folder();
    let path = folder.path().join("index");
    let index = Embedded::new(path.clone(), Some(KEY));
    let generation = index.generation().unwrap();
    assert!(!path.exists());
    index.apply(&[&put(1, 1, "marker")]).unwrap();
    assert!(count_terms(&path, None, "marker").is_err());
    assert_eq!(Embedded::new(path.clone(), Some(KEY)).generation().unwrap(), generation);
    assert_ne!(Embedded::new(path, Some([8; 32])).generation().unwrap(), generation);
}

#[test]
fn a_truncated_file_starts_a_new_generation() {
    for length in [0, 5, 40] {
        let folder = index_folder();
        let path = folder.path().join("index");
        let index = Embedded::new(path.clone(), None);
        index.apply(&[&put(1, 1, "word")]).unwrap();
        let generation = index.generation().unwrap();
        let segment = index.searcher().unwrap().segment_reader(0).segment_id().uuid_string();
        drop(index);
        fs::File::options().write(true).open(path.join(format!("{segment}.term"))).unwrap().set_len(length).unwrap();
        assert_ne!(Embedded::new(path, None).generation().unwrap(), generation);
    }
}

#[test]
fn encrypted_files_read_at_any_offset_and_reject_changes() {
    for length in [0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, 3 * CHUNK_BYTES + 5] {
        let (folder, name) = (index_folder(), Path::new("file"));
        let files = directory(folder.path(), Some(KEY)).unwrap();
        let content: Vec<u8> = (0..length).map(|offset| (offset % 251) as u8).collect();
        files.atomic_write(name, &content).unwrap();
        for range in [0..length, length / 3..length / 2, length..length] {
            assert_eq!(files.open_read(name).unwrap().read_bytes_slice(range.clone()).unwrap().as_slice(), &content[range]);
        }
        let sealed = fs::read(folder.path().join(name)).unwrap();
        let mut flipped = sealed.clone();
        flipped[sealed.len() / 2] ^= 1;
        for damaged in [&flipped[..], &sealed[..sealed.len() - 16]] {
            fs::write(folder.path().join(name), damaged).unwrap();
            assert!(files.atomic_read(name).is_err(), "{length}");
        }
    }
}
