//! The fate of each table.

use super::Fate::{IdsRemain, Keeps, Removed, Unrelated};
use super::{Fate, TableFate};
use crate::record::Table;

const EVENTS: &str = "The event rate limit, and retention";
const MEMBERSHIPS: &str = "one per room of the user";
const FIXED: &str = "A fixed number of rows";
const ADMINS: &str = "Administrators and API keys only";
const FILES: &str = "`files.user_bytes_max`";

/// The fates are those of erasure, room deletion and retention.
const fn text([erasure, room_deletion, retention]: [Fate; 3], export: Option<&'static str>, limit: &'static str) -> TableFate {
    TableFate { holds_text: true, erasure, room_deletion, retention, export, limit }
}

pub(super) const fn ids(fates: [Fate; 3], export: Option<&'static str>, limit: &'static str) -> TableFate {
    TableFate { holds_text: false, ..text(fates, export, limit) }
}

const USER: [Fate; 3] = [Removed, Unrelated, Unrelated];
const USER_IN_ROOM: [Fate; 3] = [Removed, Removed, Unrelated];
const CONTENT: [Fate; 3] = [Removed; 3];
const POSITIONS: [Fate; 3] = [IdsRemain; 3];
const REPORTED: Fate = Keeps("reported text, until the report is resolved");
const REVEALED: Fate = Keeps("text revealed in a report, until a moderator opens or resolves it");
const UNPOSTED: Fate = Keeps("uploads that were never posted, until they expire");
const ROOM_NAME: Fate = Keeps("the room's name and topic");

impl Table {
    pub const fn fate(self) -> TableFate {
        use Table::*;
        match self {
            History => text([ROOM_NAME, Removed, ROOM_NAME], Some("messages.json"), EVENTS),
            Annotations => text(CONTENT, Some("reactions.json"), EVENTS),
            RoomSettings | Channels => text([ROOM_NAME, Removed, Unrelated], Some("rooms.json"), MEMBERSHIPS),
            RoomHeads => text([ROOM_NAME, IdsRemain, Unrelated], Some("rooms.json"), EVENTS),
            Members | RoomList => ids([Keeps("the membership of direct rooms"), Removed, Unrelated], Some("rooms.json"), MEMBERSHIPS),
            Rooms | RoomSizes | Removals | FeedCursors | Retention | Calls => ids([IdsRemain, IdsRemain, Unrelated], None, EVENTS),
            Mentions | RequestKeys | AuthorSpans | Threads | ThreadReplies => ids(POSITIONS, None, EVENTS),
            Receipts => ids(POSITIONS, None, "One per room of the user, and per thread that they read"),
            Markers | NotifyWatchers => ids(POSITIONS, None, MEMBERSHIPS),
            DroppedEvents => ids(POSITIONS, None, "A few bytes per expired event"),
            Drafts => text(USER_IN_ROOM, Some("rooms.json"), "One per room"),
            Statuses | NotifyAttention => ids(USER, None, FIXED),

            Users | Usernames | UserSearch | UserSettings => text(USER, Some("profile.json"), FIXED),
            UserTerms => ids(USER, None, "Up to two per character of a user's names"),
            UserIndex => ids([Unrelated; 3], None, "One"),
            FormerNames => text(USER, None, "One rename a minute"),
            Credentials | PasswordResets => ids(USER, None, FIXED),
            TotpFactors => ids(USER, Some("sign_in.json"), FIXED),
            ExternalIdentities => ids(USER, Some("sign_in.json"), "16 per user"),
            Tenants => ids([IdsRemain, IdsRemain, Unrelated], None, "One per user, room and API key of a tenant"),
            SanctionCarryover => {
                let hash = Keeps("a keyed hash of a sanctioned user's external identity, until that identity returns");
                ids([hash, IdsRemain, Unrelated], None, "One per sanctioned user and workspace")
            }
            ManagedAccounts => text(USER, Some("sign_in.json"), "16 per user"),
            Logins => text(USER, Some("devices.json"), "`auth.logins_per_user_max`"),
            Revocations => ids([IdsRemain, Unrelated, Unrelated], None, "Deleted after ten minutes"),
            DisabledUsers | Erasures | MappedAuthors => ids([IdsRemain, Unrelated, Unrelated], None, FIXED),
            ImportRuns => ids([Unrelated; 3], None, "Two per node"),
            ImportedAuthors => text(USER, Some("import.json"), FIXED),
            Exports => ids(USER, None, FIXED),
            Invites => text(USER, None, ADMINS),
            WorkspaceInvites => text(USER_IN_ROOM, None, "500 per workspace"),

            Moderation => text([Keeps("rules and the reasons of sanctions"), Removed, Unrelated], None, EVENTS),
            BlockLists => ids([Removed, IdsRemain, Unrelated], Some("blocks.json"), "5,000 blocks and 2,000 requests per user"),
            Reports => text([Removed, REPORTED, REPORTED], None, "100 open reports per user and queue"),
            ReportQueues => ids([IdsRemain, Removed, IdsRemain], None, "100 open reports per user and queue"),
            AuditLog | AuditDays => ids([IdsRemain, IdsRemain, Unrelated], None, "The rate classes, and `privacy.audit_days`"),

            Integrations => text([Keeps("the names and URLs of keys, webhooks and commands"), IdsRemain, Unrelated], None, ADMINS),
            WebhookLogs => ids(POSITIONS, None, ADMINS),
            AppData => text([Removed, Keeps("the room's external id"), Unrelated], Some("custom_data.json"), ADMINS),

            Files => text([Removed, UNPOSTED, Keeps("folder files, and uploads that were never posted")], Some("files.json"), FILES),
            OwnedFiles => ids(CONTENT, None, FILES),
            RoomFiles => ids(CONTENT, None, FILES),
            Assets => text(USER_IN_ROOM, Some("files.json"), FILES),
            Folders => text([Keeps("paths that other users also wrote to"), Removed, Unrelated], None, FILES),
            DocumentCatalogs | DocumentLogs | DocumentSnapshots | DocumentVersions => {
                text(USER_IN_ROOM, Some("documents.json"), "2,000 documents per user, 500 per room")
            }
            AssistantRooms => text(USER_IN_ROOM, Some("assistant.json"), "One per room"),

            ThreadFollowers => ids([Removed, IdsRemain, IdsRemain], Some("threads.json"), EVENTS),
            ThreadUpdates => ids([Removed, IdsRemain, IdsRemain], Some("threads.json"), "Two rows per followed thread"),
            FollowedThreads | SavedMessages => ids([Removed, IdsRemain, IdsRemain], Some("threads.json"), "One bounded row per user"),
            ScheduledMessages => {
                let unsent = Keeps("unsent messages, until their author deletes them");
                text([Removed, unsent, Unrelated], Some("scheduled_messages.json"), "100 messages and 256 KiB per user")
            }
            Reminders => ids([Removed, IdsRemain, IdsRemain], Some("reminders.json"), "200 per user"),
            SidebarSections => text(USER, Some("sidebar_sections.json"), "100 sections, 1,000 rooms and 2,000 hidden rooms per user"),
            NotifyAccounts | NotifyState => text([Removed, IdsRemain, Unrelated], Some("notifications.json"), "One bounded row per user"),
            NotifyInbox => ids([Removed, IdsRemain, IdsRemain], Some("notifications.json"), "Entries expire"),
            NotifyOutcomes | NotifyExpiry => ids(POSITIONS, None, "Entries expire"),
            KeyAccounts => text([Removed, REVEALED, REVEALED], Some("encryption_keys.json"), "Bounded rows per user"),
            PreKeys | KeyLogs | KeyLogSegments => ids(USER, None, "A quota per device and backup"),

            Jobs => text(
                [
                    Keeps("the external id in a webhook event and the address of a security notice, until their jobs run"),
                    Unrelated,
                    Unrelated,
                ],
                None,
                "Deleted when they have run",
            ),
            JobCursors | JobIndexes => ids([Unrelated; 3], None, "Deleted when they have run"),
            Watermarks | SigningKeys | Installations | ImportCursors | Grants | ActiveUsers | Engagement => {
                ids([Unrelated; 3], None, FIXED)
            }
            // No release writes this table.
            ChannelNames => ids([Unrelated; 3], None, FIXED),
        }
    }
}
