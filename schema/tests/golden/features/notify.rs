//! Record samples for notifications.

use bytes::Bytes;
use schema::IntegrationId;
use schema::record::*;
use schema::rest::{
    ActivityKind, NotifyLevel, NotifyPreferences, NotifyReason, PushDelivery, PushProvider, PushStatus, QuietHours, RoomPreference,
    ThreadPreference,
};

use crate::golden::record::{check, check_added};
use crate::golden::sample::*;

pub fn records() {
    let (user, room, week) = (ann(), room(), AT / NOTIFY_WEEK_MS);
    let delivery = PushDelivery {
        subscription: "s1".into(),
        provider: PushProvider::Fcm,
        label: String::new(),
        status: PushStatus::Retrying,
        detail: "HTTP 503".into(),
        attempts: 2,
        at: AT,
        retry_at: Some(AT + 4_000),
    };
    check("notify_account", &account());
    check("notify_account_ties", &NotifyAccount { activity_read_ties: vec![(room, 7)], digested_ties: vec![(room, 9)], ..account() });
    check_added("notify_account_extra", &account(), &NotifyAccount { data_only: ["s1".to_owned()].into(), ..account() });
    let issuers = vec![PushIssuer { device: "s1".into(), key: IntegrationId::from_bytes([6; 16]) }];
    check_added("notify_account_issuers", &account(), &NotifyAccount { issuers, ..account() });
    check("email_owner", &EmailOwner { address: "Ann@example.org".into(), user });
    check("push_claim", &PushClaim { digest: [7; 32], user, at: AT });
    check("push_backfill", &PushBackfill { finished_at: AT });
    check("vapid_key", &VapidKey { pkcs8: Bytes::from_static(b"key"), created_at: AT });
    check("room_watcher", &RoomWatcher { room, user });
    check("attention", &Attention { user, login: login(), until: AT });
    check("outcome_row", &OutcomeRow { user, week, room, seq: 7, reason: NotifyReason::Mention, delivery: Some(delivery) });
    let entry =
        InboxRow { user, at: AT, kind: ActivityKind::Reaction, room, seq: 7, actor: bob(), emoji: Some("👋".into()), event: None };
    check("inbox_row", &entry);
    check("inbox_row_event", &InboxRow { event: Some(9), ..entry });
    check("reply_run_row", &ReplyRunRow { user, at: AT, room, root: 3, first: 7, last: 9 });
    check("notified_user", &NotifiedUser { week, user });
    check("notify_expiry_row", &NotifyExpiryRow { week, user });
    check("notify_revision", &NotifyRevision { user });
    check("notify_sweep", &NotifySweep { week, shard: 3, from: Bytes::from_static(b"from") });
}

fn account() -> NotifyAccount {
    let preferences = NotifyPreferences {
        keywords: vec!["deploy".into()],
        quiet_hours: Some(QuietHours { enabled: true, start: "22:00".into(), end: "07:00".into(), time_zone: "Europe/Berlin".into() }),
        rooms: vec![RoomPreference { room: room(), level: NotifyLevel::All, muted: false, favourite: true }],
        threads: vec![ThreadPreference { room: room(), root: 7, level: NotifyLevel::Nothing }],
        ..NotifyPreferences::default()
    };
    let device = PushDevice {
        id: "s1".into(),
        provider: PushProvider::Web,
        login: login(),
        label: "Firefox".into(),
        address: "https://push.example.org/1".into(),
        p256dh: Bytes::from_static(b"point"),
        auth: Bytes::from_static(b"auth"),
        created_at: AT,
        expires_at: None,
    };
    NotifyAccount {
        user: ann(),
        preferences,
        devices: vec![device],
        email: Some(VerifiedEmail { address: "ann@example.org".into(), unsubscribe_code: "code".into() }),
        pending_email: Some(PendingEmail { address: "new@example.org".into(), code_hash: Bytes::from_static(b"hash"), expires_at: AT }),
        activity_read: AT,
        activity_read_ties: Vec::new(),
        digested: AT,
        digested_ties: Vec::new(),
        ..NotifyAccount::default()
    }
}
