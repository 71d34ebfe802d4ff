//! Gives a video its poster and web version.

use std::path::Path;

use media::video::{Ffmpeg, OUTPUT_BYTES_MAX};
use schema::record::{FileRecord, FileRendition};
use tokio::io::AsyncReadExt;

use super::Files;
use super::conversion::add_preview;
use super::rows::PART_BYTES;
use super::scratch::INPUT;

const INPUT_BYTES_MAX: u64 = 2 << 30;

impl Files {
    /// Adds what the file lacks. A failed poster does not hold up the web version.
    pub(super) async fn convert_video(&self, ffmpeg: &Ffmpeg, file: &FileRecord) -> anyhow::Result<()> {
        if file.size() > INPUT_BYTES_MAX {
            return Ok(());
        }
        let scratch = self.copy_to_scratch(file, OUTPUT_BYTES_MAX).await?;
        let input = scratch.path().join(INPUT);
        let output = scratch.path().join("output");
        let poster = if file.preview.is_none() { self.add_poster(ffmpeg, file.clone(), &input, &output).await } else { Ok(()) };
        if file.web.is_none() {
            ffmpeg.transcode(&input, &output).await?;
            self.store_web_version(file, &output).await?;
        }
        poster
    }

    async fn add_poster(&self, ffmpeg: &Ffmpeg, mut file: FileRecord, input: &Path, output: &Path) -> anyhow::Result<()> {
        ffmpeg.poster(input, output).await?;
        let frame = tokio::fs::read(output).await?;
        let picture = tokio::task::spawn_blocking(move || media::picture::process_attachment(frame)).await??;
        let Some(preview) = picture.and_then(|picture| picture.preview) else { return Ok(()) };
        self.write_preview(&mut file, preview).await?;
        let written = file.preview.as_ref().map(|preview| preview.parts.clone()).unwrap_or_default();
        let add = |current: &mut FileRecord| add_preview(current, &file);
        let converted = self.commit(file.id, &written, add).await?;
        self.announce(converted).await;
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
            web.parts.extend(self.write_parts(file.id, block).await?);
        }
        let add = |current: &mut FileRecord| current.web = current.web.take().or_else(|| Some(web.clone()));
        let converted = self.commit(file.id, &web.parts, add).await?;
        self.announce(converted).await;
        Ok(())
    }
}
