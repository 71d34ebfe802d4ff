//! Applies local changes to the room.

use std::collections::BTreeSet;
use std::fs::File;
use std::os::unix::fs::FileExt;

use anyhow::{Context, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use features::files::path::file_name;
use reqwest::{Method, RequestBuilder, Response};
use schema::rest::{AddFileVersion, FileVersion};
use schema::{ErrorCode, FileId};

use super::api::{has_code, is_outage};
use super::engine::{Engine, Pass, RemoteFile, conflict_name};
use super::scan::{Changed, LocalFile, parents};
use super::state::Synced;

const CHUNK_BYTES: u64 = 4 << 20;
/// With `--watch`, a file must be left alone for this long, so that one save makes one version.
const QUIET_MS: u64 = 700;

impl Engine {
    pub async fn upload(&mut self, path: &str, pass: &Pass) -> anyhow::Result<()> {
        let local = &pass.local.files[path];
        let hash = &pass.hashes[path];
        let replaces = pass.remote.get(path).map(|remote| remote.file);
        let reused = match pass.deleted.get(hash) {
            Some(&file) => unless_refused(self.add_version(path, Some(file), replaces).await)?.map(|number| (file, number)),
            None => None,
        };
        let (file, number) = match reused {
            Some(reused) => reused,
            None => {
                let file = self.send_content(path, local, hash).await?;
                let number = self.add_version(path, Some(file), replaces).await?;
                self.state.uploads.remove(hash);
                (file, number)
            }
        };
        self.state.files.insert(path.to_owned(), Synced { file, number, hash: hash.clone(), stamp: None });
        self.report.change("uploaded", path);
        Ok(())
    }

    pub(crate) async fn delete_remote(&mut self, path: &str, pass: &Pass) -> anyhow::Result<()> {
        // Some editors save by deleting and recreating.
        self.check_absent(path, pass)?;
        self.add_version(path, None, Some(pass.remote[path].file)).await?;
        self.report.change("deleted", path);
        Ok(())
    }

    /// A room can have both `a` and `a/b`, but a disk cannot. The file gets a conflict name, the same one from every client.
    pub(crate) async fn separate_files_from_directories(&mut self, pass: &mut Pass) -> anyhow::Result<()> {
        let directories = pass.remote.keys().map(String::as_str).flat_map(parents);
        let clashes: BTreeSet<String> = directories.filter(|path| pass.remote.contains_key(*path)).map(str::to_owned).collect();
        for path in clashes {
            let result = self.rename_remote(&path, pass).await;
            self.record(pass, path, result)?;
        }
        Ok(())
    }

    async fn rename_remote(&mut self, path: &str, pass: &mut Pass) -> anyhow::Result<()> {
        let remote = pass.remote[path];
        let renamed = conflict_name(path, remote.file);
        let number = self.add_version(&renamed, Some(remote.file), None).await?;
        self.add_version(path, None, Some(remote.file)).await?;
        self.report.change("conflict", &renamed);
        pass.remote.remove(path);
        pass.remote.insert(renamed, RemoteFile { number, ..remote });
        Ok(())
    }

    /// Frees their quota. The server refuses to cancel an upload that did become a version.
    pub(crate) async fn cancel_unused_uploads(&mut self) -> anyhow::Result<()> {
        while let Some((_, file)) = self.state.uploads.pop_first() {
            let request = self.tus(Method::DELETE, Some(file));
            unless_refused(self.api.send(request).await)?;
        }
        Ok(())
    }

    /// Returns the version's number.
    async fn add_version(&mut self, path: &str, file: Option<FileId>, replaces: Option<FileId>) -> anyhow::Result<u64> {
        let body = AddFileVersion { path: path.to_owned(), file, replaces };
        let request = self.api.request(Method::POST, &format!("/v1/rooms/{}/folder/versions", self.room)).json(&body);
        Ok(self.api.json::<FileVersion>(request).await?.number)
    }

    /// Sends only bytes that were read while the file was unchanged, so a version is never a mix of two contents.
    async fn send_content(&mut self, path: &str, local: &LocalFile, hash: &str) -> anyhow::Result<FileId> {
        let is_being_written = self.is_watching && local.stamp.was_written_within(QUIET_MS);
        ensure!(!is_being_written, Changed);
        let absolute = self.directory.root.join(&local.location);
        let size = local.stamp.size;
        local.stamp.verify(&absolute)?;
        let source = File::open(&absolute)?;
        let (file, mut offset) = self.start_upload(path, size, hash).await?;
        while offset < size {
            self.report.transfer(path, offset, size);
            let mut chunk = vec![0_u8; CHUNK_BYTES.min(size - offset) as usize];
            let read = source.read_exact_at(&mut chunk, offset);
            local.stamp.verify(&absolute)?;
            read?;
            let request = self.tus(Method::PATCH, Some(file)).header("content-type", "application/offset+octet-stream");
            let stored: u64 = match self.api.send(request.header("upload-offset", offset).body(chunk)).await {
                // An earlier attempt delivered some of the chunk.
                Err(error) if has_code(&error, ErrorCode::OutOfOrder) => self.stored_offset(file).await?,
                response => header(&response?, "upload-offset")?.parse()?,
            };
            ensure!(stored > offset, "the upload makes no progress");
            offset = stored;
        }
        Ok(file)
    }

    /// Resumes an upload of the same content if there is one. Returns the upload and its offset.
    async fn start_upload(&mut self, path: &str, size: u64, hash: &str) -> anyhow::Result<(FileId, u64)> {
        if let Some(file) = self.state.uploads.get(hash).copied()
            && let Some(offset) = unless_refused(self.stored_offset(file).await)?
        {
            return Ok((file, offset));
        }
        let pairs = [("room", self.room.to_string()), ("filename", file_name(path).to_owned()), ("exact", "true".to_owned())];
        let metadata = pairs.map(|(key, value)| format!("{key} {}", STANDARD.encode(value))).join(",");
        let request = self.tus(Method::POST, None).header("upload-length", size).header("upload-metadata", metadata);
        let response = self.api.send(request.header("content-length", "0")).await?;
        let file: FileId = file_name(header(&response, "location")?).parse()?;
        self.state.uploads.insert(hash.to_owned(), file);
        if size > CHUNK_BYTES {
            self.state.save(&self.directory)?;
        }
        Ok((file, 0))
    }

    async fn stored_offset(&mut self, file: FileId) -> anyhow::Result<u64> {
        let request = self.tus(Method::HEAD, Some(file));
        let response = self.api.send(request).await?;
        Ok(header(&response, "upload-offset")?.parse()?)
    }

    fn tus(&self, method: Method, file: Option<FileId>) -> RequestBuilder {
        let path = file.map_or_else(|| "/v1/uploads".to_owned(), |file| format!("/v1/uploads/{file}"));
        self.api.request(method, &path).header("tus-resumable", "1.0.0")
    }
}

/// Turns a refusal into `None`. An outage stays an error.
fn unless_refused<T>(result: anyhow::Result<T>) -> anyhow::Result<Option<T>> {
    match result {
        Err(error) if is_outage(&error) => Err(error),
        result => Ok(result.ok()),
    }
}

fn header<'a>(response: &'a Response, name: &str) -> anyhow::Result<&'a str> {
    response.headers().get(name).and_then(|value| value.to_str().ok()).with_context(|| format!("the response has no {name} header"))
}
