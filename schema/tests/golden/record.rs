//! Samples of stored records, which use only MessagePack.

use std::cell::RefCell;
use std::collections::BTreeSet;

use schema::access::{ViewerBudget, ViewerSettings};
use schema::record::*;
use schema::{EventBody, Role, RoomKind, SlotId};

use super::event::{access, settings};
use super::files;
use super::sample::*;

thread_local! {
    static SEEN: RefCell<BTreeSet<Table>> = const { RefCell::new(BTreeSet::new()) };
}

/// Checks the value and the key. A changed key would make existing rows unreachable.
pub fn check<R: Record + PartialEq>(name: &str, sample: &R) {
    SEEN.with_borrow_mut(|seen| seen.insert(R::TABLE));
    files::check_msgpack("record", name, sample);
    let key = sample.key();
    files::check_msgpack("record_key", name, &(key.table.name().to_owned(), key.table as u8, key.partition, key.sort));
}

/// Checks fields that a record gained later. The golden file holds only those, and the row is `base` followed by them.
pub fn check_added<R: Record + PartialEq>(name: &str, base: &R, sample: &R) {
    const FIXMAP: u8 = 0x80;
    let fields = files::read_msgpack("record", name);
    let mut row = base.encode_row().to_vec();
    row[0] += fields[0] - FIXMAP;
    assert_eq!(row[0] & 0xf0, FIXMAP, "{name} has too many fields for this check");
    row.extend(&fields[1..]);
    assert!(R::decode_row(&row).unwrap() == *sample, "record/{name}.msgpack.hex decodes to a different value");
    assert!(R::decode_row(&sample.encode_row()).unwrap() == *sample);
}

#[test]
fn record_values_and_keys_match_the_golden_files() {
    history();
    rooms_and_metadata();
    users();
    accounts();
    features();
    markers();
    super::features::records();
    SEEN.with_borrow(|seen| {
        for table in Table::ALL {
            assert!(seen.contains(table), "a record of {} has no sample", table.name());
        }
    });
}

fn history() {
    let message = EventBody::Message(schema::event::Message { text: TEXT.into(), reply: Some(1), origin: None, ..Default::default() });
    check("history_row", &HistoryRow(event(4097, 4000, message)));
    check("history_row_erased", &HistoryRow(event(4096, 4000, EventBody::Erased)));
    check("annotation_edit", &Annotation(event(9, 4, EventBody::Edit { target: 3, text: TEXT.into(), silent: false })));
    check("annotation_delete", &Annotation(event(9, 4, EventBody::Delete { target: 3, reason: Some("spam".into()) })));
    check("annotation_react", &Annotation(event(9, 4, EventBody::React { target: 3, emoji: "👍".into(), on: true })));
    check("annotation_pin", &Annotation(event(9, 4, EventBody::Pin { target: 3, on: true })));
    check("keyring", &Keyring { wrapped: vec![vec![0xc1, 1, 2].into()] });
    check(
        "imported_author",
        &ImportedAuthor { user: ann(), email: Some("ann@example.org".into()), mailed: Some((cmid(), AT)), ..ImportedAuthor::default() },
    );
    let import = schema::rest::RunningImport {
        id: room().to_string(),
        started_at: AT,
        format: "Slack".into(),
        percent: 40,
        messages: 900,
        dry_run: false,
        cancelled: true,
    };
    check("import_run", &ImportRun { import, seen_at: AT });
    check("mapped_author", &MappedAuthor { author: ann(), user: bob() });
    check("request_key", &RequestKey { room: room(), user: ann(), cmid: cmid(), seq: 42, at: AT });
}

fn rooms_and_metadata() {
    let (room, slot) = (room(), SlotId(255));
    check("member_row", &MemberRow { room, user: bob(), role: Role::Guest, seq: 5 });
    check("room_row", &RoomRow { room, kind: RoomKind::Direct, pair: Some((ann(), bob())) });
    check("settings_row", &SettingsRow { room, settings: settings() });
    check("room_access_row", &RoomAccessRow { room, access: access() });
    let budget = Some(ViewerBudget { messages_per_second: 20, bytes_per_second: 10_000 });
    let viewer_settings = ViewerSettings { budget, show_custom: true, show_attachments: false };
    check("viewer_settings_row", &ViewerSettingsRow { room, cmid: cmid(), settings: viewer_settings });
    let head = RoomHead { slot, room, head: 41, ordinal: 30, at: AT, sent_at: None };
    check("room_head", &head);
    check_added("room_head_extra", &head, &RoomHead { sent_at: Some(1_600_000_000_000), ..head });
    let pair = Some((ann(), bob()));
    let kind = RoomKind::Direct;
    check("room_summary", &RoomSummary { slot, room, kind, pair, settings: settings(), members: 2, removed: 7, encrypted_since: Some(9) });
    check("room_list_entry", &RoomListEntry { user: ann(), room, role: Role::Owner, seq: 1 });
    check("channel", &Channel { workspace: workspace(), room, settings: settings(), seq: 1 });
    check("channel_name", &ChannelName { workspace: workspace(), name: "Garden".into(), room });
    check("room_size", &RoomSize { room, members: 100_000 });
    check("last_removal", &LastRemoval { room, seq: 41 });
    check("backup_hold", &BackupHold { until: AT });
    check("backup_status", &BackupStatus { succeeded_at: Some(AT), failed_at: None });
    check("restored", &Restored { seqs_reused_after: AT });
    check("restored_accounts", &RestoredAccounts { erased: vec![(ann(), AT)] });
    check("location_backfill", &LocationBackfill { scheduled_at: AT });
    check("known_storage", &KnownStorage { identity: room.0 });
    check("watermark", &Watermark { slot, block: 1 << 40 });
    check("installation", &Installation { id: installation(), created_at: AT, slots: 256 });
    check("installation_of_many_slots", &Installation { id: installation(), created_at: AT, slots: 4_096 });
    check(
        "group_invite",
        &ClusterInvite { installation: installation(), by: "10.0.0.1:7000".into(), token: "hubbub-join 10.0.0.1:7000 0a f0".into() },
    );
    check("last_grant", &LastGrant { grant: 1 << 40 });
    check("active_day", &ActiveDay { day: 20_778, hashed_by: 0xab << 56, registers: vec![0, 1, 51].into() });
    check("import_cursor", &ImportCursor { name: "0f".repeat(32), lines: 18_341, head: 18_342 });
}

fn users() {
    let user = ann();
    check("user", &User { id: user, name: "Ann".into(), display: "Ann B.".into(), admin: true, created_at: AT, last_seen: Some(AT) });
    check("username", &Username { name: "Ann".into(), user });
    check("credential", &Credential { user, password_hash: "$argon2id$v=19$m=19456,t=2,p=1$c2FsdA$aGFzaA".into(), changed_at: AT });
    check(
        "login",
        &Login {
            user,
            id: login(),
            device: device(),
            label: "Firefox on Linux".into(),
            address: "192.0.2.7".into(),
            created_at: AT,
            last_used: AT + 1,
            expires_at: AT + 2,
            token_hash: [0xab; 32],
            rotation: 3,
            revoked: true,
            previous: None,
            from_provider: None,
            keeps_keys: false,
        },
    );
    let previous = Some(PreviousToken { token_hash: [0xcd; 32], salt: [0xef; 32], at: AT });
    let rotated = Login {
        user,
        id: login(),
        device: device(),
        label: String::new(),
        address: "192.0.2.7".into(),
        created_at: AT,
        last_used: AT,
        expires_at: AT,
        token_hash: [0xab; 32],
        rotation: 1,
        revoked: false,
        previous,
        from_provider: None,
        keeps_keys: false,
    };
    check("login_rotated", &rotated);
    check("login_from_provider", &Login { from_provider: Some(true), ..rotated });
    let (id, code_hash, note, created_by) = (schema::InviteId::from_bytes([0xab; 16]), [0xab; 32], "for Bob".into(), Some(ann()));
    check("invite", &Invite { id, code_hash, note, created_by, created_at: AT, expires_at: AT + 1, uses: 1, uses_max: 2 });
    check("disabled", &DisabledAccount { user, since: AT, ban_only: None, deleted_bot: false });
    check("revocation", &Revocation { login: login(), user, until: AT });
    check("signing_key", &SigningKey { kid: "k1".into(), pkcs8: vec![0x30, 0x2e, 0x02, 0x01], created_at: AT, retired_at: Some(AT) });
}

fn features() {
    let (slot, id) = (SlotId(255), schema::JobId(cmid().0));
    check("room_tombstone", &RoomTombstone { room: room(), at: AT });
    check("stored_level", &StoredLevel { level: schema::level::FeatureLevel(1) });
    check("feed_cursor", &FeedCursor { consumer: "search".into(), slot, room: room(), seq: 41 });
    let consumers = vec!["audit".to_owned(), "search".to_owned()];
    check("shared_cursor", &SharedCursor { consumers: consumers.clone(), slot, room: room(), seq: 41 });
    let installation = Some(installation());
    check("feed_handover", &FeedHandover { installation, slot, block: 9, consumers, rooms: vec![room()] });
    check("job_row", &JobRow { queue: "export".into(), slot, bucket: 7, due: AT, id, attempt: 2, payload: vec![1, 2].into() });
    check("job_index", &JobIndex { slot, buckets: vec![ListedBucket { queue: "export".into(), bucket: 7, seal: Some(9) }] });
    check("job_migration", &JobMigration { is_done: true });
    check("job_cursor", &JobCursor { queue: "export".into(), slot, open: 8, bucket: 7, from: vec![3].into() });
}

fn accounts() {
    let (user, code_hash) = (ann(), [0xab; 32]);
    check("user_settings", &UserSettings { user, status_text: "At lunch".into(), hide_last_seen: true, status_until: None });
    let record = UserSettings { user, ..UserSettings::default() };
    check_added("status_expiry", &record, &UserSettings { status_until: Some(AT), ..record.clone() });
    check("directory_entry", &DirectoryEntry { user, name: "ann".into(), display: "Ann".into() });
    check("user_term", &UserTerm { user, partition: Default::default(), sort: Default::default() });
    check("user_index_state", &UserIndexState { secret: code_hash, indexed_up_to: "ann".into(), is_complete: false });
    check("directory_version", &DirectoryVersion { shard: 7 });
    check("directory_backfill", &DirectoryBackfill { finished_at: AT });
    check("password_reset", &PasswordReset { user, code_hash, created_by: user, expires_at: AT });
    let link = InviteLink {
        workspace: room(),
        id: schema::InviteId::from_bytes([0xab; 16]),
        code_hash,
        role: Role::Guest,
        channels: vec![room()],
        note: "for Bob".into(),
        created_by: user,
        created_at: AT,
        expires_at: AT + 1,
        uses_max: 2,
        used_by: vec![user],
    };
    check("invite_link", &link);
}

fn markers() {
    let (user, room) = (ann(), room());
    check("marker", &Marker { user, room, seq: 41, ordinal: 30 });
    check("receipt", &Receipt { room, user, seq: 40, delivered: 41 });
    check("receipt_position", &ReceiptPosition { room, user, is_read: true, seq: 40 });
    check("draft_row", &DraftRow { user, room, text: TEXT.into(), unread_from: Some(3) });
    check("chosen", &ChosenStatus { user, status: schema::client::Status::Invisible });
    check("mention_row", &MentionRow { user, room, seq: 42 });
}
