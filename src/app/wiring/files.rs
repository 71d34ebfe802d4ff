//! Starts files, pictures and custom emoji.

use std::sync::Arc;

use features::files::{Ffmpeg, Files, Settings, Vips};
use hubbub_backup::storage::open_storage;
use hubbub_config::Config;

use super::context::Wiring;

pub async fn start(cx: &mut Wiring<'_>) -> anyhow::Result<Files> {
    let settings = settings(cx.config, cx.data_key("files"), cx.secret("file links")).await?;
    if settings.storage.is_none() {
        cx.health.add_limitation("files", "uploads, pictures and data exports are off; set files.s3_bucket or a shared files.dir");
    }
    let files = Files::start(cx.host.clone(), settings, Vips::find(&cx.config.files.vips), &mut cx.tasks);
    cx.health.note_while("files", files.health_check());
    cx.personal_data.push(Arc::new(files.clone()));
    cx.room_data.push(Arc::new(files.clone()));
    Ok(files)
}

pub async fn settings(config: &Config, data_key: Option<[u8; 32]>, link_secret: [u8; 32]) -> anyhow::Result<Settings> {
    let storage = open_storage(config)?.map(|storage| storage.with_key(data_key));
    if storage.is_none() {
        tracing::info!("uploads and data exports are disabled; set files.s3_bucket or a shared files.dir");
    }
    let scratch_dir = std::path::absolute(config.node.data_dir.join("converting"))?;
    // A crash during a conversion leaves an unencrypted file here.
    if scratch_dir.exists() {
        tokio::fs::remove_dir_all(&scratch_dir).await?;
    }
    Ok(Settings {
        storage,
        link_secret,
        link_s: config.files.link_s.into(),
        file_bytes_max: config.files.file_bytes_max,
        user_bytes_max: config.files.user_bytes_max,
        upload_expiry_ms: u64::from(config.files.upload_expiry_s) * 1000,
        images_parallel: config.files.images_parallel,
        ffmpeg: Ffmpeg::find(&config.files.ffmpeg),
        scratch_dir,
        reserve_bytes: config.store.reserve_bytes,
    })
}
