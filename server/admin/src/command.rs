//! Admin commands and responses, as sent over the admin socket. A node and a CLI of different versions reject unknown names.

use actors::trace::MergedTrace;
use schema::error::RequestError;
use schema::peer::trace::TraceQuery;
use schema::rest::{ApiKey, CreatedApiKey, MadeInvite, MakeInvite, Page};
use schema::{Cmid, DeviceId, ErrorCode, LoginId, RoomId, RoomKind, RoomSettings, UserId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::api_keys::ApiKeyAdminCommand;
use crate::cluster::command as cluster;
use crate::import::line::RawLine;
use crate::observe::Board;
use crate::plan::Measurements;

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum AdminCommand {
    AddUser {
        name: String,
        display: String,
        password: String,
        admin: bool,
    },
    /// Creates up to `ENSURE_USERS_MAX` accounts without passwords. Existing accounts are unchanged.
    EnsureUsers {
        #[serde(rename = "people")]
        users: Vec<UserSpec>,
        /// Also signs each user in, on a device with this label.
        sign_in_as: Option<String>,
    },
    ListUsers {
        after: String,
        limit: usize,
    },
    SetPassword {
        name: String,
        password: String,
    },
    /// Disabling an account blocks sign-in and signs out all of its devices.
    DisableUser {
        name: String,
        disabled: bool,
    },
    PromoteUser {
        name: String,
    },
    ResetTotp {
        name: String,
    },
    /// `user` is a username or an ID.
    EraseUser {
        user: String,
    },
    ErasureReceipt {
        receipt: String,
    },
    /// Creates an invitation to sign up.
    Invite(MakeInvite),
    /// Issues an access and a refresh token, as if the user had signed in.
    Token {
        name: String,
        label: String,
    },
    RotateKeys {},
    ApiKey(ApiKeyAdminCommand),
    AddMasterKey {
        current: [u8; 32],
        new: [u8; 32],
    },
    RemoveOtherMasterKeys {
        current: [u8; 32],
    },
    ListRoomsPage {
        cursor: Option<String>,
    },
    Transfer(super::transfer::TransferCommand),
    /// Returns a page of the room's stored events after the seq `after`.
    Export {
        room: RoomId,
        after: u64,
    },
    /// Like `Export`, but returns lines in the import format.
    #[serde(rename = "export_said")]
    ExportLines {
        room: RoomId,
        after: u64,
    },
    /// `owner` and `members` are usernames.
    CreateRoom {
        owner: String,
        kind: RoomKind,
        settings: RoomSettings,
        members: Vec<String>,
    },
    CreateBackup(Box<hubbub_backup::Request>),
    /// Verifies every file in the node's file storage.
    CheckFiles {
        allow_missing: bool,
    },
    /// Returns the node's failing health checks, and the features that are off.
    HealthNotes {},
    SetLogLevel {
        level: String,
    },
    /// Returns the node's resource usage since it started, and the size of its store.
    #[serde(rename = "measured")]
    Measure {},
    /// Requires a running node.
    Cluster(cluster::ClusterAdminCommand),
    /// Returns the status and load of all nodes.
    Top {},
    /// Returns the trace of one message.
    Trace {
        message: TraceQuery,
    },
    /// Lists the most recent traces.
    Traces {},
    /// Traces the messages of a room or user for `minutes`.
    #[serde(rename = "follow")]
    StartTracing {
        #[serde(rename = "whose")]
        subject: TraceSubject,
        minutes: u32,
    },
    /// Returns the active API keys that the user created.
    UserApiKeys {
        name: String,
    },
    /// Starts or polls the repair of a room. The response is its status, as a single chunk.
    RepairRoom(actors::node::RepairRequest),
    /// Returns the fingerprints of the master keys, as a single chunk.
    MasterKeys {
        current: [u8; 32],
    },
    /// Like `RemoveOtherMasterKeys`. Returns the fingerprints of the keys that the store had, as a single chunk.
    KeepOnlyMasterKey {
        current: [u8; 32],
        remove_newer: bool,
    },
    /// Like `TransferCommand::InviteAuthors`, without waiting for the e-mails. The response is a single chunk.
    QueueInvitations(schema::rest::InviteAuthors),
    /// Returns the state of these authors' e-mails, as a single chunk.
    InvitationDeliveries {
        users: Vec<UserId>,
    },
    /// Ends the pause of `hubbub restore --pause-outbound`, if there is one.
    ResumeOutbound {},
    /// Counts the unencrypted files in the node's file storage. The response is a single chunk, `null` unless the store is encrypted.
    PlainFiles {},
    /// Encrypts those files in place. The response is a single chunk.
    EncryptFiles {},
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TraceSubject {
    Room(RoomId),
    /// A username.
    User(String),
}

/// Parses `ROOM/SEQ` or a cmid. The error describes the expected format.
pub fn parse_trace_query(text: &str) -> Result<TraceQuery, &'static str> {
    let uuid = |text: &str| Uuid::try_parse(text).ok();
    let query = match text.split_once('/') {
        Some((room, seq)) => uuid(room).zip(seq.parse().ok()).map(|(room, seq)| TraceQuery::Place { room: RoomId(room), seq }),
        None => uuid(text).map(|cmid| TraceQuery::Id { cmid: Cmid(cmid) }),
    };
    query.ok_or("identify the message as ROOM/SEQ or by its client message id (cmid)")
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AdminResponse {
    Cluster(cluster::ClusterResponse),
    Top(Board),
    Traced(MergedTrace),
    Traces(Vec<MergedTrace>),
    /// Tracing has started on this many nodes.
    #[serde(rename = "follows")]
    TracingStarted {
        nodes: usize,
        minutes: u32,
    },
    Measured(Measurements),
    Done {},
    User(UserEntry),
    Erasure(schema::rest::ErasureReceipt),
    Users {
        users: Vec<UserEntry>,
    },
    /// The result of `EnsureUsers`, in request order.
    #[serde(rename = "people")]
    EnsuredUsers {
        #[serde(rename = "people")]
        users: Vec<EnsuredUser>,
    },
    Token {
        user: UserId,
        access: String,
        expires_in_s: u64,
        refresh: String,
    },
    Key {
        kid: String,
    },
    Invited(MadeInvite),
    CreatedApiKey(CreatedApiKey),
    ApiKeys {
        keys: Vec<ApiKey>,
    },
    RoomPage {
        rooms: Vec<RoomEntry>,
        /// The cursor of the next page; `None` at the end.
        next: Option<String>,
    },
    Transfer(super::transfer::Chunk),
    Exported(Page),
    /// Lines in the import format, up to and including the event `to`.
    #[serde(rename = "said")]
    ExportedLines {
        lines: Vec<RawLine>,
        to: u64,
        head: u64,
    },
    Room {
        room: RoomId,
    },
    BackupReport(hubbub_backup::Report),
    FilesChecked(features::files::StorageCheck),
    HealthNotes {
        notes: Vec<String>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UserEntry {
    pub id: UserId,
    pub name: String,
    pub display: String,
    pub admin: bool,
    /// Milliseconds since 1970.
    pub created_at: u64,
}

/// Maximum users per `EnsureUsers` command.
pub const ENSURE_USERS_MAX: usize = 500;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserSpec {
    pub name: String,
    /// Defaults to `name` if empty.
    #[serde(default)]
    pub display: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EnsuredUser {
    pub id: UserId,
    pub name: String,
    /// False if the account already existed.
    #[serde(rename = "made")]
    pub is_new: bool,
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    pub signed_in: Option<SignedInEntry>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SignedInEntry {
    pub device: DeviceId,
    pub login: LoginId,
    pub access: String,
    pub expires_in_s: u64,
    pub refresh: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RoomEntry {
    pub room: RoomId,
    pub kind: RoomKind,
    pub name: String,
    pub messages: u64,
    pub members: u32,
    /// Time of the last event, in milliseconds since 1970.
    pub at: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Refused {
    pub code: ErrorCode,
    pub message: String,
}

impl Refused {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }
}

impl From<hubbub_auth::Error> for Refused {
    fn from(error: hubbub_auth::Error) -> Self {
        Self::new(error.code(), error.to_string())
    }
}

impl From<RequestError> for Refused {
    fn from(error: RequestError) -> Self {
        Self::new(error.code, error.message)
    }
}

impl From<store::Error> for Refused {
    fn from(error: store::Error) -> Self {
        hubbub_auth::Error::from(error).into()
    }
}
