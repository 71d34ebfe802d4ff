//! The server's audit log and report queue read as single lists, across their shards and the rows from before feature level 2.

use std::sync::Arc;

use features::audit::{Audit, Query};
use features::moderation::{Moderation, SERVER};
use schema::RoomKind;
use schema::client::RoomCommand;
use schema::id::ReportId;
use schema::record::{AuditDay, AuditRow, Key, Record, ReportQueue};
use schema::rest::{AuditActor, AuditEntry, CreateReport, ReportCategory, ReportOutcome};
use store::{Expect, Records, RecordsExt, SimStore, Write};

use crate::fixture::{self, Cluster, Process};
use crate::moderation::{create, submit, user};

fn run(test: impl AsyncFnOnce(&Process)) {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let node = &cluster.nodes[0];
    node.runtime.block_on(test(node));
}

async fn entries(audit: &Audit, action: &str, limit: usize) -> Vec<AuditEntry> {
    let (mut entries, mut next) = (Vec::new(), Some(String::new()));
    while let Some(cursor) = next {
        let page = audit.list(SERVER, Query { action: action.into(), involving: String::new(), cursor, limit }).await.unwrap();
        entries.extend(page.entries);
        next = page.cursor;
    }
    entries
}

#[test]
fn the_audit_log_pages_in_order_through_old_days_and_new_shards() {
    run(async |node| {
        let audit = Audit::new(node.host.clone());
        let store_unsharded = async |entry: AuditEntry| {
            let bucket = AuditDay { scope: SERVER, day: (entry.at / 86_400_000) as u32 };
            node.host.records().put_many(vec![Write::put(&bucket, 1), Write::put(&AuditRow { bucket, entry }, 1)]).await.unwrap();
        };
        let now = features::now_ms();
        // One entry on each of many old days, then many on the day that also has shards.
        for number in 0..350 {
            let at = if number < 250 { (number + 1) * 86_400_000 } else { now - 1_000 + number };
            let (id, action) = (format!("{at:014}-0"), format!("[{number}]"));
            store_unsharded(AuditEntry { id, at, actor: AuditActor::Cli, action, targets: [].into(), status: None }).await;
        }
        for number in 350..500 {
            audit.record(AuditActor::Cli, &format!("[{number}]"), &[]).await;
        }
        store_unsharded(entries(&audit, "[400]", 1).await.remove(0)).await;

        let expected: Vec<String> = (0..500).rev().map(|number| format!("[{number}]")).collect();
        for limit in [7, 50, 1_000] {
            let actions: Vec<String> = entries(&audit, "", limit).await.into_iter().map(|entry| entry.action).collect();
            assert_eq!(actions, expected, "pages of {limit}");
        }
        assert_eq!(entries(&audit, "[0]", 10).await.len(), 1);
        audit.delete_before(u32::MAX).await.unwrap();
        assert_eq!(entries(&audit, "", 10).await, []);
    });
}

async fn queued(moderation: &Moderation, resolved: bool) -> Vec<ReportId> {
    let (mut ids, mut cursor) = (Vec::new(), None);
    loop {
        let page = moderation.reports.list(SERVER, resolved, cursor, 7).await.unwrap();
        ids.extend(page.reports.iter().map(|report| report.id));
        let Some(next) = page.cursor else { return ids };
        cursor = Some(next.parse().unwrap());
    }
}

/// Moves the open reports into the one row that the server's queue had before feature level 2.
async fn unshard_reports(records: &dyn Records) {
    let mut unsharded = ReportQueue { scope: SERVER, ..ReportQueue::default() };
    for shard in 1..=32 {
        let key = Key::new(ReportQueue::TABLE, &[SERVER.as_bytes(), &[shard]], &[]);
        let Some((part, _)) = records.fetch::<ReportQueue>(key.clone()).await.unwrap() else { continue };
        unsharded.position = unsharded.position.max(part.position);
        unsharded.open.extend(part.open);
        records.delete(key).await.unwrap();
    }
    unsharded.open.sort_unstable_by_key(|(position, _)| *position);
    records.store(&unsharded, Expect::Absent).await.unwrap();
}

#[test]
fn reports_keep_their_order_through_the_old_row_and_new_shards() {
    run(async |node| {
        let (host, moderation) = (&node.host, Moderation::start(&node.host));
        let (author, reporter) = (user(host).await, user(host).await);
        let room = create(host, author, RoomKind::Group, &[reporter]).await.unwrap();
        let report = async |seq| {
            let request = CreateReport { room, seq, category: ReportCategory::Harassment, escalate: false, revealed: None };
            moderation.reports.create(reporter, request).await.unwrap()
        };
        let resolve = async |id| {
            moderation.reports.resolve(&moderation.reports.get(id).await.unwrap(), author, ReportOutcome::Dismissed).await.unwrap();
        };
        let (mut ids, mut seqs) = (Vec::new(), Vec::new());
        for number in 0..40 {
            if number == 10 {
                unshard_reports(host.records()).await;
            }
            let post = RoomCommand::Post { text: format!("message {number}"), reply: None, origin: None };
            seqs.push(submit(host, author, room, post).await.unwrap());
            ids.push(report(seqs[number]).await);
        }
        let (unsharded, _) = host.records().fetch::<ReportQueue>(ReportQueue::key_of(SERVER)).await.unwrap().unwrap();
        assert_eq!(unsharded.open.len(), 10);
        report(seqs[3]).await;
        assert_eq!(queued(&moderation, false).await, ids);

        resolve(ids[39]).await;
        resolve(ids[0]).await;
        resolve(ids[38]).await;
        assert_eq!(queued(&moderation, true).await, [ids[38], ids[0], ids[39]]);
        report(seqs[0]).await;
        assert_eq!(queued(&moderation, false).await, [&ids[1..38], &ids[..1]].concat());
    });
}
