//! Runs sync passes: reads both sides, plans, and executes each step. A path that fails does not stop the others.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context;
use features::files::path::{ATTACHMENTS, normalize, with_suffix};
use schema::rest::{FolderPage, FolderStatus};
use schema::{ErrorCode, FileId, RoomId};

use super::api::{Api, has_code, is_outage};
use super::directory::Directory;
use super::ignore::Ignore;
use super::plan::{self, Missing, Step};
use super::report::Report;
use super::scan::{self, Changed, LocalFile, Scan};
use super::state::State;

/// Ends a sync even if files never stop changing.
const PASSES_MAX: usize = 6;
/// A few server errors may concern single files. More of them end the pass.
const OUTAGES_MAX: usize = 2;
const SAVE_INTERVAL: Duration = Duration::from_secs(2);

pub struct Engine {
    pub api: Api,
    pub room: RoomId,
    pub directory: Directory,
    pub ignore: Ignore,
    pub state: State,
    pub report: Report,
    pub missing: Missing,
    pub is_watching: bool,
}

#[derive(Clone, Copy)]
pub struct RemoteFile {
    pub file: FileId,
    pub number: u64,
    pub size: u64,
}

/// What one pass saw and did. Maps are keyed by path unless they say otherwise.
#[derive(Default)]
pub struct Pass {
    pub started_ms: u64,
    pub revision: String,
    pub remote: BTreeMap<String, RemoteFile>,
    pub local: Scan,
    pub hashes: BTreeMap<String, String>,
    /// The files that this pass deleted from the room, by hash. A local rename reuses them.
    pub deleted: BTreeMap<String, FileId>,
    /// The files that this pass moved to the trash. A remote rename reuses them.
    pub trashed: BTreeMap<FileId, PathBuf>,
    pub failures: BTreeMap<String, String>,
    pub needs_another: bool,
    outages: usize,
}

pub(crate) fn conflict_name(path: &str, id: impl ToString) -> String {
    with_suffix(path, &format!(" (conflict {:.8})", id.to_string()))
}

impl Engine {
    /// Runs passes until one has nothing to do, and returns the last.
    pub async fn sync(&mut self) -> anyhow::Result<Pass> {
        let mut pass = self.pass().await?;
        // The flags apply only to the files that were missing at the start, not to later accidents.
        self.missing = Missing::DeleteUnlessMost;
        for _ in 1..PASSES_MAX {
            if pass.needs_another && !self.is_watching {
                pass = self.pass().await?;
            }
        }
        let skipped = pass.local.skipped.iter().map(|(path, kind)| format!("skipped {path}: it is {kind}"));
        self.report.warn(pass.failures.iter().map(|(path, reason)| format!("cannot sync {path}: {reason}")).chain(skipped).collect());
        if pass.failures.is_empty() && !pass.needs_another {
            self.report.in_sync(self.state.files.len());
        }
        self.directory.expire_trash()?;
        Ok(pass)
    }

    pub async fn status(&mut self) -> anyhow::Result<FolderStatus> {
        self.api.get(&format!("/v1/rooms/{}/folder/status", self.room)).await.context("cannot read the room's folder")
    }

    pub fn scan(&self) -> anyhow::Result<Scan> {
        let scan = Scan::read(&self.directory.root, &self.ignore);
        self.directory.check_present()?;
        scan.with_context(|| format!("cannot read {}", self.directory.root.display()))
    }

    /// Fails if a file was created at the path since the scan. Only another scan tells it from a name that differs in case.
    pub(crate) fn check_absent(&self, path: &str, pass: &Pass) -> anyhow::Result<()> {
        self.directory.check_present()?;
        let exists = self.directory.root.join(pass.local.locate(path)).is_file() && self.scan()?.files.contains_key(path);
        if exists { Err(Changed.into()) } else { Ok(()) }
    }

    async fn pass(&mut self) -> anyhow::Result<Pass> {
        let FolderStatus { revision, installation } = self.status().await?;
        if installation != self.state.installation {
            // A restored server lacks recent files, which must not look like deletions.
            self.state = State { room: Some(self.room), installation, ..State::default() };
        }
        self.ignore.refresh(&self.directory.root)?;
        // Without state, a path that is included again later is merged like a new one, so neither side's copy is deleted.
        for (path, _) in self.state.files.extract_if(.., |path, _| self.ignore.excludes_file(path)) {
            self.report.change("ignored", &path);
        }
        let remote = self.list_remote().await?;
        let mut pass = Pass { started_ms: features::now_ms(), revision, remote, local: self.scan()?, ..Pass::default() };
        pass.failures.clone_from(&pass.local.failures);
        self.hash_files(&mut pass).await?;
        self.separate_files_from_directories(&mut pass).await?;
        let mut saved = Instant::now();
        for (step, path) in self.plan(&mut pass)? {
            let result = self.execute(step, &path, &mut pass).await;
            self.record(&mut pass, path, result)?;
            if saved.elapsed() > SAVE_INTERVAL {
                self.state.save(&self.directory)?;
                saved = Instant::now();
            }
        }
        if pass.outages == 0 {
            self.cancel_unused_uploads().await?;
        }
        self.state.save(&self.directory)?;
        Ok(pass)
    }

    /// Notes the outcome for one path. Fails if the whole pass must end.
    pub fn record(&self, pass: &mut Pass, path: String, result: anyhow::Result<()>) -> anyhow::Result<()> {
        match result {
            Ok(()) => pass.needs_another = true,
            Err(error) if is_outage(&error) => {
                if pass.outages == OUTAGES_MAX {
                    return Err(error);
                }
                pass.outages += 1;
                pass.needs_another |= self.is_watching;
                pass.failures.insert(path, format!("{error:#}"));
            }
            Err(error) => {
                self.directory.check_present()?;
                let is_race = error.is::<Changed>() || has_code(&error, ErrorCode::NameTaken);
                pass.needs_another |= is_race;
                if !(is_race && self.is_watching) {
                    pass.failures.insert(path, format!("{error:#}"));
                }
            }
        }
        Ok(())
    }

    async fn list_remote(&mut self) -> anyhow::Result<BTreeMap<String, RemoteFile>> {
        let mut files = BTreeMap::new();
        let mut query = String::new();
        loop {
            let page: FolderPage = self.api.get(&format!("/v1/rooms/{}/folder{query}", self.room)).await?;
            for version in page.files {
                // A path from the server is validated before anything is written to it.
                let path = normalize(&version.path).with_context(|| format!("the server listed the invalid path {:?}", version.path))?;
                if let Some(file) = version.file.filter(|_| !self.ignore.excludes_file(&path)) {
                    files.insert(path, RemoteFile { file, number: version.number, size: version.size });
                }
            }
            let Some(cursor) = page.cursor else { return Ok(files) };
            query = format!("?cursor={cursor}");
        }
    }

    async fn hash_files(&mut self, pass: &mut Pass) -> anyhow::Result<()> {
        let mut errors = Vec::new();
        for (path, file) in &pass.local.files {
            match self.hash_file(path, file).await {
                Ok(hash) => drop(pass.hashes.insert(path.clone(), hash)),
                Err(error) => errors.push((path.clone(), error)),
            }
        }
        errors.into_iter().try_for_each(|(path, error)| self.record(pass, path, Err(error)))
    }

    async fn hash_file(&mut self, path: &str, file: &LocalFile) -> anyhow::Result<String> {
        if let Some(synced) = self.state.files.get(path).filter(|synced| synced.stamp == Some(file.stamp)) {
            return Ok(synced.hash.clone());
        }
        self.report.progress("reading", path);
        let absolute = self.directory.root.join(&file.location);
        let is_settled = file.stamp.is_settled();
        let hash = scan::hash(&absolute).await;
        file.stamp.verify(&absolute)?;
        let hash = hash?;
        if let Some(synced) = self.state.files.get_mut(path).filter(|synced| is_settled && synced.hash == hash) {
            synced.stamp = Some(file.stamp);
        }
        Ok(hash)
    }

    fn plan(&mut self, pass: &mut Pass) -> anyhow::Result<Vec<(Step, String)>> {
        if self.missing == Missing::Restore {
            self.state.files.retain(|path, _| pass.local.files.contains_key(path));
        }
        let paths: BTreeSet<&String> = pass.hashes.keys().chain(pass.remote.keys()).chain(self.state.files.keys()).collect();
        let mut steps = Vec::new();
        for path in paths {
            let hash = pass.hashes.get(path);
            let remote = pass.remote.get(path).map(|remote| remote.file);
            if pass.local.covers(path) && hash.is_some() == pass.local.files.contains_key(path) {
                steps.extend(plan::decide(hash, self.state.files.get(path), remote).map(|step| (step, path.clone())));
            } else if remote.is_some() && !pass.local.files.contains_key(path) {
                pass.failures.entry(path.clone()).or_insert_with(|| "its local path is skipped or unreadable".to_owned());
            }
        }
        if self.missing == Missing::DeleteUnlessMost {
            plan::check_deletions(&steps, &self.state.files, &pass.hashes)?;
        }
        steps.sort();
        Ok(steps)
    }

    async fn execute(&mut self, step: Step, path: &str, pass: &mut Pass) -> anyhow::Result<()> {
        match step {
            Step::Upload => return self.upload(path, pass).await,
            Step::Download | Step::Reconcile => return self.download(path, pass, step == Step::Reconcile).await,
            Step::DeleteRemote => self.delete_remote(path, pass).await?,
            Step::DeleteLocal => self.delete_local(path, pass).await?,
            Step::Forget => {}
        }
        // An attachment's file is removed with its message, so a moved attachment must be uploaded again.
        if let Some(synced) = self.state.files.remove(path).filter(|_| !path.starts_with(ATTACHMENTS)) {
            pass.deleted.insert(synced.hash, synced.file);
        }
        Ok(())
    }
}
