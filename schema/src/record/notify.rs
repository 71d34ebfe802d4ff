//! Records behind notifications. None of them holds message text.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{Key, Prefix, Record, Table};
use crate::id::{IntegrationId, LoginId, RoomId, UserId};
use crate::rest::{ActivityKind, NotifyPreferences, NotifyReason, PushDelivery, PushProvider};

/// The width of the time buckets of the inbox and of outcomes. It is part of the stored format.
pub const NOTIFY_WEEK_MS: u64 = 7 * 24 * 3600 * 1000;

/// A user's preferences, devices and address, in one row so that a recipient costs one read.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NotifyAccount {
    pub user: UserId,
    pub preferences: NotifyPreferences,
    pub devices: Vec<PushDevice>,
    pub email: Option<VerifiedEmail>,
    pub pending_email: Option<PendingEmail>,
    /// Inbox entries up to this time are read.
    pub activity_read: u64,
    /// Of the entries at exactly `activity_read`, only these are read, by room and event. Empty means all.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub activity_read_ties: Vec<(RoomId, u64)>,
    /// Mentions up to this time need no further digest.
    pub digested: u64,
    /// Like `activity_read_ties`, for `digested`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub digested_ties: Vec<(RoomId, u64)>,
    /// Until this time, one job has the right to send a digest.
    pub digest_lease: u64,
    /// The IDs of the devices whose apps display their pushes themselves.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub data_only: BTreeSet<String>,
    /// One entry for each device that subscribed with a token from an API key. Written from feature level 5.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub issuers: Vec<PushIssuer>,
}

/// The API key that issued the token with which a device last subscribed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushIssuer {
    /// The ID of a [`PushDevice`].
    pub device: String,
    pub key: IntegrationId,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushDevice {
    pub id: String,
    pub provider: PushProvider,
    pub login: LoginId,
    pub label: String,
    /// The Web Push endpoint or the device token.
    pub address: String,
    pub p256dh: Bytes,
    pub auth: Bytes,
    pub created_at: u64,
    pub expires_at: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifiedEmail {
    pub address: String,
    /// Grants nothing but turning the digest off.
    pub unsubscribe_code: String,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingEmail {
    pub address: String,
    pub code_hash: Bytes,
    pub expires_at: u64,
}

impl NotifyAccount {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::NotifyAccounts, &[user.as_bytes()], &[])
    }
}

impl Record for NotifyAccount {
    const TABLE: Table = Table::NotifyAccounts;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// The account that most recently verified an address.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EmailOwner {
    pub address: String,
    pub user: UserId,
}

impl EmailOwner {
    pub fn key_of(address: &str) -> Key {
        Key::new(Table::NotifyState, &[b"email", &Sha256::digest(address.to_lowercase())[..]], &[])
    }
}

impl Record for EmailOwner {
    const TABLE: Table = Table::NotifyState;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.address)
    }
}

/// A user's claim to a push address. The latest claim wins, and the others are removed with their subscriptions.
///
/// Each user has a row of their own, because a deletion is unconditional and must not remove a concurrent claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushClaim {
    /// The SHA-256 of the address.
    pub digest: [u8; 32],
    pub user: UserId,
    pub at: u64,
}

impl PushClaim {
    pub fn key_of(digest: &[u8; 32], user: UserId) -> Key {
        Prefix::PushClaim.key(digest, user.as_bytes())
    }
}

impl Record for PushClaim {
    const TABLE: Table = Prefix::PushClaim.table();
    codec!();
    fn key(&self) -> Key {
        Self::key_of(&self.digest, self.user)
    }
}

/// Every subscription that an earlier release stored has its [`PushClaim`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushBackfill {
    pub finished_at: u64,
}

impl PushBackfill {
    pub fn key_of() -> Key {
        Prefix::PushBackfill.key(&[], &[])
    }
}

impl Record for PushBackfill {
    const TABLE: Table = Prefix::PushBackfill.table();
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// The installation's Web Push identity. Events from before `created_at` notify nobody.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VapidKey {
    pub pkcs8: Bytes,
    pub created_at: u64,
}

impl VapidKey {
    pub fn key_of() -> Key {
        Key::new(Table::NotifyState, &[b"vapid"], &[])
    }
}

impl Record for VapidKey {
    const TABLE: Table = Table::NotifyState;
    codec!();
    fn key(&self) -> Key {
        Self::key_of()
    }
}

/// A user who at some time wanted a room's ordinary messages. Readers must confirm it in the account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomWatcher {
    pub room: RoomId,
    pub user: UserId,
}

impl Record for RoomWatcher {
    const TABLE: Table = Table::NotifyWatchers;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[self.room.as_bytes()], &[self.user.as_bytes()])
    }
}

/// The device that a user last reported using. The stamp is the time of the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attention {
    pub user: UserId,
    pub login: LoginId,
    pub until: u64,
}

impl Attention {
    pub fn key_of(user: UserId) -> Key {
        Key::new(Table::NotifyAttention, &[user.as_bytes()], &[])
    }
}

impl Record for Attention {
    const TABLE: Table = Table::NotifyAttention;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.user)
    }
}

/// Follows each change of a user's account or logins. Only the stamp matters: nodes compare it with that of their cached copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotifyRevision {
    pub user: UserId,
}

impl Record for NotifyRevision {
    const TABLE: Table = Table::NotifyAttention;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[self.user.as_bytes()], &[b"revision"])
    }
}

/// The decision about a message for a user or, with `delivery`, its state on one device. The stamp is the time of the write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutcomeRow {
    pub user: UserId,
    /// The week of the message.
    pub week: u64,
    pub room: RoomId,
    pub seq: u64,
    pub reason: NotifyReason,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery: Option<PushDelivery>,
}

impl OutcomeRow {
    pub fn key_of(user: UserId, week: u64, room: RoomId, seq: u64, subscription: &str) -> Key {
        Key::new(Self::TABLE, &[user.as_bytes(), &week.to_be_bytes()], &[room.as_bytes(), &seq.to_be_bytes(), subscription.as_bytes()])
    }
}

impl Record for OutcomeRow {
    const TABLE: Table = Table::NotifyOutcomes;
    codec!();
    fn key(&self) -> Key {
        let subscription = self.delivery.as_ref().map_or("", |delivery| delivery.subscription.as_str());
        Self::key_of(self.user, self.week, self.room, self.seq, subscription)
    }
}

/// An inbox entry. `at`, the time of its event, is also the stamp.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxRow {
    pub user: UserId,
    pub at: u64,
    pub kind: ActivityKind,
    pub room: RoomId,
    pub seq: u64,
    pub actor: UserId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub emoji: Option<String>,
    /// The seq of the event that caused the entry. Absent before `Capability::SafeDefaults`, when `at` identified that event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u64>,
}

impl InboxRow {
    pub fn partition(user: UserId, week: u64) -> Key {
        Key::new(Self::TABLE, &[user.as_bytes(), &week.to_be_bytes()], &[])
    }
}

impl Record for InboxRow {
    const TABLE: Table = Table::NotifyInbox;
    codec!();
    fn key(&self) -> Key {
        let mut sort = [&self.at.to_be_bytes()[..], self.room.as_bytes()].concat();
        sort.extend(self.event.into_iter().flat_map(u64::to_be_bytes));
        Key { sort: sort.into(), ..Self::partition(self.user, self.at / NOTIFY_WEEK_MS) }
    }
}

/// Stands for a follower's inbox entry for each of a thread's replies in `first..=last`. Written from feature level 5.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplyRunRow {
    pub user: UserId,
    /// The time of the last reply.
    pub at: u64,
    pub room: RoomId,
    pub root: u64,
    pub first: u64,
    pub last: u64,
}

impl ReplyRunRow {
    /// A run's replies lie in one aligned period of this length, which divides a week. It is part of the stored format.
    pub const WINDOW_MS: u64 = 10_000;

    pub fn partition(user: UserId, week: u64) -> Key {
        Key::new(Self::TABLE, &[user.as_bytes(), &week.to_be_bytes(), b"r"], &[])
    }
}

impl Record for ReplyRunRow {
    const TABLE: Table = Table::NotifyInbox;
    codec!();
    /// Sorts like the [`InboxRow`] of its last reply.
    fn key(&self) -> Key {
        let sort = [&self.at.to_be_bytes()[..], self.room.as_bytes(), &self.last.to_be_bytes()].concat();
        Key { sort: sort.into(), ..Self::partition(self.user, self.at / NOTIFY_WEEK_MS) }
    }
}

/// A user who has inbox entries or outcomes in a week, so that they can be deleted when it expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotifyExpiryRow {
    pub week: u64,
    pub user: UserId,
}

impl NotifyExpiryRow {
    /// Part of the stored format.
    pub const SHARDS: u16 = 1_024;

    pub fn partition(week: u64, shard: u16) -> Key {
        Key::new(Self::TABLE, &[&week.to_be_bytes(), &shard.to_be_bytes()], &[])
    }
}

impl Record for NotifyExpiryRow {
    const TABLE: Table = Table::NotifyExpiry;
    codec!();
    fn key(&self) -> Key {
        let id = self.user.as_bytes();
        Key { sort: id.to_vec().into(), ..Self::partition(self.week, u16::from_be_bytes([id[14], id[15]]) % Self::SHARDS) }
    }
}

/// The predecessor of [`NotifyExpiryRow`], which is written below feature level 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotifiedUser {
    pub week: u64,
    pub user: UserId,
}

impl NotifiedUser {
    pub const SHARDS: u8 = 16;

    pub fn partition(week: u64, shard: u8) -> Key {
        Key::new(Self::TABLE, &[&week.to_be_bytes(), &[shard]], &[])
    }
}

impl Record for NotifiedUser {
    const TABLE: Table = Table::NotifyExpiry;
    codec!();
    fn key(&self) -> Key {
        Key { sort: self.user.as_bytes().to_vec().into(), ..Self::partition(self.week, self.user.as_bytes()[15] % Self::SHARDS) }
    }
}

/// How far a week's [`NotifiedUser`] rows have been deleted. Rows before this position are tombstones and must not be read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotifySweep {
    pub week: u64,
    pub shard: u8,
    pub from: Bytes,
}

impl Record for NotifySweep {
    const TABLE: Table = Table::NotifyState;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[b"sweep", &self.week.to_be_bytes()], &[])
    }
}
