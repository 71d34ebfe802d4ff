//! Bodies of the key distribution API. Signed key objects travel as JSON text in the Matrix formats; clients verify them.

use serde::{Deserialize, Serialize};

use crate::id::{DeviceId, RoomId, UserId};

request_bodies! {
    /// `PUT /v1/keys/devices/{device}`
    RegisterKeyDevice {
        /// The signed device keys.
        keys: String,
        /// Stored first, so that a sender who sees the device can start a session with it.
        pre_keys: UploadPreKeys,
    }
    /// `POST /v1/keys/devices/{device}/one-time-keys`
    UploadPreKeys {
        #[serde(default)]
        keys: Vec<PreKey>,
        /// Replaces the key that is handed out when no one-time key is left.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        fallback: Option<PreKey>,
    }
    /// `POST /v1/keys/devices/{device}/inbox/ack`
    AcknowledgeInbox {
        /// Messages up to and including this seq are deleted.
        seq: u64,
    }
    /// `POST /v1/keys/query`
    QueryKeys {
        /// At most 100.
        users: Vec<UserId>,
    }
    /// `POST /v1/keys/claim`
    ClaimKeys {
        /// A room that the caller shares with the users. Without it, the server searches for one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<RoomId>,
        /// At most 250.
        devices: Vec<DeviceAddress>,
    }
    /// `POST /v1/keys/messages`
    SendToDevices {
        /// Identifies the request, so that a retry is delivered once. At most 64 bytes.
        id: String,
        /// A room that the caller shares with the users. Without it, the server searches for one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<RoomId>,
        /// At most 250, one per device.
        messages: Vec<DeviceMessage>,
    }
    /// A message for one device.
    DeviceMessage {
        to: DeviceAddress,
        /// At most 32 KiB.
        data: String,
    }
    /// `PUT /v1/keys/identity`: the public cross-signing keys.
    PutKeyIdentity {
        master: String,
        self_signing: String,
        user_signing: String,
        /// Whether to replace a different identity.
        #[serde(default)]
        replace: bool,
        /// Needed with `replace`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proof: Option<super::Reauthentication>,
    }
    /// `POST /v1/keys/signatures`
    UploadSignature {
        user: UserId,
        /// One of the caller's devices. Without it, the user's master key is signed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        device: Option<DeviceId>,
        /// The key object with the new signatures.
        signed: String,
    }
    /// `PUT /v1/keys/backup`
    CreateKeyBackup {
        /// Public parameters of the backup, such as its algorithm.
        auth_data: String,
        /// The private cross-signing keys, encrypted.
        secrets: String,
        /// Needed if there is a backup already.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        proof: Option<super::Reauthentication>,
    }
    /// `POST /v1/keys/backup/{version}/entries`
    AppendKeyBackup {
        /// Identifies the request, so that a retry is stored once. At most 64 bytes.
        id: String,
        /// Encrypted room keys, at most 32 KiB.
        data: String,
    }
}

response_bodies! {
    /// A one-time or fallback key.
    PreKey { id: String, key: String }
    /// The keys that a device has left on the server.
    PreKeyCounts { one_time_keys: u32, unused_fallback: bool }
    /// One encryption device of a user.
    DeviceAddress { user: UserId, device: DeviceId }
    /// A key for starting a session with a device.
    ClaimedKey { user: UserId, device: DeviceId, key: PreKey }
    /// Devices that are unknown or unreachable for the caller are left out.
    ClaimedKeys { keys: Vec<ClaimedKey> }
    /// The public keys of a device.
    PublicDevice { id: DeviceId, keys: String }
    /// The public keys of a user.
    UserKeys {
        user: UserId,
        devices: Vec<PublicDevice>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        master: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        self_signing: Option<String>,
        /// Only for the caller.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user_signing: Option<String>,
    }
    /// In the order of the request.
    QueriedKeys { users: Vec<UserKeys> }
    /// Whom to encrypt for. Query their keys after this request.
    RoomRecipients { recipients_at: u64, users: Vec<UserId> }
    /// Every message that is not listed is durably stored.
    SentToDevices {
        /// Devices that do not exist, or whose user shares no room with the caller.
        unknown: Vec<DeviceAddress>,
        /// Devices whose inbox quota is used up.
        full: Vec<DeviceAddress>,
    }
    /// An entry of an inbox or a key backup. Seqs are consecutive.
    KeyLogEntry { seq: u64, sender: UserId, data: String }
    /// The oldest unacknowledged messages of a device.
    DeviceInbox { messages: Vec<KeyLogEntry>, more: bool, counts: PreKeyCounts }
    /// A user's key backup.
    KeyBackup { version: u64, auth_data: String, secrets: String }
    /// `backup` is absent if the user has none.
    CurrentKeyBackup {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        backup: Option<KeyBackup>,
    }
    /// A page of a key backup.
    KeyBackupPage { entries: Vec<KeyLogEntry>, more: bool }
}
