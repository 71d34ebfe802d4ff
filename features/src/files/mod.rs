//! Attachments, room folders, profile and room pictures, custom emoji and stickers.
//!
//! A file's record is the source of truth and changes only by conditional writes. Content is stored before a record names it and
//! deleted before the record goes. Every upload starts with an expiry job, which cleans up after any crash.
//!
//! Methods check no permissions unless they say so.

mod assets;
mod check;
mod claims;
mod conversion;
mod finish;
mod folder;
mod health;
mod hold;
mod links;
mod location;
mod location_backfill;
mod messages;
mod name;
mod permits;
mod personal;
mod photo;
mod plaintext;
mod quota;
mod removal;
mod rows;
mod scratch;
mod telemetry;
mod upload;
mod video;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use aws_lc_rs::hmac;
use futures_util::FutureExt;
pub use media::picture::Vips;
pub use media::storage::{Bucket, ByteStream, PartName, Storage};
pub use media::video::Ffmpeg;
use schema::error::RequestError;
use schema::{ErrorCode, FileId};
use tokio::sync::Mutex;
use tokio::task::JoinSet;

pub use check::absent_files;
pub use check::{Defects, StorageCheck, check_storage, confirm_defect, defect, lasting_parts};
pub use claims::require_unshared;
pub use folder::ignore::IgnoreRules;
pub use folder::path;
pub use health::is_known_storage;
pub use links::{Content, Variant};
pub use plaintext::{EncryptionReport, encrypt_files, require_own_plaintext};
pub use upload::{Destination, NewUpload, is_archive};

use crate::platform::fault::Fault;
use crate::platform::shares::FairSemaphore;
use crate::{Host, feed, jobs};

pub struct Settings {
    /// `None` in a cluster without shared storage.
    pub storage: Option<Storage>,
    pub link_secret: [u8; 32],
    pub link_s: u64,
    pub file_bytes_max: u64,
    /// 0 means unlimited.
    pub user_bytes_max: u64,
    pub upload_expiry_ms: u64,
    pub images_parallel: usize,
    pub ffmpeg: Option<Ffmpeg>,
    /// An absolute path for the working files of ffmpeg and libvips, and the space to leave free on its disk.
    pub scratch_dir: PathBuf,
    pub reserve_bytes: u64,
}

#[derive(Clone)]
pub struct Files(Arc<Inner>);

struct Inner {
    host: Host,
    settings: Settings,
    link_key: hmac::Key,
    fault: Fault,
    /// The outcome of the last write. Unlike `fault`, it stops no work.
    write_fault: Fault,
    last_write_bytes: AtomicUsize,
    uploads: permits::UploadPermits,
    images: FairSemaphore,
    vips: Option<Vips>,
    location_locks: [Arc<Mutex<()>>; location::LOCKS],
    expiry_jobs: jobs::Queue,
    location_jobs: jobs::Queue,
    photo_jobs: jobs::Queue,
    video_jobs: jobs::Queue,
}

impl Files {
    pub fn start(host: Host, settings: Settings, vips: Option<Vips>, tasks: &mut JoinSet<()>) -> Self {
        let files = Self(Arc::new(Inner {
            vips,
            location_locks: Default::default(),
            link_key: hmac::Key::new(hmac::HMAC_SHA256, &settings.link_secret),
            fault: Fault::default(),
            write_fault: Fault::default(),
            last_write_bytes: AtomicUsize::new(0),
            uploads: permits::UploadPermits::default(),
            images: FairSemaphore::new("images", settings.images_parallel),
            expiry_jobs: jobs::Queue::new(host.clone(), "file_expiry"),
            location_jobs: jobs::Queue::new(host.clone(), "locations"),
            photo_jobs: jobs::Queue::new(host.clone(), "photos"),
            video_jobs: jobs::Queue::new(host.clone(), "videos"),
            host: host.clone(),
            settings,
        }));
        telemetry::register();
        if let Some(storage) = files.0.settings.storage.clone() {
            tasks.spawn(files.clone().watch_storage(storage).boxed());
            tasks.spawn(feed::run(host, messages::Tracker::new(files.clone()), feed::Limits::default()).boxed());
            tasks.spawn(jobs::run(files.0.expiry_jobs.clone(), removal::Expiry(files.clone())).boxed());
            tasks.spawn(location_backfill::run(files.clone()).boxed());
            for queue in [&files.0.photo_jobs, &files.0.video_jobs] {
                tasks.spawn(jobs::run(queue.clone(), conversion::Converter::new(files.clone(), queue.clone())).boxed());
            }
        }
        files
    }

    pub fn file_bytes_max(&self) -> u64 {
        self.0.settings.file_bytes_max
    }

    fn storage(&self) -> Result<&Storage, RequestError> {
        let missing = "this cluster has no file storage; the operator must set `files.s3_bucket` or a shared `files.dir`";
        self.0.settings.storage.as_ref().ok_or_else(|| RequestError::new(ErrorCode::Forbidden, missing))
    }
}

/// Logs the cause, which may name paths and hosts, and returns what the caller may see.
fn storage_error(file: FileId, error: io::Error) -> RequestError {
    tracing::warn!(%file, error = crate::outbound::shorten_s3_error(&error.to_string()), "file storage failed");
    let kind = match error.kind() {
        io::ErrorKind::NotFound => "missing",
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => "damaged",
        io::ErrorKind::StorageFull => "full",
        _ => "unavailable",
    };
    telemetry::errors(kind).increment(1);
    match error.kind() {
        io::ErrorKind::StorageFull => RequestError::new(ErrorCode::ReadOnly, "the server has no disk space for this file"),
        _ => health::unavailable(),
    }
}
