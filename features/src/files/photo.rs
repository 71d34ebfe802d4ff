//! Gives a preview and a web version to the images that need libvips.
//!
//! Each such image gets a conversion job. Its upload makes the first attempt, so that the response usually has the preview, also in an
//! offline import, where no job runs.

use std::io;
use std::time::Duration;

use anyhow::{Context, ensure};
use media::picture::{Colour, Converted, Header, Vips};
use schema::FileId;
use schema::error::RequestError;
use schema::record::{FileRecord, FileRendition, FileState};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::Files;
use super::conversion::{add_preview, encode, is_wanted};
use super::rows::all_parts;
use super::scratch::INPUT;
use crate::platform::shares::FairPermit;

const IMAGE_BYTES_MAX: u64 = 512 << 20;
/// libvips may unpack an image to disk.
const SCRATCH_BYTES_PER_PIXEL: u64 = 8;
/// How long an upload waits for the first attempt.
const UPLOAD_WAIT: Duration = Duration::from_secs(20);
/// Most first attempts have ended by then. If one has not, the first result to be committed wins.
const JOB_DELAY_MS: u64 = 10_000;

/// An image's [`Header`], as its job stores it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Photo {
    content_type: String,
    width: u32,
    height: u32,
    animated: bool,
    /// The primaries and the transfer function.
    colour: Option<(u16, u16)>,
}

impl Photo {
    fn header(&self) -> Option<Header> {
        let mut header = Header::new("", self.width.into(), self.height.into())?;
        header.colour = self.colour.map(|(primaries, transfer)| Colour { primaries, transfer });
        Some(header)
    }
}

impl Files {
    /// Must precede the commit that makes the file ready. `None` if there is nothing that this node can convert.
    pub(super) async fn schedule_photo(&self, file: &FileRecord, header: Option<Header>) -> Result<Option<Photo>, RequestError> {
        let Some(header) = header.filter(|_| self.0.vips.is_some() && file.size() <= IMAGE_BYTES_MAX) else { return Ok(None) };
        let Header { content_type, width, height, animated, colour, .. } = header;
        let colour = colour.map(|colour| (colour.primaries, colour.transfer));
        let photo = Photo { content_type: content_type.into(), width, height, animated, colour };
        self.0.photo_jobs.schedule_in(JOB_DELAY_MS, encode(file.id, Some(&photo))).await?;
        Ok(Some(photo))
    }

    /// Makes the first attempt. Returns `file` unchanged if that fails or takes too long.
    pub(super) async fn await_photo(&self, file: FileRecord, photo: Option<Photo>) -> FileRecord {
        let (Some(photo), Some(vips)) = (photo, self.0.vips.clone()) else { return file };
        let deadline = Instant::now() + UPLOAD_WAIT;
        let Ok(permit) = timeout_at(deadline, self.image_permit(&file)).await else { return file };
        let files = self.clone();
        let id = file.id;
        let (sender, receiver) = oneshot::channel();
        tokio::spawn(async move {
            match files.convert_photo(&vips, id, &photo, permit).await {
                Ok(Some(converted)) => {
                    if sender.send(converted.clone()).is_err() || !converted.messages.is_empty() {
                        files.announce(converted).await;
                    }
                }
                Ok(None) => {}
                Err(error) => tracing::info!(file = %id, %error, "cannot convert an image yet; a job will retry"),
            }
        });
        timeout_at(deadline, receiver).await.ok().and_then(Result::ok).unwrap_or(file)
    }

    pub(super) async fn image_permit(&self, file: &FileRecord) -> FairPermit {
        self.0.images.acquire(crate::tenants::share_of(&self.0.host, file.owner).await).await
    }

    /// Returns the current record, or `None` if the file is gone.
    pub(super) async fn convert_photo(
        &self,
        vips: &Vips,
        id: FileId,
        photo: &Photo,
        _permit: FairPermit,
    ) -> anyhow::Result<Option<FileRecord>> {
        let mut file = match self.record(id).await? {
            Some(file) if is_wanted(&file) => file,
            other => return Ok(other.filter(|file| file.state == FileState::Ready)),
        };
        // The job is stored first, so it can find an upload whose last step is slow or was interrupted.
        ensure!(file.state == FileState::Ready, io::Error::new(io::ErrorKind::TimedOut, "the upload is not finished"));
        let header = photo.header().context("the image exceeds the pixel limit")?;
        let scratch = self.copy_to_scratch(&file, u64::from(photo.width) * u64::from(photo.height) * SCRATCH_BYTES_PER_PIXEL).await?;
        let Converted { preview, web: (content, content_type) } = vips.convert(scratch.path(), INPUT, header).await?;
        file.web = Some(FileRendition { content_type: content_type.into(), parts: self.write_parts(id, content).await? });
        self.write_preview(&mut file, preview).await?;
        let touched: Vec<_> = all_parts(&file).collect();
        let add = |current: &mut FileRecord| {
            if current.web.is_none() {
                add_preview(current, &file);
                current.web.clone_from(&file.web);
                current.content_type.clone_from(&photo.content_type);
                current.animated |= photo.animated;
            }
        };
        Ok(Some(self.commit(id, &touched, add).await?))
    }
}
