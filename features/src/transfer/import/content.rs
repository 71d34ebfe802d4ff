//! Resolves the mentions and stores the files of a message.

use std::io::Seek;
use std::sync::LazyLock;

use futures_util::StreamExt;
use regex::Regex;
use schema::content::Attachment;
use schema::error::RequestError;
use schema::{ErrorCode, RoomId, UserId};
use tokio_util::io::ReaderStream;

use super::download::{download, scratch_failed, unusable};
use super::ids;
use super::run::Run;
use crate::transfer::model::{File, Message};
use crate::transfer::skips;

impl Run<'_> {
    /// A file that is not stored leaves its name or link in the text.
    pub async fn content(&mut self, room: RoomId, author: UserId, message: &Message) -> anyhow::Result<(String, Vec<Attachment>)> {
        let mut text = self.text(&message.text).await?;
        let mut attachments = Vec::new();
        for file in &message.files {
            match self.attachment(room, author, file, message.at).await? {
                Some(attachment) => attachments.push(attachment),
                None => text = with_reference(&text, file),
            }
        }
        Ok((text, attachments))
    }

    /// `None` if the file cannot be stored, which is reported.
    pub async fn attachment(&mut self, room: RoomId, author: UserId, file: &File, at: u64) -> anyhow::Result<Option<Attachment>> {
        match self.store_file(room, author, file).await {
            Ok(stored) => {
                if !self.options.dry_run {
                    self.cx.files.backdate(stored.id, at).await?;
                }
                self.report.files += 1;
                let waveform = file.waveform.iter().copied().take(100).collect();
                Ok(Some(Attachment { duration_ms: file.duration_ms, waveform, sticker: file.sticker, ..stored }))
            }
            Err(error) if error.code.is_temporary() => Err(error.into()),
            Err(error) => {
                self.report.skip(&format!("{}{error}", skips::FAILED_FILE), &file.name);
                Ok(None)
            }
        }
    }

    pub async fn text(&mut self, source: &str) -> anyhow::Result<String> {
        static KEYS: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"<@[^<>]+>|<#[\w-]+\|").expect("a valid pattern"));
        let keys: Vec<_> = KEYS.find_iter(source).map(|token| token.start() + 2..token.end() - 1).collect();
        let mut text = String::with_capacity(source.len());
        let mut done = 0;
        for range in keys {
            let key = &source[range.clone()];
            let is_channel = source[..range.start].ends_with('#');
            let id = match is_channel {
                true if self.authors.namespace.is_some() => ids::channel(&self.authors.workspace, key).0,
                false if self.authors.is_mention(key) => self.authors.account(key).await?.unwrap_or_default().0,
                _ => continue,
            };
            text += &format!("{}{id}", &source[done..range.start]);
            done = range.end;
        }
        text += &source[done..];
        Ok(if text.contains('\0') { text.replace('\0', "") } else { text })
    }

    async fn store_file(&self, room: RoomId, owner: UserId, file: &File) -> Result<Attachment, RequestError> {
        let size = file.path.as_ref().and_then(|path| self.source.size(path));
        let content = match (file.path.clone().filter(|_| size.is_some()), &file.url) {
            (None, None) => return Err(unusable("not in the export")),
            (None, Some(_)) if !self.options.fetch_files => return Err(unusable("only linked, and fetching is off")),
            _ if size > Some(self.cx.files.file_bytes_max()) => return Err(unusable("larger than files.file_bytes_max")),
            _ if self.options.dry_run => return Ok(Attachment::default()),
            (Some(path), _) => self.extract(path).await?,
            (None, Some(url)) => download(self.cx, url, file).await?,
        };
        let length = content.metadata().await.map_err(scratch_failed)?.len();
        self.cx
            .files
            .import(owner, room, &file.name.replace(['/', '\\'], "_"), length, ReaderStream::with_capacity(content, 1 << 16).boxed())
            .await
    }

    async fn extract(&self, path: String) -> Result<tokio::fs::File, RequestError> {
        let mut source = self.source.clone();
        let mut file = tempfile::tempfile_in(&self.cx.scratch_dir).map_err(scratch_failed)?;
        let copy = move || {
            let mut content = source.bytes(&path).map_err(|_| unusable("cannot be opened"))?;
            match std::io::copy(&mut content, &mut file).and_then(|_| file.rewind()) {
                Ok(()) => Ok(file.into()),
                Err(error) if error.raw_os_error().is_some() => Err(scratch_failed(error)),
                Err(_) => Err(unusable("damaged")),
            }
        };
        tokio::task::spawn_blocking(copy).await.map_err(|_| ErrorCode::Internal)?
    }
}

/// Appends the link or name of a file that is not attached.
pub(crate) fn with_reference(text: &str, file: &File) -> String {
    // The query holds the export's access token.
    let link = file.url.as_ref().and_then(|url| Some(format!("[{}]({})", file.name, url.split('?').next()?)));
    let name = if file.name.trim().is_empty() { "_(file)_" } else { &file.name };
    format!("{text}\n{}", link.as_deref().unwrap_or(name)).trim_start().replace('\0', "")
}
