//! Makes a complete upload ready: detects its type, removes its location and gives an image its preview.
//! Nothing is served before this step.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use media::picture::{self, Fit, Header, Picture, Preview};
use media::{location, sniff};
use schema::ErrorCode;
use schema::error::RequestError;
use schema::record::{AssetScope, FileRecord, FileRendition, FileState};

use super::rows::all_parts;
use super::{Files, conversion};
use crate::platform::host::Meter;

pub(super) const PLAIN_TYPE: &str = "application/octet-stream";
/// A larger animated emoji or sticker is reduced to its first frame.
const ANIMATED_EMOJI_BYTES_MAX: usize = 2 << 20;
const ID3_TAGS_MAX: usize = 4;

impl Files {
    /// Does nothing unless all bytes have arrived. Reads call it too, because a node can die between the last byte and this step.
    pub async fn finish(&self, file: FileRecord) -> Result<FileRecord, RequestError> {
        if file.state != FileState::Uploading || file.size() < file.upload_length {
            return Ok(file);
        }
        match Box::pin(self.inspect(&file)).await {
            Ok(ready) => Ok(ready),
            // A concurrent call may have finished the file and deleted the parts that this one was reading.
            Err(error) if error.code.is_temporary() => self.ready(file.id).await?.ok_or(error),
            Err(error) => self.discard(file.id, file.owner).await.and(Err(error)),
        }
    }

    async fn inspect(&self, file: &FileRecord) -> Result<FileRecord, RequestError> {
        let head = self.read_to_vec(file, 0..sniff::HEAD_BYTES).await?;
        let mut content_type = self.detect_type(file, &head).await?;
        if content_type.starts_with("image/") {
            if !file.exact
                && let Some(ready) = self.finish_image(file, content_type).await?
            {
                return Ok(ready);
            }
            content_type = PLAIN_TYPE;
        }
        if file.asset.is_some() {
            return Err(RequestError::new(ErrorCode::BadRequest, "the image cannot be read; use a JPEG, PNG, WebP or GIF file"));
        }
        let mut image = None;
        if !file.exact && location::is_supported(&head) {
            let (file, header) = self.remove_location(file).await?;
            if file.state == FileState::Ready {
                return Ok(file);
            }
            image = header;
        }
        let photo = self.schedule_photo(file, image).await?;
        if content_type.starts_with("video/") && !file.exact && self.0.settings.ffmpeg.is_some() {
            self.0.video_jobs.schedule(0, conversion::encode(file.id, None)).await?;
        }
        let make_ready = |current: &mut FileRecord| {
            if current.state == FileState::Uploading {
                (current.state, current.content_type) = (FileState::Ready, content_type.into());
                // Browsers show AVIF without a conversion.
                if let Some(header) = image.filter(|header| header.content_type == "image/avif") {
                    current.content_type = header.content_type.into();
                    current.dimensions = Some((header.width, header.height));
                    current.animated = header.animated;
                }
            }
        };
        let ready = self.commit(file.id, &[], make_ready).await?;
        Ok(self.await_photo(ready, photo).await)
    }

    /// ID3 tags usually precede MP3, but recorders also put them before other audio.
    async fn detect_type(&self, file: &FileRecord, head: &[u8]) -> Result<&'static str, RequestError> {
        let mut start = 0;
        let mut untagged = head.to_vec();
        for _ in 0..ID3_TAGS_MAX {
            let Some(length) = sniff::id3_length(&untagged) else { break };
            start += length;
            untagged = self.read_to_vec(file, start..start + sniff::HEAD_BYTES).await?;
        }
        let audio = sniff::content_type(&untagged, "").filter(|kind| matches!(*kind, "audio/aac" | "audio/flac"));
        Ok(audio.or_else(|| sniff::content_type(head, &file.content_type)).unwrap_or(PLAIN_TYPE))
    }

    /// `None` if the file is not usable as an image.
    async fn finish_image(&self, file: &FileRecord, content_type: &str) -> Result<Option<FileRecord>, RequestError> {
        if file.size() > picture::FILE_BYTES_MAX {
            return Ok(None);
        }
        let process: fn(Vec<u8>) -> _ = match file.asset {
            None => picture::process_attachment,
            Some(AssetScope::Emoji(_)) => |input| picture::process(input, Fit::Within(320)),
            Some(AssetScope::UserPicture(_) | AssetScope::RoomPicture(_)) => |input| picture::process(input, Fit::Square(256)),
        };
        let meter = Meter::exclusive().await;
        let permit = self.image_permit(file).await;
        let input = self.read_to_vec(file, 0..file.size()).await?;
        // The thread owns the permit, because it keeps running if the request is cancelled.
        let decoded = tokio::task::spawn_blocking(move || (meter.measure(|| process(input)), permit)).await;
        let (processed, permit) = decoded.map_err(|_| RequestError::new(ErrorCode::BadRequest, "the image is damaged"))?;
        let processed = processed.map_err(|excess| RequestError::new(ErrorCode::TooLong, excess.to_string()))?;
        let Some(Picture { stripped, preview }) = processed else { return Ok(None) };
        let animated = stripped.frames > 1;
        let mut ready = FileRecord { state: FileState::Ready, content_type: content_type.into(), animated, ..file.clone() };
        let mut header = None;
        let content = match (file.asset, preview) {
            (None, None) => {
                header = Header::read(&stripped.bytes);
                stripped.bytes
            }
            (None, Some(preview)) => {
                self.write_preview(&mut ready, preview).await?;
                stripped.bytes
            }
            (Some(_), None) => return Ok(None),
            (Some(AssetScope::Emoji(_)), Some(_)) if animated && stripped.bytes.len() <= ANIMATED_EMOJI_BYTES_MAX => stripped.bytes,
            (Some(_), Some(preview)) => {
                (ready.content_type, ready.animated) = (preview.content_type.into(), false);
                preview.bytes
            }
        };
        ready.parts = self.write_parts(file.id, content).await?;
        drop(permit);
        let photo = self.schedule_photo(&ready, header).await?;
        let ready = self.commit_image(file, &ready).await?;
        Ok(Some(self.await_photo(ready, photo).await))
    }

    async fn commit_image(&self, file: &FileRecord, ready: &FileRecord) -> Result<FileRecord, RequestError> {
        let touched: Vec<_> = all_parts(file).chain(all_parts(ready)).collect();
        let replace = |current: &mut FileRecord| {
            if current.state == FileState::Uploading {
                current.clone_from(ready);
            }
        };
        self.commit(file.id, &touched, replace).await
    }

    /// Stores the preview's content and describes it in `file`, which the caller commits.
    pub(super) async fn write_preview(&self, file: &mut FileRecord, preview: Preview) -> Result<(), RequestError> {
        let parts = self.write_parts(file.id, preview.bytes).await?;
        file.preview = Some(FileRendition { content_type: preview.content_type.into(), parts });
        file.dimensions = Some((preview.width, preview.height));
        file.placeholder = Some(STANDARD.encode(preview.placeholder));
        Ok(())
    }
}
