//! Request and response bodies for a room's folder of versioned files.

use serde::{Deserialize, Serialize};

use crate::{FileId, InstallationId, UserId};

request_bodies! {
    /// `POST /v1/rooms/{room}/folder/versions`
    AddFileVersion {
        /// Relative, with `/` between folders. It is stored in Unicode NFC, and case matters.
        path: String,
        /// Your own `exact` upload, or the file of any version in this folder. Omit it to delete the path.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file: Option<FileId>,
        /// The file that the path must currently have. Omit it for a new or deleted path.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        replaces: Option<FileId>,
    }
}

response_bodies! {
    /// One version of a path in a room's folder.
    FileVersion {
        path: String,
        id: u64,
        /// Counts from 1 for each path.
        number: u64,
        /// Absent if this version deleted the path.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file: Option<FileId>,
        size: u64,
        user: UserId,
        at: u64,
    }
    /// `GET /v1/rooms/{room}/folder/versions`, newest first.
    FileVersions {
        versions: Vec<FileVersion>,
    }
    /// `GET /v1/rooms/{room}/folder`
    FolderPage {
        /// The latest version of each path, including deletions, in no particular order.
        files: Vec<FileVersion>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// `GET /v1/rooms/{room}/folder/status`
    FolderStatus {
        /// Changes after the folder has changed. A node failure can skip a change, so list the folder now and then regardless.
        revision: String,
        /// Changes when the server is restored from a backup.
        installation: InstallationId,
    }
    /// `POST /v1/me/device-tokens`
    DeviceToken {
        /// The refresh token of the new device.
        refresh: String,
    }
}
