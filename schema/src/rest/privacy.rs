//! Request and response bodies for data export, erasure and retention.

use serde::{Deserialize, Serialize};

use crate::{RoomId, UserId};

/// The state of a data export. `none`: no export was requested, or its archive has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ExportState {
    None,
    Running,
    Ready,
    Failed,
}

/// The stages of an erasure, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ErasureStage {
    Account,
    Messages,
    Rooms,
    Workspaces,
    Data,
    Done,
}

/// Who requested an erasure. `ledger`: it was reapplied after a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ErasureRequester {
    User,
    Admin,
    ApiKey,
    Cli,
    Ledger,
}

request_bodies! {
    /// Omitted fields stay unchanged, and 0 turns a setting off.
    UpdateRetention {
        /// Delete all messages, including existing ones, at this age in seconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "generate", schemars(range(max = 4_294_967_295_u32)))]
        max_age_s: Option<u32>,
        /// Delete messages posted from now on after this many seconds. Not allowed for workspaces.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "generate", schemars(range(max = 4_294_967_295_u32)))]
        disappear_after_s: Option<u32>,
    }
    /// `PATCH /v1/server/tenants/{room}`
    UpdateTenant {
        /// `true` suspends the tenant, and `false` resumes it.
        suspended: bool,
    }
}

response_bodies! {
    /// When a room's messages are deleted, in seconds. 0 means never; the shortest other value applies.
    RetentionPolicy {
        max_age_s: u32,
        /// The maximum age set by the room's workspace or tenant.
        workspace_max_age_s: u32,
        /// The timer for new messages.
        disappear_after_s: u32,
    }
    /// A user's latest data export.
    DataExport {
        state: ExportState,
        /// Progress from 0 to 100.
        percent: u8,
        /// The archive's size in bytes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        size: Option<u64>,
        /// When the archive is deleted, as Unix time in milliseconds.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        expires_at: Option<u64>,
        /// The path of the zip archive. It needs no token and is valid for at least 10 minutes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        url: Option<String>,
    }
    /// The progress of an erasure. It is final when `stage` is `done`.
    ErasureReceipt {
        /// The code for `GET /v1/erasures/{receipt}`.
        receipt: String,
        user: UserId,
        requested_by: ErasureRequester,
        /// Unix time in milliseconds.
        requested_at: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        finished_at: Option<u64>,
        stage: ErasureStage,
        /// The user's messages that are confirmed erased, including those deleted earlier.
        messages: u64,
        rooms_left: u64,
        rooms_handed_over: u64,
        /// The other kinds of data that are erased, such as `files`.
        erased: Vec<String>,
    }
    /// Whether a tenant is suspended or erased.
    TenantStatus {
        workspace: RoomId,
        /// Also `true` once the workspace is deleted or the erasure is requested.
        suspended: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        erasure: Option<TenantErasure>,
    }
    /// The progress of a tenant's erasure. It is complete when `finished_at` is set.
    TenantErasure {
        /// Unix time in milliseconds.
        requested_at: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        finished_at: Option<u64>,
        /// The tenant's rooms that are deleted so far. They come first.
        rooms: u64,
        /// The tenant's users who are erased so far.
        users: u64,
    }
    /// Erasures, newest first.
    ErasureReceipts {
        erasures: Vec<ErasureReceipt>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
}
