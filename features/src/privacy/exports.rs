//! Export requests, and the job that builds and stores each archive. An interrupted job starts over.

use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join;
use schema::error::RequestError;
use schema::record::ExportRow;
use schema::rest::{DataExport, ExportState};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{ErrorCode, FileId, UserId};
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::export_content::{Content, Progress, add_json};
use super::{archive, index, is_erased};
use crate::files::Files;
use crate::jobs::{self, Handler, Job, Queue};
use crate::platform::lifecycle::PersonalData;
use crate::platform::rows;
use crate::platform::zip::ZipStream;
use crate::{Host, now_ms};

const KEEP_MS: u64 = 7 * 86_400_000;
const ATTEMPTS: u32 = 5;
/// Archives that one node builds at a time. Each needs its size in temporary disk space.
const CONCURRENCY: usize = 2;
const REPORT_EVERY: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Request {
    user: UserId,
    at: u64,
}

#[derive(Clone)]
pub struct Exports {
    host: Host,
    queue: Queue,
    files: Files,
    personal_data: Arc<[Arc<dyn PersonalData>]>,
    temporary_directory: PathBuf,
}

impl Exports {
    pub fn new(host: Host, files: Files, personal_data: Vec<Arc<dyn PersonalData>>, temporary_directory: PathBuf) -> Self {
        let queue = Queue::new(host.clone(), "exports");
        Self { host, queue, files, personal_data: personal_data.into(), temporary_directory }
    }

    /// Builds archives until the future is dropped.
    pub async fn work(self) {
        jobs::run(self.queue.clone(), self).await;
    }

    /// Starts an export unless one is running.
    pub async fn start(&self, user: UserId) -> Result<DataExport, RequestError> {
        if is_erased(&self.host, user).await? {
            return Err(ErrorCode::NotFound.into());
        }
        self.files.require_storage().await?;
        let previous = self.load(user).await?;
        if previous.state != ExportState::Running {
            let request = Request { user, at: now_ms().max(previous.requested_at + 1) };
            self.queue.schedule(0, to_msgpack(&request)).await?;
            self.begin(request).await?;
        }
        self.status(user).await
    }

    pub async fn status(&self, user: UserId) -> Result<DataExport, RequestError> {
        let ExportRow { state, percent, file, size, expires_at, .. } = self.load(user).await?;
        let status = DataExport { state, percent, size: None, expires_at: None, url: None };
        let Some(file) = file.filter(|_| state == ExportState::Ready) else { return Ok(status) };
        match self.files.download_url(file).await {
            Ok(url) => Ok(DataExport { size: Some(size), expires_at: Some(expires_at), url: Some(url), ..status }),
            Err(error) if error.code == ErrorCode::NotFound => Ok(DataExport { state: ExportState::None, percent: 0, ..status }),
            Err(error) => Err(error),
        }
    }

    async fn load(&self, user: UserId) -> Result<ExportRow, store::Error> {
        rows::load(&self.host, no_export(user)).await
    }

    /// Records the request unless a later one is recorded. The job calls it too, in case the requester stopped after scheduling.
    async fn begin(&self, request: Request) -> Result<ExportRow, store::Error> {
        let begin = |row: &mut ExportRow| {
            if row.requested_at < request.at {
                (row.requested_at, row.state, row.percent) = (request.at, ExportState::Running, 0);
            }
        };
        Ok(rows::edit(&self.host, no_export(request.user), begin).await?.1)
    }

    /// Returns false if the request is no longer the running one.
    async fn update(&self, request: Request, change: impl Fn(ExportRow) -> ExportRow) -> Result<bool, store::Error> {
        let apply = move |row: &mut ExportRow| {
            let is_running = (row.requested_at, row.state) == (request.at, ExportState::Running);
            if is_running {
                *row = change(row.clone());
            }
            Ok(is_running)
        };
        rows::modify(&self.host, no_export(request.user), apply).await
    }

    /// Returns the stored archive and its size.
    async fn build(&self, user: UserId, progress: &Progress, expires_at: u64) -> anyhow::Result<(FileId, u64)> {
        let (sender, chunks) = mpsc::channel(4);
        let write = async {
            let mut zip = ZipStream::new(sender);
            for data in self.personal_data.iter() {
                let value = data.export(user).await.with_context(|| format!("cannot export `{}`", data.name()))?;
                if !value.is_null() {
                    add_json(&mut zip, &format!("{}.json", data.name()), &value).await?;
                }
            }
            Content { host: &self.host, files: &self.files, user, progress }.write(&mut zip).await?;
            zip.finish().await
        };
        let (written, spooled) = join(Box::pin(write), archive::spool(self.temporary_directory.clone(), chunks)).await;
        // A full disk also stops the writer, so the spool's error is the cause.
        let (size, content) = spooled?;
        written?;
        Ok((self.files.store_archive(user, "hubbub-export.zip", size, content, expires_at).await?, size))
    }

    async fn build_with_progress(&self, request: Request, expires_at: u64) -> anyhow::Result<(FileId, u64)> {
        let progress = Progress::default();
        let (building, built) = oneshot::channel::<()>();
        let build = async {
            let _building = building;
            Box::pin(self.build(request.user, &progress, expires_at)).await
        };
        let report = async {
            let mut built = pin!(built);
            let mut reported = 0;
            while timeout(REPORT_EVERY, &mut built).await.is_err() {
                let percent = progress.percent();
                if percent != reported && self.update(request, move |row| ExportRow { percent, ..row }).await.is_ok() {
                    reported = percent;
                }
            }
        };
        join(build, report).await.0
    }
}

fn no_export(user: UserId) -> ExportRow {
    ExportRow { user, requested_at: 0, state: ExportState::None, percent: 0, file: None, size: 0, expires_at: 0 }
}

impl Handler for Exports {
    const TIMEOUT: Duration = Duration::from_secs(12 * 3_600);

    fn concurrency(&self) -> usize {
        CONCURRENCY
    }

    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let request: Request = from_msgpack(&job.payload)?;
        if is_erased(&self.host, request.user).await? {
            return Ok(());
        }
        let row = self.begin(request).await?;
        if (row.requested_at, row.state) != (request.at, ExportState::Running) {
            return Ok(());
        }
        if let Some(previous) = row.file {
            self.files.remove(previous).await?;
        }
        index::catch_up(&self.host).await?;
        let expires_at = now_ms() + KEEP_MS;
        match self.build_with_progress(request, expires_at).await {
            Ok((file, size)) => {
                let ready = move |row| ExportRow { state: ExportState::Ready, percent: 100, file: Some(file), size, expires_at, ..row };
                if !self.update(request, ready).await? {
                    self.files.remove(file).await?;
                }
            }
            Err(error) if job.attempt + 1 < ATTEMPTS => return Err(error),
            Err(error) => {
                tracing::error!(user = %request.user, error = format!("{error:#}"), "data export failed");
                self.queue.persistent_failures().increment(1);
                self.update(request, |row| ExportRow { state: ExportState::Failed, ..row }).await?;
            }
        }
        Ok(())
    }
}
