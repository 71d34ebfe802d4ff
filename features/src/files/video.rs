//! The job that gives a video its poster and web version. A node converts one video at a time.

use std::path::Path;
use std::time::Duration;

use media::video::{Ffmpeg, OUTPUT_BYTES_MAX, POSTER_TIME, TRANSCODE_TIME};
use schema::FileId;
use schema::record::{FileRecord, FileRendition, FileState};
use tokio::io::AsyncReadExt;
use tokio::sync::Semaphore;

use super::Files;
use super::convert::INPUT;
use super::rows::PART_BYTES;
use crate::jobs::{Handler, Job};

const INPUT_BYTES_MAX: u64 = 2 << 30;
const ATTEMPTS_MAX: u32 = 8;
/// A job that waits longer for its turn is rescheduled, so that waiting does not use up its time limit.
const QUEUE_TIME: Duration = Duration::from_secs(60);

pub struct Converter {
    files: Files,
    ffmpeg: Ffmpeg,
    running: Semaphore,
}

impl Handler for Converter {
    const TIMEOUT: Duration = Duration::from_secs(POSTER_TIME.as_secs() + TRANSCODE_TIME.as_secs() + 600);

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let Ok(_permit) = tokio::time::timeout(QUEUE_TIME, self.running.acquire()).await else {
            self.files.0.video_jobs.schedule(0, job.payload.clone()).await?;
            return Ok(());
        };
        let id = FileId(uuid::Uuid::from_slice(&job.payload)?);
        let is_wanted = |file: &FileRecord| file.state != FileState::Removing && file.web.is_none() && file.size() <= INPUT_BYTES_MAX;
        match self.files.record(id).await?.filter(is_wanted) {
            Some(file) if job.attempt < ATTEMPTS_MAX => Box::pin(self.convert(&file)).await,
            _ => Ok(()),
        }
    }
}

impl Converter {
    pub fn new(files: Files, ffmpeg: Ffmpeg) -> Self {
        Self { files, ffmpeg, running: Semaphore::new(1) }
    }

    async fn convert(&self, file: &FileRecord) -> anyhow::Result<()> {
        let scratch = self.files.copy_to_scratch(file, OUTPUT_BYTES_MAX).await?;
        let (input, output) = (scratch.path().join(INPUT), scratch.path().join("output"));
        if file.preview.is_none() && self.ffmpeg.poster(&input, &output).await.is_ok() {
            self.store_poster(file.clone(), &output).await?;
        }
        if let Err(error) = self.ffmpeg.transcode(&input, &output).await {
            tracing::info!(file = %file.id, %error, "cannot convert a video; serving the original");
            return Ok(());
        }
        self.store_web_version(file, &output).await
    }

    async fn store_poster(&self, mut file: FileRecord, path: &Path) -> anyhow::Result<()> {
        let frame = tokio::fs::read(path).await?;
        let picture = tokio::task::spawn_blocking(move || media::picture::process_attachment(frame)).await??;
        let Some(preview) = picture.and_then(|picture| picture.preview) else { return Ok(()) };
        self.files.write_preview(&mut file, preview).await?;
        let add = |current: &mut FileRecord| {
            (current.preview, current.dimensions, current.placeholder) = (file.preview.clone(), file.dimensions, file.placeholder.clone());
        };
        self.announce(&self.files.commit(file.id, &[], add).await?);
        Ok(())
    }

    async fn store_web_version(&self, file: &FileRecord, path: &Path) -> anyhow::Result<()> {
        let mut source = tokio::fs::File::open(path).await?;
        let mut web = FileRendition { content_type: "video/mp4".into(), parts: Vec::new() };
        loop {
            let mut block = Vec::with_capacity(PART_BYTES);
            if (&mut source).take(PART_BYTES as u64).read_to_end(&mut block).await? == 0 {
                break;
            }
            web.parts.extend(self.files.write_parts(file.id, block).await?);
        }
        let add = |current: &mut FileRecord| current.web = current.web.take().or_else(|| Some(web.clone()));
        self.announce(&self.files.commit(file.id, &web.parts, add).await?);
        Ok(())
    }

    /// The id of a file that is not posted yet must stay secret.
    fn announce(&self, file: &FileRecord) {
        if let Some(room) = file.room.filter(|_| !file.messages.is_empty()) {
            self.files.0.host.signal_room(room, "file", file.id.to_string());
        }
    }
}
