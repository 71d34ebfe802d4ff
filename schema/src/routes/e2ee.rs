//! Routes for end-to-end encryption.

use super::{Access, Action, Rate, Route, operation, optional};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("keys", "Key distribution and backup for end-to-end encrypted rooms.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_e2ee_routes {
    ($callback:ident) => { $callback! {
        put "/v1/rooms/{room}/encryption" => e2ee::rooms::enable,
            operation("enableEncryption", "keys", Rate::Event, Access::Delegated(Action::EnableEncryption), "Turn on end-to-end encryption")
            .ordered().description("For either member of a direct room, and a group's moderators. It cannot be turned off.");
        get "/v1/keys/rooms/{room}" => e2ee::rooms::recipients,
            operation("roomRecipients", "keys", Rate::Read, Access::Room(Action::Read), "List the users to encrypt for")
            .response::<RoomRecipients>().errors(&[NotFound]);

        put "/v1/keys/devices/{device}" => e2ee::devices::register,
            operation("registerKeyDevice", "keys", Rate::Event, Access::User, "Publish a device's keys")
            .request::<RegisterKeyDevice>().errors(&[IdConflict, QuotaExceeded])
            .description("`device` is a UUID that the client chooses. The device is removed when the caller's login is revoked, or 30 days after it expires.");
        delete "/v1/keys/devices/{device}" => e2ee::devices::remove,
            operation("removeKeyDevice", "keys", Rate::Write, Access::User, "Remove a device's keys and inbox");
        post "/v1/keys/devices/{device}/one-time-keys" => e2ee::devices::upload,
            operation("uploadPreKeys", "keys", Rate::Write, Access::User, "Upload one-time keys and a fallback key")
            .request::<UploadPreKeys>().response::<PreKeyCounts>().errors(&[NotFound, QuotaExceeded]);
        get "/v1/keys/devices/{device}/inbox" => e2ee::devices::inbox,
            operation("deviceInbox", "keys", Rate::Read, Access::User, "Read a device's inbox")
            .response::<DeviceInbox>().errors(&[NotFound]).description("Messages stay until they are acknowledged.");
        post "/v1/keys/devices/{device}/inbox/ack" => e2ee::devices::acknowledge,
            operation("acknowledgeInbox", "keys", Rate::Write, Access::User, "Delete processed inbox messages").request::<AcknowledgeInbox>().errors(&[NotFound]);

        post "/v1/keys/query" => e2ee::exchange::query, operation("queryKeys", "keys", Rate::Read, Access::User, "Get users' public keys")
            .request::<QueryKeys>().response::<QueriedKeys>();
        post "/v1/keys/claim" => e2ee::exchange::claim, operation("claimKeys", "keys", Rate::Event, Access::User, "Claim one-time keys")
            .request::<ClaimKeys>().response::<ClaimedKeys>().errors(&[NotFound])
            .description("No one-time key is returned twice. A device that has none left yields its fallback key.");
        post "/v1/keys/messages" => e2ee::exchange::send,
            operation("sendToDevices", "keys", Rate::Write, Access::User, "Send messages to devices")
            .request::<SendToDevices>().response::<SentToDevices>().errors(&[NotFound]);
        put "/v1/keys/identity" => e2ee::exchange::put_identity,
            operation("putKeyIdentity", "keys", Rate::Event, Access::User, "Publish cross-signing keys")
            .request::<PutKeyIdentity>().errors(&[IdConflict, Forbidden, ReauthenticationRequired, WrongPassword, TotpRequired, WrongCode])
            .description("Replacing an identity also deletes the key backup, and needs the same proof as deleting the account.");
        post "/v1/keys/signatures" => e2ee::exchange::sign,
            operation("uploadSignature", "keys", Rate::Event, Access::User, "Add signatures to a key")
            .request::<UploadSignature>().errors(&[NotFound, Forbidden, IdConflict, QuotaExceeded]);

        get "/v1/keys/backup" => e2ee::backup::show, operation("keyBackup", "keys", Rate::Read, Access::User, "Get the current key backup")
            .response::<CurrentKeyBackup>();
        put "/v1/keys/backup" => e2ee::backup::create, operation("createKeyBackup", "keys", Rate::Event, Access::User, "Start a key backup")
            .request::<CreateKeyBackup>().response::<KeyBackup>()
            .errors(&[IdConflict, Forbidden, ReauthenticationRequired, WrongPassword, TotpRequired, WrongCode])
            .description("Deletes the previous backup, which needs the same proof as deleting the account.");
        delete "/v1/keys/backup" => e2ee::backup::delete,
            operation("deleteKeyBackup", "keys", Rate::Write, Access::User, "Delete the key backup")
            .request::<Reauthentication>().errors(&[Forbidden, ReauthenticationRequired, WrongPassword, TotpRequired, WrongCode])
            .description("Needs the same proof as deleting the account.");
        post "/v1/keys/backup/{version}/entries" => e2ee::backup::append,
            operation("appendKeyBackup", "keys", Rate::Write, Access::User, "Add room keys to the backup")
            .request::<AppendKeyBackup>().errors(&[NotFound, QuotaExceeded]);
        get "/v1/keys/backup/{version}/entries" => e2ee::backup::read,
            operation("keyBackupEntries", "keys", Rate::Read, Access::User, "Read the key backup")
            .query(&[optional("after", "integer", "The last seq of the previous page.")]).response::<KeyBackupPage>().errors(&[NotFound]);
    } };
}

with_e2ee_routes!(describe);
