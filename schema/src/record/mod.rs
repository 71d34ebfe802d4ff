//! Everything stored outside the journal: typed records, each with a table, a partition key and a sort key.
//!
//! A new record type needs a struct here, a line in `tables!`, its [fate](crate::fate) and a golden example. Values are MessagePack with
//! named fields. Fields may only be added, with a default, and readers ignore unknown ones.

/// Overrides the default [`Record::encode_row`] and [`Record::decode_row`], which are generic and so are compiled again in each crate that
/// uses the record.
macro_rules! codec {
    () => {
        #[inline(never)]
        fn encode_row(&self) -> bytes::Bytes {
            $crate::wire::to_msgpack(self)
        }
        #[inline(never)]
        fn decode_row(value: &[u8]) -> Result<Self, $crate::wire::DecodeError> {
            $crate::wire::from_msgpack(value)
        }
    };
}

mod account;
mod assistant;
mod backup;
mod calls;
mod documents;
mod e2ee;
mod feature;
mod feed;
mod files;
mod floor;
mod folder;
mod grant;
mod history;
mod identity;
mod import;
mod integration;
mod invite_link;
mod jobs;
mod keyring;
mod later;
mod member;
mod moderation;
mod node;
mod notify;
mod prefix;
mod privacy;
mod profile;
mod recovery;
mod rules;
mod search;
mod session;
mod summary;
mod tenant;
mod viewer_settings;

use bytes::Bytes;
use serde::{Serialize, de::DeserializeOwned};

use crate::wire::{DecodeError, from_msgpack, to_msgpack};

pub use account::{Credential, DisabledAccount, Invite, Login, PreviousToken, Revocation, SigningKey, User, Username};
pub use assistant::AssistantRoom;
pub use backup::{BackupStatus, KnownStorage, Restored, RestoredAccounts};
pub use calls::*;
pub use documents::*;
pub use e2ee::*;
pub use feature::{FeedCursor, JobCursor, JobRow, StoredLevel};
pub use feed::{FeedHandover, SharedCursor};
pub use files::*;
pub use floor::{DroppedEvents, DroppedRequests, FloorBackfill, RoomFloor};
pub use folder::*;
pub use grant::*;
pub use history::{Annotation, HistoryRow, RequestKey};
pub use identity::*;
pub use import::{ImportRun, ImportedAuthor, MappedAuthor};
pub use integration::*;
pub use invite_link::InviteLink;
pub use jobs::{JobIndex, JobMigration, ListedBucket};
pub use keyring::Keyring;
pub use later::*;
pub use member::{
    Channel, ChannelName, LastRemoval, MemberRow, RoomAccessRow, RoomHead, RoomListEntry, RoomRow, RoomSize, RoomTombstone, SettingsRow,
};
pub use moderation::*;
pub use node::{ActiveDay, BackupHold, ClusterInvite, ImportCursor, Installation, LastGrant, SLOTS, Watermark};
pub use notify::*;
pub use prefix::Prefix;
pub use privacy::*;
pub use profile::{DirectoryBackfill, DirectoryEntry, DirectoryVersion, PasswordReset, UserIndexState, UserSettings, UserTerm};
pub use recovery::*;
pub use rules::*;
pub use search::*;
pub use session::ReceiptPosition;
pub use session::{ChosenStatus, DraftRow, Marker, MentionRow, Receipt};
pub use summary::RoomSummary;
pub use tenant::*;
pub use viewer_settings::ViewerSettingsRow;

/// How a table's rows are written. Each table has one mode, so plain and conditional writes never mix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// `put` and `delete` with a stamp; the higher stamp wins, a delete wins a tie.
    Stamped,
    /// `put` under `Expect::{Absent, Version}`; a row counts its versions from 1.
    Conditional,
    /// `put_max`: the write takes effect only if its stamp is above the stored one.
    Max,
}

macro_rules! tables {
    ($($name:ident = $number:literal, $mode:ident, $what:literal;)*) => {
        /// Every table, with its number in the embedded store. Numbers are never reused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Table { $(#[doc = $what] $name = $number,)* }
        impl Table {
            pub const ALL: &[Table] = &[$(Table::$name,)*];
            pub fn mode(self) -> Mode { match self { $(Self::$name => Mode::$mode,)* } }
            pub fn name(self) -> &'static str { match self { $(Self::$name => stringify!($name),)* } }
        }
    };
}

tables! {
    History = 1, Stamped, "a room's events as rows";
    Annotations = 2, Stamped, "the last edit, deletion, reaction, pin of each message";
    Members = 3, Stamped, "the members of each room";
    Rooms = 4, Stamped, "the immutable properties of each room";
    RoomHeads = 5, Stamped, "the heads and summaries of a slot's rooms";
    RoomList = 6, Stamped, "the rooms of a user";
    Channels = 7, Stamped, "the channels of a workspace";
    Mentions = 8, Stamped, "the messages that mention each user";
    Watermarks = 9, Max, "how far each slot's journal is projected";
    Markers = 10, Max, "how far a user has read a room";
    Receipts = 11, Max, "how far a room's members have read";
    Drafts = 12, Stamped, "unsent texts";
    Users = 13, Conditional, "user accounts";
    Usernames = 14, Conditional, "the owner of each username";
    Credentials = 15, Conditional, "password hashes";
    Logins = 16, Conditional, "signed-in devices and their refresh tokens";
    SigningKeys = 17, Conditional, "keys of access tokens";
    ChannelNames = 18, Conditional, "which channel of a workspace has a name";
    RequestKeys = 19, Stamped, "the result of each REST Idempotency-Key";
    Installations = 20, Conditional, "the identity of the data set, and the join token of its cluster";
    ImportCursors = 21, Conditional, "the progress of each import";
    RoomSizes = 22, Stamped, "how many members a room has";
    Revocations = 23, Conditional, "logins whose access tokens are refused until they expire";
    RoomSettings = 24, Stamped, "a room's name, topic and so on";
    Invites = 25, Conditional, "invitations to sign up";
    DisabledUsers = 26, Conditional, "accounts that cannot sign in";
    Grants = 27, Conditional, "the last grant that a process issued to itself without a cluster";
    Statuses = 28, Stamped, "the status that each user has chosen";
    ActiveUsers = 29, Conditional, "anonymous counts of daily active users";
    Removals = 30, Stamped, "the last removal of a member from each room";
    // Tables from here on are additive: `cql::create_table` derives their CQL.
    FeedCursors = 31, Stamped, "how far each feed consumer has processed each room";
    // Before `Jobs`, so that an online backup never holds a cursor that is newer than the jobs.
    JobCursors = 32, Conditional, "how far each job queue has been processed";
    // Directly before `Jobs`, so that an online backup reads the two at nearly the same time.
    JobIndexes = 210, Conditional, "the time buckets of each slot that have jobs";
    Jobs = 33, Conditional, "scheduled jobs";
    UserSearch = 34, Stamped, "the copy of user names that nodes of feature level 1 search";
    UserTerms = 225, Stamped, "the user search index: keyed hashes of parts of names";
    UserIndex = 226, Conditional, "the secret of the user search index, and the progress of building it";
    WorkspaceInvites = 35, Conditional, "workspace invitation links";
    UserSettings = 36, Conditional, "profile and privacy settings";
    PasswordResets = 37, Conditional, "password reset codes";
    MappedAuthors = 38, Conditional, "imported authors who use existing accounts";
    ImportRuns = 39, Conditional, "the imports that are running";
    ImportedAuthors = 40, Conditional, "imported authors who can be invited, and their addresses";
    Moderation = 110, Conditional, "moderation rules, sanctions and posting limits";
    BlockLists = 111, Conditional, "the users that a user has blocked";
    ReportQueues = 112, Conditional, "the order of open and resolved reports";
    Reports = 113, Conditional, "reported messages";
    AuditLog = 114, Stamped, "administrative and moderator actions";
    AuditDays = 115, Stamped, "the days that have audit entries";
    Engagement = 116, Stamped, "daily message and media counts";

    // Identity: 50 to 59.
    ExternalIdentities = 50, Conditional, "the owner of each (issuer, subject) pair";
    ManagedAccounts = 51, Conditional, "each user's external identities";
    TotpFactors = 52, Conditional, "TOTP secrets and recovery codes";

    // Integration: 60 to 74.
    Integrations = 60, Conditional, "API keys, webhooks, bots and slash commands";
    WebhookLogs = 61, Conditional, "the latest delivery attempts of each webhook";
    AppData = 62, Conditional, "custom data of users and rooms";

    // Files: 75 to 84.
    Files = 75, Conditional, "uploads and stored files";
    OwnedFiles = 76, Conditional, "the files of each user, for quotas and erasure";
    RoomFiles = 77, Stamped, "the files of each message";
    Assets = 78, Conditional, "profile and room pictures, custom emoji and stickers";
    Folders = 190, Conditional, "the paths and file versions of each room's folder";

    // Search and threads: 85 to 94.
    Threads = 85, Stamped, "the reply count of each thread";
    ThreadReplies = 86, Stamped, "which messages belong to each thread";
    ThreadFollowers = 87, Conditional, "who follows each thread";
    // Before `FollowedThreads`, so that an online backup misses no update that a merge moves.
    ThreadUpdates = 215, Stamped, "new replies in each user's followed threads";
    FollowedThreads = 88, Conditional, "each user's followed threads and their read markers";
    SavedMessages = 89, Conditional, "each user's saved messages";

    // Notifications: 95 to 109.
    NotifyAccounts = 95, Conditional, "notification preferences, push subscriptions and e-mail addresses";
    NotifyState = 96, Conditional, "the VAPID key, the e-mail address index and expiry progress";
    NotifyWatchers = 97, Stamped, "who asked for the ordinary messages of a room";
    NotifyAttention = 98, Stamped, "which device a user is using, and when the user's account last changed";
    NotifyOutcomes = 99, Stamped, "why a message did or did not notify a user";
    NotifyInbox = 100, Stamped, "mentions, replies and reactions";
    NotifyExpiry = 101, Stamped, "the users with notification rows in a week";

    // Moderation: 110 to 124.

    // Assistant: 170 to 179.
    AssistantRooms = 170, Conditional, "the assistant's settings in each room";

    // Documents: 180 to 189. Logs precede snapshots, so that an online backup misses no update that a compaction moves.
    DocumentCatalogs = 180, Conditional, "the documents of each room";
    DocumentLogs = 181, Conditional, "each document's recent updates";
    DocumentSnapshots = 182, Conditional, "each document's compacted state";
    DocumentVersions = 183, Conditional, "each document's saved versions";

    // Calls: 200 to 209.
    Calls = 200, Conditional, "the current call of each room";

    // Privacy: 125 to 139.
    AuthorSpans = 125, Stamped, "the parts of each room's history that involve a user";
    Erasures = 126, Conditional, "account erasures and their receipts";
    FormerNames = 127, Conditional, "a user's previous usernames";
    Exports = 128, Conditional, "each user's latest data export";
    Retention = 129, Conditional, "retention policies and their progress";
    // After `Rooms`, so that an online backup describes every event below a floor that it holds.
    DroppedEvents = 233, Stamped, "the kinds and request fingerprints of the events below each room's floor";

    // Personal lists: 143 to 149.
    ScheduledMessages = 143, Conditional, "each user's scheduled messages";
    Reminders = 144, Conditional, "each user's reminders";
    SidebarSections = 145, Conditional, "each user's sidebar sections";

    // End-to-end encryption: 150 to 169.
    KeyAccounts = 150, Conditional, "each user's public keys and signatures, and text revealed in reports";
    PreKeys = 151, Conditional, "each device's one-time and fallback keys";
    // Before the segments, so that an online backup holds every segment that a head refers to.
    KeyLogs = 152, Conditional, "the newest entries of to-device inboxes and key backups";
    KeyLogSegments = 153, Conditional, "the older entries of to-device inboxes and key backups";

    // Tenants. After users, rooms and API keys, so that an online backup holds the owner of each.
    Tenants = 237, Conditional, "the workspace that owns a user, room or API key";
    SanctionCarryover = 238, Conditional, "the sanctions that follow an external identity through erasure";
}

/// A record's location. The parts are order-preserving bytes: IDs unchanged and numbers big-endian.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Key {
    pub table: Table,
    /// Never empty, because some databases reject an empty partition key.
    pub partition: Bytes,
    /// Empty if this is the partition's only row.
    pub sort: Bytes,
}

impl Key {
    pub fn new(table: Table, partition: &[&[u8]], sort: &[&[u8]]) -> Self {
        Self { table, partition: Bytes::from(partition.concat()), sort: Bytes::from(sort.concat()) }
    }
}

/// A typed row.
pub trait Record: Serialize + DeserializeOwned + Send + Sync {
    const TABLE: Table;
    fn key(&self) -> Key;

    /// The value of the record's row.
    fn encode_row(&self) -> Bytes {
        to_msgpack(self)
    }
    fn decode_row(value: &[u8]) -> Result<Self, DecodeError> {
        from_msgpack(value)
    }
}

/// The base of erasure stamps. It is above all seqs, so an erasure wins over any late replay of the erased event.
pub const ERASURE_STAMP: u64 = 1 << 40;
