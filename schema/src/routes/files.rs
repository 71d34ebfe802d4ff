//! Routes for files, pictures and custom emoji.

use super::{Access, Action, LIMIT, Rate, Route, operation, optional, required};
use crate::ErrorCode::{self, *};
use crate::rest::*;

pub const TAGS: &[(&str, &str)] =
    &[("files", "Uploads, downloads and versions."), ("pictures", "Profile and room pictures, custom emoji and stickers.")];

const UPLOAD_ERRORS: &[ErrorCode] = &[NotFound, Forbidden, Archived, TooLong, QuotaExceeded, ReadOnly];
const IMAGE_BODY: &str = "The request body is a JPEG, PNG, WebP or GIF image.";

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_files_routes {
    ($callback:ident) => { $callback! {
        post "/v1/rooms/{room}/files" => files::upload,
            operation("uploadFile", "files", Rate::Write, Access::Delegated(Action::Upload), "Upload a file in one request")
            .query(&[
                required("name", "string", "The file name."),
                optional("exact", "boolean", "Stores the content unchanged, for use in the room's folder."),
            ])
            .raw().response::<FileInfo>().errors(UPLOAD_ERRORS)
            .description("The request body is the file's content, with a `Content-Length`. Then post the returned `attachment`.");
        get "/v1/rooms/{room}/files" => files::list,
            operation("listFiles", "files", Rate::Read, Access::Room(Action::Read), "List a room's files, newest first")
            .query(&[optional("before", "integer", "Only files of messages before this seq."), LIMIT])
            .response::<SharedFiles>().errors(&[NotFound]);
        get "/v1/files/{file}" => files::info,
            operation("getFile", "files", Rate::Read, Access::Delegated(Action::Read), "Get a file's details and download links")
            .response::<FileInfo>().errors(&[NotFound, TooLong]);
        get "/v1/files/{file}/{variant}" => files::download::serve,
            operation("downloadFile", "files", Rate::Public, Access::Public, "Download through a signed link")
            .raw().errors(&[NotFound, Forbidden])
            .query(&[
                required("expires", "integer", "Part of the signed link."),
                required("signature", "string", "Part of the signed link."),
                optional("download", "boolean", "Makes browsers save the file instead of displaying it."),
            ])
            .description("Returns the content with status 200, or 206 for a `Range`. Supports `If-None-Match` and `If-Range`.");
        get "/v1/me/storage" => files::usage,
            operation("storageUsage", "files", Rate::Read, Access::User, "Get your storage use and limits")
            .response::<StorageUsage>();
        options "/v1/uploads" => files::tus::describe,
            operation("describeUploads", "files", Rate::Public, Access::Public, "Get the tus version and extensions");
        post "/v1/uploads" => files::tus::create,
            operation("createUpload", "files", Rate::Write, Access::Delegated(Action::Upload), "Start a resumable upload")
            .raw().errors(UPLOAD_ERRORS)
            .description("Follows tus 1.0. `Upload-Metadata` must have `room` and `filename`, and may have `filetype` and `exact`. \
                Returns 201 with a `Location` whose last segment is the file id.");
        head "/v1/uploads/{file}" => files::tus::offset,
            operation("uploadOffset", "files", Rate::Read, Access::User, "Get the offset of an upload")
            .errors(&[NotFound, TooLong]).description("Follows tus 1.0.");
        patch "/v1/uploads/{file}" => files::tus::append,
            operation("continueUpload", "files", Rate::Write, Access::User, "Continue an upload on any node")
            .raw().errors(&[NotFound, OutOfOrder, TooLong, ReadOnly]).description("Follows tus 1.0.");
        delete "/v1/uploads/{file}" => files::tus::cancel,
            operation("cancelUpload", "files", Rate::Write, Access::User, "Remove an upload that was not posted")
            .errors(&[NotFound, Forbidden]);

        get "/v1/rooms/{room}/folder" => files::folder::list,
            operation("listFolder", "files", Rate::Read, Access::Room(Action::Read), "List a room's folder")
            .query(&[optional("cursor", "string", "The `cursor` of the previous page.")]).response::<FolderPage>().errors(&[NotFound]);
        get "/v1/rooms/{room}/folder/status" => files::folder::status,
            operation("folderStatus", "files", Rate::Read, Access::Room(Action::Read), "Poll a folder for changes")
            .response::<FolderStatus>().errors(&[NotFound, Forbidden]);
        get "/v1/rooms/{room}/folder/versions" => files::folder::versions,
            operation("listFileVersions", "files", Rate::Read, Access::Room(Action::Read), "List a path's versions")
            .query(&[required("path", "string", "The path in the folder.")]).response::<FileVersions>().errors(&[NotFound]);
        post "/v1/rooms/{room}/folder/versions" => files::folder::add_version,
            operation("addFileVersion", "files", Rate::Write, Access::Delegated(Action::WriteFolder),
                "Create, replace, restore or delete a path")
            .request::<AddFileVersion>().response::<FileVersion>().errors(&[NotFound, Forbidden, Archived, NameTaken, TooLong, ReadOnly])
            .description("Fails with `name_taken` unless the path's current file is `replaces`. If it is already `file`, nothing changes.");
        delete "/v1/rooms/{room}/folder/versions" => files::folder::purge,
            operation("purgeFileVersions", "files", Rate::Event, Access::Room(Action::Read), "Permanently remove versions of a path")
            .query(&[
                required("path", "string", "The path in the folder."),
                optional("version", "integer", "The `id` of an earlier version. Without it, all earlier versions are removed."),
            ])
            .audited().errors(&[NotFound, Forbidden, Archived])
            .description("Never removes the current content. Only moderators can remove other users' versions.");
        post "/v1/me/device-tokens" => files::device_token::create,
            operation("createDeviceToken", "files", Rate::Event, Access::User, "Sign in a sync client")
            .audited().request::<Reauthentication>().response::<DeviceToken>()
            .errors(&[ReauthenticationRequired, WrongPassword, TotpRequired, WrongCode, Forbidden, ReadOnly])
            .description("Adds a device to an account that has a password or single sign-on.");

        get "/v1/pictures" => files::assets::pictures,
            operation("getPictures", "pictures", Rate::Read, Access::User, "Get the pictures of users and rooms")
            .query(&[
                optional("users", "string", "Up to 100 comma-separated user ids."),
                optional("rooms", "string", "Up to 100 comma-separated ids of rooms that you are in."),
            ])
            .response::<Pictures>();
        put "/v1/me/picture" => files::assets::set_own,
            operation("setMyPicture", "pictures", Rate::Event, Access::Publish, "Set your profile picture")
            .raw().errors(UPLOAD_ERRORS).description(IMAGE_BODY);
        delete "/v1/me/picture" => files::assets::remove_own,
            operation("removeMyPicture", "pictures", Rate::Write, Access::User, "Remove your profile picture");
        put "/v1/rooms/{room}/picture" => files::assets::set_room,
            operation("setRoomPicture", "pictures", Rate::Event, Access::Room(Action::SetPicture), "Set a room's picture")
            .raw().audited().errors(UPLOAD_ERRORS).description(IMAGE_BODY);
        delete "/v1/rooms/{room}/picture" => files::assets::remove_room,
            operation("removeRoomPicture", "pictures", Rate::Event, Access::Room(Action::SetPicture), "Remove a room's picture").audited().errors(&[NotFound, Forbidden, Archived]);
        get "/v1/workspaces/{room}/emoji" => files::assets::emoji,
            operation("listEmoji", "pictures", Rate::Read, Access::Delegated(Action::Read), "List custom emoji and stickers")
            .response::<CustomEmojiList>().errors(&[NotFound]);
        post "/v1/workspaces/{room}/emoji" => files::assets::add_emoji,
            operation("addEmoji", "pictures", Rate::Event, Access::Room(Action::ManageEmoji), "Add a custom emoji or sticker")
            .query(&[
                required("name", "string", "1 to 48 of `a-z`, `0-9`, `_`, `+` and `-`."),
                optional("pack", "string", "Makes the image a sticker in this pack."),
            ])
            .raw().audited().response::<CustomEmoji>().errors(&[NotFound, Forbidden, NameTaken, TooLong, QuotaExceeded, ReadOnly])
            .description(IMAGE_BODY);
        delete "/v1/workspaces/{room}/emoji/{file}" => files::assets::remove_emoji,
            operation("removeEmoji", "pictures", Rate::Event, Access::Room(Action::ManageEmoji), "Remove a custom emoji or sticker").audited().errors(&[NotFound, Forbidden]);
    }};
}

with_files_routes!(describe);
