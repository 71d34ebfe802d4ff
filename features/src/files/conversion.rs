//! The jobs that convert photos and videos with system tools. A node runs one job of each queue at a time.

use std::io::{self, ErrorKind};
use std::time::Duration;

use bytes::Bytes;
use media::video::{POSTER_TIME, TRANSCODE_TIME};
use schema::record::{FileRecord, FileState};
use schema::timing::Backoff;
use schema::{ErrorCode, FileId};
use tokio::time::timeout;

use super::Files;
use super::photo::Photo;
use crate::jobs::{Handler, Job, Queue};

const RUN_TIME: Duration = Duration::from_secs(POSTER_TIME.as_secs() + TRANSCODE_TIME.as_secs() + 600);
/// With the queue's back-off, this outlasts a storage outage of four hours.
const ATTEMPTS_MAX: u32 = 16;
/// Attempts that use up their time are expensive.
const SLOW_PHOTO_ATTEMPTS_MAX: u32 = 10;
const SLOW_VIDEO_ATTEMPTS_MAX: u32 = 3;
/// A tool exits with the same status for a damaged file as for a lack of memory or threads.
const REJECTED_ATTEMPTS_MAX: u32 = 3;
const RESCHEDULE_BACKOFF: Backoff = Backoff::new(Duration::from_secs(5), Duration::from_secs(600));

#[derive(Debug, PartialEq, Eq)]
enum Next {
    /// The attempt counts as a failure of the queue.
    Retry,
    /// A user's damaged or slow file must not raise the operator's alert for failing jobs.
    Reschedule,
    GiveUp,
}

/// A job's payload is the file's id, and for a photo its header as JSON.
pub(super) fn encode(id: FileId, photo: Option<&Photo>) -> Bytes {
    let json = photo.and_then(|photo| serde_json::to_vec(photo).ok()).unwrap_or_default();
    [&id.as_bytes()[..], &json[..]].concat().into()
}

fn decode(payload: &[u8]) -> anyhow::Result<(FileId, Option<Photo>)> {
    let (id, json) = payload.split_at_checked(16).unwrap_or_default();
    let photo = if json.is_empty() { None } else { Some(serde_json::from_slice(json)?) };
    Ok((FileId(uuid::Uuid::from_slice(id)?), photo))
}

/// `attempts` includes the one that has just failed.
fn after_failure(kind: ErrorKind, is_photo: bool, attempts: u32) -> Next {
    let slow_attempts_max = if is_photo { SLOW_PHOTO_ATTEMPTS_MAX } else { SLOW_VIDEO_ATTEMPTS_MAX };
    let (attempts_max, next) = match kind {
        ErrorKind::FileTooLarge => return Next::GiveUp,
        ErrorKind::InvalidData => (REJECTED_ATTEMPTS_MAX, Next::Reschedule),
        ErrorKind::TimedOut => (slow_attempts_max, Next::Reschedule),
        ErrorKind::Interrupted => (slow_attempts_max, Next::Retry),
        _ => (ATTEMPTS_MAX, Next::Retry),
    };
    if attempts < attempts_max { next } else { Next::GiveUp }
}

pub(super) struct Converter {
    files: Files,
    queue: Queue,
}

impl Handler for Converter {
    /// Longer than `RUN_TIME`, so that `run` sees a conversion time out and can give up.
    const TIMEOUT: Duration = RUN_TIME.saturating_mul(2);

    fn concurrency(&self) -> usize {
        1
    }

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let (id, photo) = decode(&job.payload)?;
        if job.attempt >= ATTEMPTS_MAX || self.wanted(id).await?.is_none() {
            return Ok(());
        }
        let has_tool = if photo.is_some() { self.files.0.vips.is_some() } else { self.files.0.settings.ffmpeg.is_some() };
        if !has_tool {
            return self.hand_over(id, job).await;
        }
        let Err(error) = self.attempt(id, photo.as_ref()).await else { return Ok(()) };
        // If the file was removed meanwhile, this also deletes what the attempt has stored.
        if self.files.commit(id, &[], |_| {}).await.is_err_and(|error| error.code == ErrorCode::NotFound) {
            return Ok(());
        }
        let kind = error.downcast_ref::<io::Error>().map_or(ErrorKind::Other, io::Error::kind);
        match after_failure(kind, photo.is_some(), job.attempt + 1) {
            Next::Retry => return Err(error),
            Next::Reschedule => self.queue.reschedule(job, RESCHEDULE_BACKOFF.delay(job.attempt)).await?,
            Next::GiveUp if photo.is_some() => tracing::info!(file = %id, %error, "cannot convert an image; it gets no preview"),
            Next::GiveUp => tracing::info!(file = %id, %error, "cannot convert a video; serving the original"),
        }
        Ok(())
    }
}

impl Converter {
    pub fn new(files: Files, queue: Queue) -> Self {
        Self { files, queue }
    }

    async fn wanted(&self, id: FileId) -> anyhow::Result<Option<FileRecord>> {
        Ok(self.files.record(id).await?.filter(is_wanted))
    }

    /// The owner of the job's next slot may have the tool.
    async fn hand_over(&self, id: FileId, job: &Job) -> anyhow::Result<()> {
        if job.attempt + 1 < ATTEMPTS_MAX {
            self.queue.reschedule(job, Duration::ZERO).await?;
        } else {
            tracing::warn!(file = %id, "cannot convert a file; install libvips and ffmpeg on every node");
        }
        Ok(())
    }

    async fn attempt(&self, id: FileId, photo: Option<&Photo>) -> anyhow::Result<()> {
        timeout(RUN_TIME, Box::pin(self.convert(id, photo))).await.map_err(io::Error::from)?
    }

    async fn convert(&self, id: FileId, photo: Option<&Photo>) -> anyhow::Result<()> {
        let files = &self.files;
        let Some(file) = self.wanted(id).await? else { return Ok(()) };
        match (photo, &files.0.vips, &files.0.settings.ffmpeg) {
            (Some(photo), Some(vips), _) => {
                let permit = files.image_permit(&file).await;
                if let Some(converted) = files.convert_photo(vips, id, photo, permit).await? {
                    files.announce(converted).await;
                }
                Ok(())
            }
            (None, _, Some(ffmpeg)) => files.convert_video(ffmpeg, &file).await,
            _ => Ok(()),
        }
    }
}

impl Files {
    /// Tells clients to read the file's details again. The id of a file that is not posted yet must stay secret.
    pub(super) async fn announce(&self, mut file: FileRecord) {
        let Some(room) = file.room else { return };
        // Members may already show a message that the feed has not reached.
        if file.messages.is_empty()
            && self.find_message(&file, room).await.is_ok()
            && let Ok(Some(current)) = self.record(file.id).await
        {
            file = current;
        }
        if file.messages.is_empty() {
            self.0.host.signal_user(file.owner, "file", file.id.to_string());
        } else {
            self.0.host.signal_room(room, "file", file.id.to_string());
        }
    }
}

pub(super) fn is_wanted(file: &FileRecord) -> bool {
    file.state != FileState::Removing && (file.preview.is_none() || file.web.is_none())
}

/// Copies the preview of `converted`, unless a concurrent attempt has stored one.
pub(super) fn add_preview(file: &mut FileRecord, converted: &FileRecord) {
    if file.preview.is_none() {
        file.preview.clone_from(&converted.preview);
        file.placeholder.clone_from(&converted.placeholder);
        file.dimensions = converted.dimensions;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_survives_storage_and_a_video_has_the_released_format() {
        let id = FileId(uuid::Uuid::new_v4());
        assert_eq!(encode(id, None)[..], id.as_bytes()[..]);
        for photo in [None, Some(Photo::default())] {
            assert_eq!(decode(&encode(id, photo.as_ref())).unwrap(), (id, photo));
        }
        assert!(decode(b"short").is_err());
    }

    #[test]
    fn each_kind_of_failure_has_its_own_attempts_and_only_server_faults_fail_the_queue() {
        for (kind, is_photo, next, attempts_max) in [
            (ErrorKind::InvalidData, true, Next::Reschedule, 3),
            (ErrorKind::TimedOut, true, Next::Reschedule, 10),
            (ErrorKind::TimedOut, false, Next::Reschedule, 3),
            (ErrorKind::Interrupted, false, Next::Retry, 3),
            (ErrorKind::StorageFull, false, Next::Retry, 16),
        ] {
            assert_eq!(after_failure(kind, is_photo, attempts_max - 1), next, "{kind}");
            assert_eq!(after_failure(kind, is_photo, attempts_max), Next::GiveUp, "{kind}");
        }
        assert_eq!(after_failure(ErrorKind::FileTooLarge, false, 1), Next::GiveUp);
    }
}
