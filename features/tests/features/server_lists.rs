//! The server's audit log and report queue read as single lists, across their shards and the rows from before feature level 2.

use std::sync::Arc;

use features::audit::{Audit, Query};
use features::moderation::{Moderation, SERVER};
use schema::RoomKind;
use schema::client::RoomCommand;
use schema::id::ReportId;
use schema::level::FeatureLevel;
use schema::record::{AuditDay, AuditRow, ReportQueue};
use schema::rest::{AuditActor, AuditEntry, CreateReport, ReportCategory, ReportOutcome};
use store::{RecordsExt, SimStore, Write};

use crate::fixture::{self, Cluster, Process};
use crate::moderation::{create, submit, user};

fn run(test: impl AsyncFnOnce(&Process)) {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let node = &cluster.nodes[0];
    node.ring.set_feature_level(FeatureLevel::WORKSPACES);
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
        for day in 0..250 {
            let at = (day + 1) * 86_400_000;
            let (id, action) = (format!("{at:014}-0"), format!("[{day}]"));
            store_unsharded(AuditEntry { id, at, actor: AuditActor::Cli, action, targets: [].into(), status: None }).await;
        }
        for number in 250..500 {
            if number == 350 {
                node.ring.set_feature_level(FeatureLevel::CURRENT);
            }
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

#[test]
fn reports_keep_their_order_when_the_feature_level_rises() {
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
                node.ring.set_feature_level(FeatureLevel::CURRENT);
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
        // Like a node that has not yet learnt of the new level.
        node.ring.set_feature_level(FeatureLevel::WORKSPACES);
        resolve(ids[38]).await;
        assert_eq!(queued(&moderation, true).await, [ids[38], ids[0], ids[39]]);
        node.ring.set_feature_level(FeatureLevel::CURRENT);
        report(seqs[0]).await;
        assert_eq!(queued(&moderation, false).await, [&ids[1..38], &ids[..1]].concat());
    });
}
