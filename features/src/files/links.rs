//! Signed download links. Permissions are checked when a link is issued; a download checks the signature and that the file exists.

use std::ops::Range;

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use schema::authz::Action;
use schema::content::Attachment;
use schema::error::RequestError;
use schema::record::{FileRecord, FileRendition, FileState};
use schema::rest::{CurrentMessage, FileInfo};
use schema::{ErrorCode, FileId, UserId};
use serde::Deserialize;

use super::finish::PLAIN_TYPE;
use super::{ByteStream, Files, storage_error};
use crate::now_ms;

/// Pictures and emoji appear on every screen, so their links are cached for longer.
const ASSET_LINK_S: u64 = 24 * 3600;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Variant {
    Original,
    Preview,
    Web,
}

/// What a valid link points to.
pub struct Content {
    pub name: String,
    pub content_type: String,
    pub size: u64,
    /// Differs between any two contents of one file.
    pub version: u64,
    /// Whether a browser can safely display it.
    pub inline: bool,
    file: FileId,
    parts: Vec<(u64, u32)>,
}

impl Content {
    /// Errors: `NotFound` if the file lacks the variant.
    pub(crate) fn of(file: FileRecord, variant: Variant) -> Result<Self, RequestError> {
        let rendition = match variant {
            Variant::Original => Some(FileRendition { content_type: file.content_type, parts: file.parts }),
            Variant::Preview => file.preview,
            Variant::Web => file.web,
        };
        let FileRendition { content_type, parts } = rendition.ok_or(ErrorCode::NotFound)?;
        let name = match content_type.split_once('/').filter(|_| variant != Variant::Original) {
            Some((_, extension)) => format!("{}.{extension}", file.name.rsplit_once('.').map_or(file.name.as_str(), |(stem, _)| stem)),
            None => file.name,
        };
        let size = parts.iter().map(|part| u64::from(part.1)).sum();
        let version = parts.iter().fold(0, |version, part| version ^ part.0);
        Ok(Self { name, inline: content_type != PLAIN_TYPE, content_type, size, version, file: file.id, parts })
    }
}

impl Files {
    /// Checks that the user is a member of the file's room, or else its owner.
    pub async fn info(&self, user: UserId, id: FileId) -> Result<FileInfo, RequestError> {
        let file = self.record(id).await?.ok_or(ErrorCode::NotFound)?;
        match file.room {
            Some(room) => self.0.host.authorize(user, room, Action::Read).await?,
            None if file.owner == user => {}
            None => return Err(ErrorCode::NotFound.into()),
        }
        let file = self.finish(file).await?;
        if file.state == FileState::Ready { Ok(self.describe(&file)) } else { Err(ErrorCode::NotFound.into()) }
    }

    /// A message can name any file, so only those of its own room count.
    pub(crate) async fn attached_to(&self, message: &CurrentMessage) -> Result<Vec<FileInfo>, RequestError> {
        let ids: Vec<FileId> = message.attachments.iter().map(|attachment| attachment.id).collect();
        Ok(self.all_ready(&ids).await?.iter().filter(|file| file.room == Some(message.room)).map(|file| self.describe(file)).collect())
    }

    pub(crate) async fn download_url(&self, file: FileId) -> Result<String, RequestError> {
        Ok(self.describe(&self.ready(file).await?.ok_or(ErrorCode::NotFound)?).url)
    }

    pub fn describe(&self, file: &FileRecord) -> FileInfo {
        let expires = expiry(self.0.settings.link_s);
        let (width, height) = file.dimensions.unzip();
        let attachment = Attachment {
            id: file.id,
            name: file.name.clone(),
            size: file.size(),
            content_type: file.content_type.clone(),
            width,
            height,
            placeholder: file.placeholder.clone(),
            ..Attachment::default()
        };
        FileInfo {
            attachment,
            owner: file.owner,
            created_at: file.created_at,
            animated: file.animated,
            url: self.link(file.id, Variant::Original, expires),
            preview_url: file.preview.as_ref().map(|_| self.link(file.id, Variant::Preview, expires)),
            web_url: file.web.as_ref().map(|_| self.link(file.id, Variant::Web, expires)),
            links_expire_at: expires * 1000,
        }
    }

    pub(super) fn asset_link(&self, file: FileId) -> String {
        self.link(file, Variant::Original, expiry(ASSET_LINK_S))
    }

    fn link(&self, file: FileId, variant: Variant, expires: u64) -> String {
        let unsigned = unsigned_link(file, variant, expires);
        format!("{unsigned}&signature={}", URL_SAFE_NO_PAD.encode(hmac::sign(&self.0.link_key, unsigned.as_bytes())))
    }

    /// Checks a link. `expires` is Unix time in seconds.
    pub async fn resolve(&self, id: FileId, variant: Variant, expires: u64, signature: &str) -> Result<Content, RequestError> {
        let signature = URL_SAFE_NO_PAD.decode(signature).unwrap_or_default();
        let is_signed = hmac::verify(&self.0.link_key, unsigned_link(id, variant, expires).as_bytes(), &signature).is_ok();
        if !is_signed || expires <= now_ms() / 1000 {
            return Err(RequestError::new(ErrorCode::Forbidden, "the link is invalid or has expired; request a new one"));
        }
        let file = self.ready(id).await?.ok_or(ErrorCode::NotFound)?;
        Content::of(file, variant)
    }

    /// Reads the first block before it returns, so that an outage gives an error status instead of a broken body.
    pub async fn open(&self, content: &Content, range: Range<u64>) -> Result<ByteStream, RequestError> {
        let file = content.file;
        let mut blocks = self.storage()?.read(file.0, &content.parts, range).fuse();
        let first = match blocks.try_next().await {
            Ok(first) => first,
            Err(error) => return Err(self.clone().read_failed(file, error).await),
        };
        let files = self.clone();
        let sent = super::telemetry::bytes("out");
        let rest = blocks.or_else(move |error| files.clone().read_failed(file, error).map(|error| Err(std::io::Error::other(error))));
        Ok(stream::iter(first.map(Ok)).chain(rest).inspect_ok(move |block| sent.increment(block.len() as u64)).boxed())
    }

    /// A file that was deleted during the download, or an archive that a backup left out, is no fault of the storage.
    async fn read_failed(self, file: FileId, error: std::io::Error) -> RequestError {
        if error.kind() != std::io::ErrorKind::NotFound {
            return storage_error(file, error);
        }
        if let Err(error) = self.own_storage().await {
            return error;
        }
        if !super::is_archive(file.0) && matches!(self.ready(file).await, Ok(Some(_))) {
            storage_error(file, error);
        }
        ErrorCode::NotFound.into()
    }
}

/// The end of the next period. All members get the same link within a period, so caches can share it.
fn expiry(period_s: u64) -> u64 {
    (now_ms() / 1000 / period_s + 2) * period_s
}

fn unsigned_link(file: FileId, variant: Variant, expires: u64) -> String {
    let variant = match variant {
        Variant::Original => "original",
        Variant::Preview => "preview",
        Variant::Web => "web",
    };
    format!("/v1/files/{file}/{variant}?expires={expires}")
}
