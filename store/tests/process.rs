//! Checks the data that a process leaves when it is killed with -9 while appending, or when its disk fails. This binary re-executes itself
//! as the process that dies, so it has its own `main`; command-line arguments select tests. Power cuts need a separate disk and are tested
//! by `power_cut.py`, which uses the same child process and check.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read as _, Seek as _, Write as _};
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use schema::SlotId;
use schema::record::{Key, Table, Watermark};
use store::{Append, Appended, Embedded, EmbeddedConfig, Fenced, Journal, Range, Records, RecordsExt, Write};
use uuid::Uuid;

/// Batches by slot and number.
type Acked = BTreeMap<(u16, u64), String>;

const SLOTS: u16 = 16;
/// Slots below this number never trim their journals. The others trim projected blocks, as a node does.
const UNTRIMMED_SLOTS: u16 = 4;
const KILLS: usize = 6;
const SIGABRT: i32 = 6;
/// Blocks of 60,000 bytes: twice what the size-limited file can hold.
const FILL_BLOCKS_MAX: u128 = 5_000;

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["child-append", folder] => return child_append(folder.as_ref(), small_files(), Duration::ZERO),
        ["child-scrub", folder] => return child_append(folder.as_ref(), config(), Duration::from_millis(1)),
        ["child-fill", folder] => return child_fill(folder.as_ref()),
        ["check", folder, ack_file] => return check_against(folder.as_ref(), ack_file.as_ref()),
        _ => {}
    }
    let tests: [(&str, fn()); 4] = [
        ("the_first_append_needs_no_file_descriptor", the_first_append_needs_no_file_descriptor),
        ("kills_during_scrubs_lose_nothing_acknowledged", kills_during_scrubs_lose_nothing_acknowledged),
        ("acknowledged_blocks_survive_every_kill", acknowledged_blocks_survive_every_kill),
        (
            "a_failing_disk_stops_the_process_and_loses_nothing_acknowledged",
            a_failing_disk_stops_the_process_and_loses_nothing_acknowledged,
        ),
    ];
    let names: Vec<&String> = arguments.iter().filter(|argument| !argument.starts_with('-')).collect();
    let mut passed = 0;
    for (name, test) in tests {
        if names.is_empty() || names.iter().any(|part| name.contains(part.as_str())) {
            test();
            println!("test {name} ... ok");
            passed += 1;
        }
    }
    println!("\ntest result: ok. {passed} passed; 0 failed; 0 ignored; 0 measured; {} filtered out", tests.len() - passed);
}

fn config() -> EmbeddedConfig {
    rlimit::increase_nofile_limit(u64::MAX).expect("the limit on open files is raised");
    EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() }
}

/// Kills and power cuts then also fall into the creation and deletion of journal log files, and into moves of blocks to the tables.
fn small_files() -> EmbeddedConfig {
    EmbeddedConfig { memtable_bytes: 128 << 10, ..config() }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime starts").block_on(future)
}

fn row_key(slot: SlotId, number: u64) -> Key {
    Key::new(Table::History, &[&slot.0.to_be_bytes()], &[&number.to_be_bytes()])
}

/// Prints `slot number batch` for an acknowledged block.
fn print_ack(slot: SlotId, number: u64, batch: impl std::fmt::Display) {
    // Fails, and ends this process, when the parent is gone.
    writeln!(std::io::stdout().lock(), "{} {number} {batch}", slot.0).expect("the parent reads stdout");
}

fn child_append(folder: &Path, config: EmbeddedConfig, scrub_interval: Duration) {
    let store = Arc::new(Embedded::open(folder, config).expect("the store opens"));
    store.schedule_scrubs(scrub_interval).expect("scrubs are scheduled");
    block_on(async {
        let owners: Vec<_> = (0..SLOTS).map(|slot| tokio::spawn(append_forever(store.clone(), SlotId(slot)))).collect();
        for owner in owners {
            owner.await.expect("an owner runs until the process is killed");
        }
    });
}

async fn append_forever(store: Arc<Embedded>, slot: SlotId) {
    let epoch = store.grant() << 16;
    let Fenced::Ok { mut head } = store.fence(slot, epoch).await.expect("the fence succeeds") else { panic!("the grant is stale") };
    let mut projected = watermark(&store, slot).await;
    loop {
        let batch = Uuid::from_u128(u128::from(epoch) << 64 | u128::from(head));
        let block = Bytes::from(format!("{batch} ").repeat(20));
        let append = Append { slot, epoch, head, batch, block };
        assert_eq!(store.append(append).await.expect("the append succeeds"), Appended::Applied);
        head += 1;
        print_ack(slot, head, batch);
        if head % 10 == 0 {
            let row = |number| Write { key: row_key(slot, number), stamp: number, value: Some(Bytes::from_static(b"row")) };
            store.put_many((projected + 1..=head).map(row).collect()).await.expect("rows are written");
            store.sync().await.expect("the sync succeeds");
            store.raise(&Watermark { slot, block: head }, head).await.expect("the watermark is written");
            projected = head;
            if slot.0 >= UNTRIMMED_SLOTS {
                store.trim(slot, projected).await.expect("the trim succeeds");
            }
        }
    }
}

fn start(mode: &str, folder: &Path) -> Child {
    let this = std::env::current_exe().expect("this program has a path");
    Command::new(this).arg(mode).arg(folder).stdout(Stdio::piped()).spawn().expect("the child starts")
}

/// Ignores a line that was truncated by the death of the process.
fn record_ack(line: &str, acked: &mut Acked) {
    if let [slot, number, batch] = line.split(' ').collect::<Vec<_>>()[..]
        && batch.len() == 36
    {
        let at = (slot.parse().expect("a slot"), number.parse().expect("a number"));
        assert_eq!(acked.insert(at, batch.into()), None, "acknowledged twice: {line}");
    }
}

/// Checks that the store holds every block that the file lists as acknowledged.
fn check_against(folder: &Path, ack_file: &Path) {
    let mut acked = Acked::new();
    std::fs::read_to_string(ack_file).expect("the acknowledgements are read").lines().for_each(|line| record_ack(line, &mut acked));
    let store = Embedded::open(folder, config()).expect("the store opens after a power cut");
    block_on(check(&store, &acked));
    // Dropped before the report, because the store's shutdown writes are part of the check.
    drop(store);
    println!("{} blocks were acknowledged, and none is missing", acked.len());
}

/// Reads `lines` acknowledgements, kills the child, and then reads its remaining output.
fn kill_after(child: Child, lines: usize, acked: &mut Acked) {
    kill_when(child, acked, |read| read == lines);
}

/// `should_kill` receives the number of lines read so far.
fn kill_when(mut child: Child, acked: &mut Acked, mut should_kill: impl FnMut(usize) -> bool) {
    let mut lines = BufReader::new(child.stdout.take().expect("stdout is piped")).lines();
    let mut take = |line: Option<std::io::Result<String>>| {
        let Some(Ok(line)) = line else { return false };
        record_ack(&line, acked);
        true
    };
    for _ in (0..).take_while(|read| !should_kill(*read)) {
        assert!(take(lines.next()), "the child exited unexpectedly");
    }
    child.kill().expect("the child is killed");
    while take(lines.next()) {}
    child.wait().expect("the child exits");
}

async fn journal(store: &Embedded, slot: SlotId) -> Vec<(u64, String)> {
    let mut blocks: Vec<(u64, String)> = Vec::new();
    loop {
        let from = blocks.last().map_or(1, |(number, _)| number + 1);
        let page = store.read(slot, from, 500).await.expect("the journal is read");
        if page.is_empty() {
            return blocks;
        }
        blocks.extend(page.iter().map(|block| (block.number, String::from_utf8_lossy(&block.block[..36]).into_owned())));
    }
}

fn acknowledged_blocks_survive_every_kill() {
    let folder = tempfile::tempdir().expect("a directory is created");
    let mut acked = Acked::new();
    for round in 0..KILLS {
        kill_after(start("child-append", folder.path()), 300 + round * 700, &mut acked);
        let store = Embedded::open(folder.path(), config()).expect("the store opens after a kill");
        block_on(check(&store, &acked));
    }
    assert!(acked.len() > KILLS * 300, "only {} blocks were acknowledged", acked.len());
}

/// The kills fall into the log padding, the log rotation, and the flushes and compactions after the old log is deleted.
fn kills_during_scrubs_lose_nothing_acknowledged() {
    let folder = tempfile::tempdir().expect("a directory is created");
    let has_log = |id: usize| folder.path().join(format!("db/{id}.jnl")).exists();
    let mut acked = Acked::new();
    let mut kill = |should_kill: &mut dyn FnMut(usize) -> bool| {
        kill_when(start("child-scrub", folder.path()), &mut acked, should_kill);
        block_on(check(&Embedded::open(folder.path(), config()).expect("the store opens after a kill"), &acked));
    };
    kill(&mut |read| read == 300);
    kill(&mut |_| has_log(1) || !has_log(0));
    for lines_later in [0, 150, 600] {
        let newest = (0..100).rfind(|id| has_log(*id)).expect("there is a log");
        let mut deleted_at = None;
        kill(&mut |read| !has_log(newest) && read >= *deleted_at.get_or_insert(read) + lines_later);
    }
}

async fn watermark(store: &Embedded, slot: SlotId) -> u64 {
    store.fetch::<Watermark>(Watermark::key_of(slot)).await.expect("a watermark is read").map_or(0, |(row, _)| row.block)
}

/// Checks that each acknowledged block is in place or trimmed below the watermark, with no gap or duplicate, and that watermarks have rows.
async fn check(store: &Embedded, acked: &Acked) {
    for slot in (0..SLOTS).map(SlotId) {
        let (blocks, watermark) = (journal(store, slot).await, watermark(store, slot).await);
        let first_retained = blocks.first().map_or(watermark + 1, |(number, _)| *number);
        assert!(first_retained <= watermark + 1, "slot {slot:?} was trimmed up to block {first_retained}, above its watermark {watermark}");
        assert!(first_retained == 1 || slot.0 >= UNTRIMMED_SLOTS, "slot {slot:?} must not be trimmed");
        assert!(blocks.iter().zip(first_retained..).all(|((number, _), expected)| *number == expected), "slot {slot:?} has a gap");
        let by_number: BTreeMap<u64, &String> = blocks.iter().map(|(number, batch)| (*number, batch)).collect();
        for ((_, number), batch) in acked.range((slot.0, first_retained)..=(slot.0, u64::MAX)) {
            assert_eq!(by_number.get(number), Some(&batch), "slot {slot:?}, block {number}");
        }
        let batches: std::collections::BTreeSet<&String> = by_number.values().copied().collect();
        assert_eq!(batches.len(), by_number.len(), "a batch of slot {slot:?} is duplicated");
        let rows = store.scan(Range::all(row_key(slot, 0), usize::MAX)).await.expect("rows are read");
        assert!(rows.len() as u64 >= watermark, "slot {slot:?}: {} rows under watermark {watermark}", rows.len());
    }
}

/// Reconnecting clients may take all descriptors right after a start. The limit is per process, and this binary runs one test at a time.
fn the_first_append_needs_no_file_descriptor() {
    let folder = tempfile::tempdir().expect("a directory is created");
    let store = Embedded::open(folder.path(), config()).expect("the store opens");
    block_on(async {
        let (slot, epoch, limit) = (SlotId(0), 1 << 16, getrlimit(Resource::Nofile));
        store.fence(slot, epoch).await.expect("the fence succeeds");
        setrlimit(Resource::Nofile, Rlimit { current: Some(0), ..limit }).expect("the limit is lowered");
        let appended = store.append(Append { slot, epoch, head: 0, batch: Uuid::from_u128(1), block: Bytes::from_static(b"block") }).await;
        setrlimit(Resource::Nofile, limit).expect("the limit is restored");
        assert_eq!(appended, Ok(Appended::Applied));
    });
}

/// Appends until a write fails, or until more was written than could fit. The memtable size lets one log file reach the size limit.
fn child_fill(folder: &Path) {
    let config = EmbeddedConfig { memtable_bytes: 1 << 30, ..config() };
    let store = Embedded::open(folder, config).expect("the store opens");
    block_on(async {
        let slot = SlotId(0);
        assert_eq!(store.fence(slot, 1 << 16).await.expect("the fence succeeds"), Fenced::Ok { head: 0 });
        for head in 0..FILL_BLOCKS_MAX {
            let batch = Uuid::from_u128(head);
            let mut block = batch.to_string().into_bytes();
            block.resize(60_000, b'.');
            let append = Append { slot, epoch: 1 << 16, head: head as u64, batch, block: block.into() };
            assert_eq!(store.append(append).await.expect("the append succeeds or the process aborts"), Appended::Applied);
            print_ack(slot, head as u64 + 1, batch);
        }
    });
}

fn read_from_start(mut file: std::fs::File) -> String {
    let mut text = String::new();
    file.rewind().and_then(|()| file.read_to_string(&mut text)).expect("the file is read");
    text
}

/// A file size limit simulates the disk failure: a write fails without any warning.
fn a_failing_disk_stops_the_process_and_loses_nothing_acknowledged() {
    let folder = tempfile::tempdir().expect("a directory is created");
    let this = std::env::current_exe().expect("this program has a path");
    // fjall's log is preallocated at 64 MiB. The limit, in blocks of 512 or 1,024 bytes, is above that.
    let limited = r#"trap "" XFSZ; ulimit -c 0; ulimit -f 140000; exec "$0" child-fill "$1""#;
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(limited).arg(this).arg(folder.path());
    let stderr = tempfile::tempfile().expect("a file is created");
    shell.stderr(stderr.try_clone().expect("a file is shared"));
    let mut child = shell.stdout(Stdio::piped()).spawn().expect("the child starts");
    let lines = BufReader::new(child.stdout.take().expect("stdout is piped")).lines().map_while(Result::ok);
    let acked: Vec<String> = lines.filter_map(|line| Some(line.split(' ').nth(2)?.to_owned())).collect();
    let status = child.wait().expect("the child exits");
    assert_eq!(status.signal(), Some(SIGABRT), "{status}");
    let stderr = read_from_start(stderr);
    assert!(stderr.starts_with("disk write failed, stopping the process: "), "{stderr:?}");
    assert!(stderr.ends_with(" MiB left\n") && stderr.lines().count() == 1, "{stderr:?}");
    let store = Embedded::open(folder.path(), config()).expect("the store opens after the failure");
    let batches: Vec<String> = block_on(journal(&store, SlotId(0))).into_iter().map(|(_, batch)| batch).collect();
    assert!(!acked.is_empty() && batches.starts_with(&acked), "{} acknowledged, {} stored", acked.len(), batches.len());
}
