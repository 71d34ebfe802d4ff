//! Where a backup is, and where its rows are kept on their way to or from a bucket or a stream.

use std::fmt;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde::{Deserialize, Serialize};
use store::embedded::Lock;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Location {
    /// A directory. A backup that is read may also be a tar file.
    Path(PathBuf),
    /// `prefix` ends with a slash.
    Bucket { name: String, prefix: String },
    /// A tar archive. It is read from standard input, and written to the Unix socket from which the command copies it to its output.
    Stream(PathBuf),
}

impl Location {
    /// Reads a command-line argument: a path, `s3://BUCKET/PREFIX` or `-`.
    pub fn parse(argument: &Path) -> anyhow::Result<Self> {
        let text = argument.to_string_lossy();
        let Some((scheme, rest)) = text.split_once("://") else {
            return Ok(if text == "-" { Self::Stream(PathBuf::new()) } else { Self::Path(std::path::absolute(argument)?) });
        };
        let (name, prefix) = rest.trim_end_matches('/').split_once('/').unwrap_or_default();
        let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        ensure!(scheme.eq_ignore_ascii_case("s3") && is_name, "expected a path, `-` or s3://BUCKET/PREFIX, not {text}");
        Ok(Self::Bucket { name: name.to_owned(), prefix: format!("{prefix}/") })
    }
}

impl fmt::Display for Location {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Path(path) => path.display().fmt(out),
            Self::Bucket { name, prefix } => write!(out, "s3://{name}/{}", prefix.trim_end_matches('/')),
            Self::Stream(_) => out.write_str("the stream"),
        }
    }
}

const STAGING_PREFIX: &str = "backup-staging-";

/// A private directory in the data directory, which is removed on drop.
pub struct Staging {
    directory: tempfile::TempDir,
    _lock: Lock,
}

impl Staging {
    pub fn new(data_dir: &Path) -> anyhow::Result<Self> {
        Self::remove_abandoned(data_dir);
        let private = |path: &Path| DirBuilder::new().recursive(true).mode(0o700).create(path);
        let directory = private(data_dir).and_then(|()| tempfile::TempDir::with_prefix_in(STAGING_PREFIX, data_dir));
        let directory = directory.with_context(|| format!("cannot create a temporary directory in {}", data_dir.display()))?;
        let staging = Self { _lock: Lock::take(directory.path())?, directory };
        private(&staging.path())?;
        Ok(staging)
    }

    pub fn path(&self) -> PathBuf {
        self.directory.path().join("backup")
    }

    /// Removes what killed processes have left, because no erasure would reach it.
    pub(crate) fn remove_abandoned(data_dir: &Path) {
        for entry in std::fs::read_dir(data_dir).into_iter().flatten().flatten() {
            let is_staging = entry.file_name().to_string_lossy().starts_with(STAGING_PREFIX) && entry.path().join("backup").exists();
            if is_staging && Lock::take(&entry.path()).is_ok() {
                let _ = std::fs::remove_dir_all(entry.path());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_needs_a_name_and_a_prefix() {
        let parse = |text: &str| Location::parse(Path::new(text)).ok();
        assert_eq!(parse("s3://chat/daily/1/"), Some(Location::Bucket { name: "chat".into(), prefix: "daily/1/".into() }));
        assert_eq!(["s3://chat", "s3://chat/", "s3:///a", "s3://a b/c", "gs://chat/a"].map(parse), [const { None }; 5]);
    }

    #[test]
    fn only_abandoned_staging_directories_are_removed() {
        let data_dir = tempfile::tempdir().unwrap();
        let (in_use, abandoned) = (Staging::new(data_dir.path()).unwrap(), data_dir.path().join(format!("{STAGING_PREFIX}old/backup")));
        std::fs::create_dir_all(&abandoned).unwrap();
        Staging::remove_abandoned(data_dir.path());
        assert!(in_use.path().exists() && !abandoned.exists());
    }
}
