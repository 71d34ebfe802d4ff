//! Record samples for end-to-end encryption.

use schema::id::ReportId;
use schema::record::*;
use schema::rest::{KeyBackup, KeyLogEntry, PreKey};

use crate::golden::record::check;
use crate::golden::sample::*;

pub fn records() {
    let (user, device, id) = (ann(), device(), KeyLogId::Inbox(device()));
    check("room_encryption", &RoomEncryption { room: room(), since: 7 });
    let account = KeyAccount {
        user,
        devices: vec![KeyDevice { id: device, login: login(), keys: "{}".into() }],
        identity: Some(KeyIdentity { master: "m".into(), self_signing: "s".into(), user_signing: "u".into() }),
        backup: Some(KeyBackup { version: AT, auth_data: "a".into(), secrets: "s".into() }),
        revision: 3,
        announced: 2,
        retired: vec![KeyLogId::Backup(1)],
    };
    check("key_account", &account);
    check("verified_users", &VerifiedUsers { user, signatures: vec![(bob(), "{}".into())] });
    let key = PreKey { id: "k2".into(), key: "{}".into() };
    check(
        "pre_keys",
        &PreKeys { user, device, unclaimed: vec![key.clone()], claimed: vec!["k1".into()], fallback: Some(key), fallback_used: true },
    );
    let entries = vec![KeyLogEntry { seq: 9, sender: bob(), data: "{}".into() }];
    let (segments, requests) = (vec![(8, vec![(bob(), 40_000)])], vec![(bob(), "r1".into())]);
    check("key_log", &KeyLog { user, id, last: 9, acknowledged: 2, segments, tail: entries.clone(), requests });
    check("key_log_segment", &KeyLogSegment { user, id, last: 9, entries });
    let texts = vec![RevealedText { report: ReportId(cmid().0), reporter: bob(), text: TEXT.into() }];
    check("revealed_texts", &RevealedTexts { author: user, texts });
}
