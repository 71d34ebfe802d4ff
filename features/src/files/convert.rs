//! Passes files to system tools, and finishes the images that need one for their preview.

use futures_util::TryStreamExt;
use media::picture::{Converted, Header};
use schema::record::{FileRecord, FileRendition, FileState};
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;

use super::Files;
use crate::Error;

/// The name of the copy in a scratch directory.
pub(super) const INPUT: &str = "input";
const IMAGE_BYTES_MAX: u64 = 512 << 20;
/// libvips may unpack an image to disk.
const SCRATCH_BYTES_PER_PIXEL: u64 = 8;

impl Files {
    /// Fails unless the disk also has room for `output_bytes`.
    pub(super) async fn copy_to_scratch(&self, file: &FileRecord, output_bytes: u64) -> std::io::Result<TempDir> {
        let settings = &self.0.settings;
        tokio::fs::DirBuilder::new().recursive(true).mode(0o700).create(&settings.scratch_dir).await?;
        media::storage::check_space(&settings.scratch_dir, file.size() + output_bytes + settings.reserve_bytes)?;
        let scratch = tempfile::tempdir_in(&settings.scratch_dir)?;
        let (mut copy, mut content) = (tokio::fs::File::create(scratch.path().join(INPUT)).await?, self.read(file));
        while let Some(block) = content.try_next().await? {
            copy.write_all(&block).await?;
        }
        copy.flush().await?;
        Ok(scratch)
    }

    /// `None` if browsers have no way to show the image.
    pub(super) async fn finish_with_vips(&self, file: &FileRecord, header: Header) -> Result<Option<FileRecord>, Error> {
        let mut ready = FileRecord { state: FileState::Ready, content_type: header.content_type.into(), ..file.clone() };
        (ready.dimensions, ready.animated) = (Some((header.width, header.height)), header.animated);
        let _permit = self.0.images.acquire(crate::tenants::share_of(&self.0.host, file.owner).await).await;
        self.add_converted(&mut ready, header).await?;
        if ready.preview.is_none() && header.content_type != "image/avif" {
            return Ok(None);
        }
        self.commit_image(file, &ready).await.map(Some)
    }

    /// Adds a preview and a web version if libvips can make them. The caller must hold an image permit, and commits `file`.
    pub(super) async fn add_converted(&self, file: &mut FileRecord, header: Header) -> Result<(), Error> {
        let Some(vips) = self.0.vips.as_ref().filter(|_| file.size() <= IMAGE_BYTES_MAX) else { return Ok(()) };
        let converted = async {
            let scratch = self.copy_to_scratch(file, u64::from(header.width) * u64::from(header.height) * SCRATCH_BYTES_PER_PIXEL).await?;
            vips.convert(scratch.path(), INPUT, header).await
        };
        match converted.await {
            Ok(Converted { preview, web: (content, content_type) }) => {
                file.web = Some(FileRendition { content_type: content_type.into(), parts: self.write_parts(file.id, content).await? });
                self.write_preview(file, preview).await?;
            }
            Err(error) => tracing::info!(file = %file.id, %error, "cannot convert an image; it gets no preview"),
        }
        Ok(())
    }
}
