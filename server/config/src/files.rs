//! Settings of file storage and media processing.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const GIB: u64 = 1 << 30;

/// Attachments, pictures and custom emoji. A cluster needs an S3 bucket or a shared directory.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Files {
    /// Directory for files. Empty: `files` in `node.data_dir`, with the embedded store only.
    pub dir: PathBuf,
    /// An existing S3 bucket to use instead of a directory.
    pub s3_bucket: String,
    /// URL of an S3-compatible service. Empty: Amazon S3.
    pub s3_endpoint: String,
    /// The bucket's region. Empty: `us-east-1`.
    pub s3_region: String,
    /// Access key id. Empty: the `AWS_*` variables or the instance's role.
    pub s3_access_key: String,
    /// Secret access key. Prefer `HUBBUB_FILES_S3_SECRET_FILE`.
    pub s3_secret: String,
    /// Put the bucket's name in the host name instead of the path.
    pub s3_virtual_hosted: bool,
    /// Largest file, at most 32 GiB.
    pub file_bytes_max: u64,
    /// Storage quota per user. 0: unlimited.
    pub user_bytes_max: u64,
    /// Free disk space that uploads leave for messages, on top of `store.reserve_bytes`.
    pub reserve_bytes: u64,
    /// Time after its last byte at which an upload that was never posted is removed.
    pub upload_expiry_s: u32,
    /// A download link is valid for at least this time and at most twice as long.
    pub link_s: u32,
    /// Images decoded at once, each with up to about 350 MiB.
    pub images_parallel: usize,
    /// Name or path of ffmpeg. If it is empty or not installed, videos get no poster or web version.
    pub ffmpeg: PathBuf,
    /// Name or path of libvips' `vips`. If it is empty or not installed, HEIC, AVIF and TIFF images get no preview.
    pub vips: PathBuf,
    /// Whether `hubbub backup` copies the files. Turn it off if the bucket has its own backup.
    pub backup: bool,
}

impl Default for Files {
    fn default() -> Self {
        Self {
            dir: PathBuf::new(),
            s3_bucket: String::new(),
            s3_endpoint: String::new(),
            s3_region: String::new(),
            s3_access_key: String::new(),
            s3_secret: String::new(),
            s3_virtual_hosted: false,
            file_bytes_max: 4 * GIB,
            user_bytes_max: 20 * GIB,
            reserve_bytes: GIB / 2,
            upload_expiry_s: 24 * 3600,
            link_s: 600,
            images_parallel: 1,
            ffmpeg: "ffmpeg".into(),
            vips: "vips".into(),
            backup: true,
        }
    }
}

impl Files {
    /// Errors: the key, and what to change.
    pub fn check(&self) -> Result<(), (String, String)> {
        let has_bucket = !self.s3_bucket.is_empty();
        let has_endpoint = !self.s3_endpoint.is_empty();
        let problems = [
            (has_bucket && !self.dir.as_os_str().is_empty(), "dir", "set either files.dir or files.s3_bucket"),
            (!has_bucket && (has_endpoint || !self.s3_access_key.is_empty()), "s3_bucket", "is required with the other S3 settings"),
            // A file's list of parts must fit in one row.
            (!(1..=32 * GIB).contains(&self.file_bytes_max), "file_bytes_max", "must be between 1 byte and 32 GiB"),
            (self.upload_expiry_s == 0, "upload_expiry_s", "must be at least 1"),
            (self.link_s == 0, "link_s", "must be at least 1"),
            (!(1..=64).contains(&self.images_parallel), "images_parallel", "must be between 1 and 64"),
        ];
        let first = problems.into_iter().find(|(is_wrong, ..)| *is_wrong);
        first
            .map_or_else(|| super::Backup::like(self).check("files"), |(_, key, problem)| Err((format!("files.{key}"), problem.to_owned())))
    }
}
