//! Writes a backup: the store's rows first, and then the files that those rows name.

use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use features::files::{PartName, Storage, confirm_defect, defect, is_known_storage};
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use hubbub_config::{Backend, Config};
use schema::FileId;
use schema::record::{FileRecord, FileState, Record};
use store::encryption::Encrypted;
use store::identity::StoreIdentity;
use store::{Records, retry_bulk};
use uuid::Uuid;

use super::destination::{Destination, previous_index};
use super::index::{self, Checksum, Index};
use super::location::Staging;
use super::plan::Plan;
use super::storage::{DIRECTORY, existing_storage};
use super::{Backup, LedgerKeeper, Location, MANIFEST, PARALLEL_PARTS, Progress, Report, Request, STORE_FILES, require_all, status};

const NO_STORAGE: &str = "the data includes files, but their storage was not found; mount it, or restart this process with the nodes' \
    files.dir or files.s3_bucket, or with files.backup = false";
const INCOMPLETE_COPY: &str = "the store holds a copy that is incomplete or failed its verification; run `hubbub store copy` or \
    `hubbub restore` again, or back up its source";

#[derive(Clone)]
pub struct Backups {
    rows: Backup,
    config: Arc<Config>,
    /// The current data, which tells a lost file from one that was deleted during the backup.
    records: Option<Arc<dyn Records>>,
    is_decrypted: bool,
}

impl Backups {
    pub fn new(rows: Backup, records: Option<Arc<dyn Records>>, config: &Config) -> Self {
        Staging::remove_abandoned(&config.node.data_dir);
        Self { rows, config: Arc::new(config.clone()), records, is_decrypted: true }
    }

    /// For a store process, which does not decrypt its records, and whose own data directory never holds the nodes' files.
    pub fn of_store_process(rows: Backup, records: Option<Arc<dyn Records>>, config: &Config, data_dir: &Path) -> Self {
        let mut config = config.clone();
        (config.store.backend, config.node.data_dir) = (Backend::Remote, data_dir.to_owned());
        Self { is_decrypted: false, ..Self::new(rows, records, &config) }
    }

    pub async fn create(&self, request: &Request) -> anyhow::Result<Report> {
        let identity = match &self.records {
            Some(records) => StoreIdentity::read(&**records).await?,
            None => None,
        };
        // A status row in an empty store or an incomplete copy would fail a copy's verification.
        anyhow::ensure!(identity.as_ref().is_none_or(|(identity, _)| identity.is_complete()), INCOMPLETE_COPY);
        let attempt = status::Attempt(self.records.clone().filter(|_| !request.is_temporary && identity.is_some()));
        let result = self.write(request).boxed().await;
        attempt.finish(result.as_ref().is_ok_and(|report| report.missing.is_empty())).await;
        let mut report = result?;
        if let Some(keeper) = self.ledger_keeper().filter(|_| !request.is_temporary && !matches!(request.to, Location::Stream(_)))
            && let Err(error) = keeper.start_beside(&request.to, &self.service(request)).boxed().await
        {
            report.warnings.push(format!("later erasures will not be recorded beside this backup: {error:#}"));
        }
        Ok(report)
    }

    /// `None` without access to the current data.
    pub fn ledger_keeper(&self) -> Option<LedgerKeeper> {
        Some(LedgerKeeper::new(self.records.clone()?, self.config.clone()))
    }

    fn service(&self, request: &Request) -> hubbub_config::Backup {
        request.s3.clone().or(self.config.backup_service())
    }

    async fn write(&self, request: &Request) -> anyhow::Result<Report> {
        let s3 = self.service(request);
        let previous = match &request.previous {
            Some(previous) => previous_index(&request.to, previous, &s3).await?,
            None => Index::default(),
        };
        let open = Destination::open(&request.to, &s3, self.config.store.reserve_bytes);
        let Location::Path(path) = &request.to else {
            let destination = open.await?;
            let staging = Staging::new(&self.config.node.data_dir)?;
            let rows = self.write_rows(&staging.path()).await?;
            return self.complete(&staging.path(), rows, destination, previous, request).await;
        };
        let rows = self.write_rows(path).await?;
        let result = self.complete(path, rows, open.await?, previous, request).await;
        if result.is_err() {
            // The directory was empty, and the next attempt needs it to be.
            let _ = tokio::fs::remove_dir_all(path.join(DIRECTORY)).await;
            for name in STORE_FILES.into_iter().chain([index::NAME]) {
                let _ = tokio::fs::remove_file(path.join(name)).await;
            }
        }
        result
    }

    /// Returns the store's manifest, which is withheld until the files are there.
    async fn write_rows(&self, to: &Path) -> anyhow::Result<(String, Report)> {
        let rows = (self.rows)(to.to_owned());
        let to = to.to_owned();
        // The store finishes its part even if the command is interrupted, so the manifest must be removed in that case too.
        let write = async move {
            let summary = rows.await?;
            let manifest = tokio::fs::read_to_string(to.join(MANIFEST)).await?;
            tokio::fs::remove_file(to.join(MANIFEST)).await?;
            tokio::fs::File::open(to).await?.sync_all().await?;
            Ok((manifest, Report { rows: summary.rows, bytes: summary.bytes, ..Report::default() }))
        };
        features::task::spawn(write).await?
    }

    async fn complete(
        &self,
        rows: &Path,
        (manifest, mut report): (String, Report),
        to: Destination,
        previous: Index,
        request: &Request,
    ) -> anyhow::Result<Report> {
        to.put_store_files(rows).await.context("cannot write the backup")?;
        let mut index = Index { is_omitted: !self.config.files.backup, ..Index::default() };
        if let Some(keeper) = self.ledger_keeper() {
            index.restored_installation = keeper.restored_installation().await?;
        }
        let mut plan = if index.is_omitted { Plan::default() } else { Plan::read(rows, &self.config).await? };
        if let Some(source) = self.open_source(&mut plan, &mut index, request.allow_missing).await? {
            let is_encrypted = plan.is_encrypted();
            if let Some(location) = &request.previous {
                let names = plan.parts.iter().map(|(name, _)| name.object(is_encrypted));
                let shared: Vec<_> = names.filter_map(|name| previous.objects.get(&name).map(|checksum| (name, *checksum))).collect();
                let offered = shared.len();
                index.objects.extend(to.reuse(location, shared).await?);
                if index.objects.len() < offered {
                    report
                        .warnings
                        .push(format!("some files were copied again, because {location} lacks them or is on another file system"));
                }
                report.reused_bytes = index.objects.values().map(|checksum| checksum.bytes).sum();
                plan.parts.retain(|(name, _)| !index.objects.contains_key(&name.object(is_encrypted)));
            }
            self.copy_parts(&plan, &source, &to, &mut index).await.context("cannot copy the files")?;
        }
        if !request.allow_missing {
            require_all(&index.missing).context("no backup was written")?;
        }
        index.is_unchecked = !plan.opaque.is_empty();
        let json = serde_json::to_vec(&index)?;
        let manifest = format!("{manifest}{}\n", index::manifest_line(&json));
        to.put(index::NAME, json.into()).await?;
        to.finish(manifest).await?;
        report.warnings.extend(plan.warnings());
        let is_plain = |object: &String| PartName::of_object(object).is_some_and(|name| name.object(false) == *object);
        if plan.is_encrypted() && index.objects.keys().any(is_plain) {
            report.warnings.push("the backup holds unencrypted files; run `hubbub store encrypt-files`, and back up again".into());
        }
        report.bytes += index.objects.values().map(|checksum| checksum.bytes).sum::<u64>();
        Ok(Report { files: index.files(), missing: index.missing, ..report })
    }

    /// Opens the file storage if there is anything to copy, and notes the files that it cannot have.
    async fn open_source(&self, plan: &mut Plan, index: &mut Index, allow_missing: bool) -> anyhow::Result<Option<Storage>> {
        if plan.parts.is_empty() && plan.opaque.is_empty() {
            return Ok(None);
        }
        let missing = |file| (file, "missing".to_owned());
        let Some(source) = existing_storage(&self.config)? else {
            anyhow::ensure!(allow_missing, NO_STORAGE);
            index.missing.extend(plan.files().into_iter().map(missing));
            return Ok(None);
        };
        let unlisted = plan.add_listed(&source).await?;
        if let Some(records) = self.records.as_deref().filter(|_| !unlisted.is_empty()) {
            let is_own = is_known_storage(records, &source).await?.unwrap_or(!plan.parts.is_empty());
            for file in unlisted {
                if is_deleted(records, file).await? {
                    index.deleted.insert(file);
                } else if !is_own {
                    index.missing.extend([missing(file)]);
                }
            }
        }
        Ok(Some(plan.unlock(source)))
    }

    async fn copy_parts(&self, plan: &Plan, source: &Storage, to: &Destination, index: &mut Index) -> anyhow::Result<()> {
        let records = self.records.clone().map(|records| match plan.keys.clone().filter(|_| !self.is_decrypted) {
            Some(keys) => Arc::new(Encrypted::new(records, keys)),
            None => records,
        });
        let copies = stream::iter(plan.parts.clone()).map(|part| copy_part(part, source, to, records.as_deref()));
        let mut copies = copies.buffer_unordered(PARALLEL_PARTS).boxed();
        let mut progress = Progress::new("copying");
        let mut bytes = 0;
        while let Some(copied) = copies.try_next().await? {
            match copied {
                Copied::Object(name, checksum) => {
                    bytes += checksum.bytes;
                    index.objects.insert(name, checksum);
                }
                Copied::Defect(name, description) => _ = index.missing.insert(name.file, description),
                Copied::Deleted(file) => _ = index.deleted.insert(file),
                Copied::Replaced => {}
            }
            progress.set(bytes);
        }
        index.objects.retain(|name, _| PartName::of_object(name).is_some_and(|name| !index.deleted.contains(&name.file)));
        Ok(())
    }
}

enum Copied {
    Object(String, Checksum),
    Defect(PartName, String),
    Deleted(Uuid),
    Replaced,
}

/// A record that is encrypted counts as present.
async fn is_deleted(records: &dyn Records, file: Uuid) -> Result<bool, store::Error> {
    let row = retry_bulk(|| records.get(FileRecord::key_of(FileId(file)))).await?;
    Ok(row.is_none_or(|row| FileRecord::decode_row(&row.value).is_ok_and(|file| file.state == FileState::Removing)))
}

async fn copy_part(
    (name, length): (PartName, Option<u32>),
    source: &Storage,
    to: &Destination,
    records: Option<&dyn Records>,
) -> anyhow::Result<Copied> {
    let defect = match source.fetch_part(name, length).await {
        Ok((object, stored)) => {
            let checksum = Checksum::of(&stored);
            to.put(&format!("{DIRECTORY}/{object}"), stored).await?;
            return Ok(Copied::Object(object, checksum));
        }
        Err(error) => defect(error)?,
    };
    let description = match records {
        Some(records) if is_deleted(records, name.file).await? => return Ok(Copied::Deleted(name.file)),
        Some(records) if length.is_some() => retry_bulk(|| confirm_defect(records, name, defect)).await?,
        // A part without a length was listed a moment ago.
        _ => length.map(|_| defect.to_owned()),
    };
    Ok(description.map_or(Copied::Replaced, |description| Copied::Defect(name, description)))
}
