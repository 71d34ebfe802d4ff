//! Every kind of stored data belongs to a feature level, because an older release would ignore or misread it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use schema::level::NEW_STORED_KINDS;
use schema::record::Table;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const SOURCES: [&str; 8] = ["actors/src", "cluster/src", "features/src", "schema/src", "search/src", "server", "src", "store/src"];

fn files_in(folder: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_in(&path) } else { vec![path] }).collect()
}

/// The types of records and the names of job queues in a source file, without its test module.
fn kinds_in_source(source: &str) -> Vec<String> {
    let mut kinds = Vec::new();
    for line in source.lines().take_while(|line| *line != "mod tests {") {
        if let Some(name) = line.strip_prefix("impl Record for ") {
            kinds.push(format!("type {}", name.trim_end_matches(" {")));
        } else if line.contains("Queue::new(") {
            kinds.extend(line.split('"').skip(1).step_by(2).map(|name| format!("queue {name}")));
        }
    }
    kinds
}

/// Golden files are never changed, so a new field of a record or an event needs a new one.
fn stored_kinds() -> BTreeSet<String> {
    let mut kinds: BTreeSet<_> = Table::ALL.iter().map(|table| format!("table {}", table.name())).collect();
    for group in ["record", "event"] {
        for path in files_in(&Path::new(ROOT).join("schema/golden").join(group)) {
            kinds.insert(format!("{group} {}", path.file_prefix().unwrap().display()));
        }
    }
    for path in SOURCES.iter().flat_map(|folder| files_in(&Path::new(ROOT).join(folder))) {
        if path.extension().is_some_and(|extension| extension == "rs") && !path.ends_with("tests.rs") {
            kinds.extend(kinds_in_source(&std::fs::read_to_string(path).unwrap()));
        }
    }
    kinds
}

#[test]
fn a_stored_kind_that_the_previous_release_lacks_belongs_to_the_new_level() {
    let released: BTreeSet<&str> = include_str!("de634bc3/stored-kinds.txt").lines().collect();
    let declared = NEW_STORED_KINDS;
    let kinds = stored_kinds();
    let added: Vec<&str> = kinds.iter().map(String::as_str).filter(|kind| !released.contains(kind)).collect();
    assert_eq!(
        BTreeSet::from_iter(&added),
        BTreeSet::from_iter(declared),
        "list new kinds in `NEW_STORED_KINDS` of schema/src/level.rs, and write them only once `Ring::supports` it"
    );
}

#[test]
fn new_records_and_queues_are_found_in_the_source() {
    let source = "impl Record for Poll {\n    let jobs = Queue::new(host.clone(), \"polls\");\nmod tests {\nimpl Record for Fake {";
    assert_eq!(kinds_in_source(source), ["type Poll", "queue polls"]);
}
