//! Applies the room's changes to the directory.

use std::fs::{self, Permissions};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use reqwest::Method;
use schema::rest::FileInfo;
use uuid::Uuid;

use super::api::ApiError;
use super::engine::{Engine, Pass, RemoteFile, conflict_name};
use super::scan;
use super::state::Synced;

impl Engine {
    /// With `is_edited`, a local file that differs is kept under a conflict name.
    pub async fn download(&mut self, path: &str, pass: &mut Pass, is_edited: bool) -> anyhow::Result<()> {
        let remote = pass.remote[path];
        let location = pass.local.locate(path);
        let fetched = match pass.trashed.remove(&remote.file) {
            Some(trashed) => trashed,
            None => self.fetch(path, remote).await?,
        };
        let hash = scan::hash(&self.directory.root.join(&fetched)).await?;
        if pass.hashes.get(path) == Some(&hash) {
            fs::remove_file(self.directory.root.join(&fetched))?;
        } else {
            if pass.hashes.contains_key(path) {
                self.replace(path, &fetched, pass, is_edited).await?;
            } else {
                self.check_absent(path, pass)?;
                self.directory.clear_abandoned(&location, pass.started_ms)?;
                self.directory.rename(&fetched, &location)?;
            }
            self.report.change("downloaded", path);
        }
        self.state.files.insert(path.to_owned(), Synced { file: remote.file, number: remote.number, hash, stamp: None });
        Ok(())
    }

    pub(crate) async fn delete_local(&mut self, path: &str, pass: &mut Pass) -> anyhow::Result<()> {
        let local = &pass.local.files[path];
        local.stamp.verify(&self.directory.root.join(&local.location))?;
        let trashed = self.directory.trash(&local.location, pass.started_ms)?;
        if !self.rescue_late_edit(path, &trashed, pass).await? {
            self.directory.remove_empty_parents(&local.location);
            pass.trashed.insert(self.state.files[path].file, trashed);
            self.report.change("trashed", path);
        }
        Ok(())
    }

    async fn replace(&mut self, path: &str, fetched: &Path, pass: &Pass, is_edited: bool) -> anyhow::Result<()> {
        let local = &pass.local.files[path];
        let absolute = self.directory.root.join(&local.location);
        local.stamp.verify(&absolute)?;
        // Not every file system has permissions.
        let _ = fs::set_permissions(
            self.directory.root.join(fetched),
            Permissions::from_mode(absolute.metadata()?.permissions().mode() & 0o777),
        );
        if is_edited {
            self.keep_conflict(path, &local.location, pass)?;
            return self.directory.rename(fetched, &local.location);
        }
        let trashed = self.directory.trash(&local.location, pass.started_ms)?;
        let placed = self.directory.rename(fetched, &local.location);
        // A number that did not rise means that the room no longer has the local version.
        if !self.rescue_late_edit(path, &trashed, pass).await? && pass.remote[path].number > self.state.files[path].number {
            self.directory.thin_trash(&trashed, &local.location);
        }
        placed
    }

    /// Takes a file back out of the trash if it was written to just before it was moved there.
    async fn rescue_late_edit(&mut self, path: &str, trashed: &Path, pass: &Pass) -> anyhow::Result<bool> {
        let is_edited = scan::hash(&self.directory.root.join(trashed)).await? != pass.hashes[path];
        if is_edited {
            self.keep_conflict(path, trashed, pass)?;
        }
        Ok(is_edited)
    }

    fn keep_conflict(&mut self, path: &str, from: &Path, pass: &Pass) -> anyhow::Result<()> {
        let copy = conflict_name(path, Uuid::new_v4());
        self.directory.rename(from, &pass.local.locate(&copy))?;
        self.report.change("conflict", &copy);
        Ok(())
    }

    /// Returns the path of a complete, durable copy.
    async fn fetch(&mut self, path: &str, remote: RemoteFile) -> anyhow::Result<PathBuf> {
        let info: FileInfo = self.api.get(&format!("/v1/files/{}", remote.file)).await?;
        let request = self.api.request(Method::GET, &info.url);
        let mut response = self.api.send(request).await?;
        let (temporary, mut file) = self.directory.start_download()?;
        let mut received = 0_u64;
        while received <= remote.size
            && let Some(chunk) = response.chunk().await.map_err(ApiError::from)?
        {
            // A full disk must get its space back.
            file.write_all(&chunk).or_else(|error| file.set_len(0).and(Err(error)))?;
            received += chunk.len() as u64;
            self.report.transfer(path, received, remote.size);
        }
        ensure!(received == remote.size, "the download has {received} bytes instead of {}", remote.size);
        file.sync_all()?;
        Ok(temporary)
    }
}
