//! Reads a backup from a directory, a bucket or a tar archive, and verifies everything that it reads.

use std::io::{self, BufRead, BufReader, IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use bytes::Bytes;
use features::files::{PartName, Storage, defect};
use futures_util::{StreamExt, TryStreamExt, stream};
use hubbub_config::Config;
use schema::future::boxed;
use uuid::Uuid;

use super::index::{Checksum, Index};
use super::location::Staging;
use super::plan::Plan;
use super::storage::{DIRECTORY, open_bucket, open_directory};
use super::{Location, MANIFEST, PARALLEL_PARTS, Progress, Report, STORE_FILES};

/// A backup whose rows are intact.
pub struct Source {
    /// The local directory with the store's files.
    pub directory: PathBuf,
    /// Whether the backup is meant to hold the installation's files.
    pub has_files: bool,
    /// When the backup was taken, as Unix time in milliseconds.
    pub created_at: u64,
    rows: u64,
    objects: Storage,
    prefix: String,
    index: Option<Index>,
    _staging: Option<Staging>,
}

impl Source {
    /// A bucket's rows, and all of an archive, are copied to a temporary directory in `node.data_dir`.
    pub async fn open(from: &Location, config: &Config) -> anyhow::Result<Self> {
        boxed(async move {
            let mut staging = None;
            let mut bucket = None;
            let reserve_bytes = config.store.reserve_bytes;
            let mut stage = || anyhow::Ok(staging.insert(Staging::new(&config.node.data_dir)?).path());
            let directory = match from {
                Location::Path(path) if path.is_dir() || !path.exists() => path.clone(),
                Location::Path(path) => {
                    unpack(std::fs::File::open(path).with_context(|| format!("cannot read {from}"))?, stage()?, reserve_bytes).await?
                }
                Location::Stream(_) => {
                    ensure!(!io::stdin().is_terminal(), "`-` reads a tar archive; pipe one into this command");
                    unpack(io::stdin(), stage()?, reserve_bytes).await?
                }
                Location::Bucket { name, prefix } => {
                    let objects = open_bucket(name, &config.backup_service())?;
                    let directory = stage()?;
                    for name in [MANIFEST].into_iter().chain(STORE_FILES) {
                        let downloaded = download(&objects, &format!("{prefix}{name}"), &directory.join(name), reserve_bytes).await;
                        downloaded.map_err(|error| anyhow!("cannot read a complete backup from {from}: {error}"))?;
                    }
                    bucket = Some((objects, prefix.clone()));
                    directory
                }
            };
            let verified = directory.clone();
            let rows = tokio::task::spawn_blocking(move || store::embedded::verify_backup(&verified)).await??;
            let created_at = store::embedded::check_manifest(&directory)?;
            let is_in_bucket = bucket.is_some();
            let (objects, prefix) = bucket.map_or_else(|| open_directory(&directory, 0).map(|objects| (objects, String::new())), Ok)?;
            let index = Index::read(&objects, &prefix).await?;
            ensure!(index.is_some() || !is_in_bucket, "{from} was written by an earlier release; download it and use the directory");
            let has_files = index.as_ref().map_or(config.files.backup || directory.join(DIRECTORY).is_dir(), |index| !index.is_omitted);
            Ok(Self { directory, has_files, created_at, rows, objects, prefix, index, _staging: staging })
        })
        .await
    }

    /// Verifies the files, and copies the intact objects as they are to `target`.
    pub async fn read_files(&self, config: &Config, target: Option<&Storage>) -> anyhow::Result<Report> {
        let mut report = Report { rows: self.rows, ..Report::default() };
        let mut found = Index::default();
        match &self.index {
            _ if !self.has_files => report.warnings.push("the backup has no files, because files.backup was false".into()),
            Some(index) => {
                found.missing.clone_from(&index.missing);
                let reads = index.objects.iter().filter_map(|(name, sum)| Some((PartName::of_object(name)?, self.read_object(name, *sum))));
                read_all(reads, target, &mut found).await?;
                if index.is_unchecked {
                    report.warnings = self.compare_with_records(index, config, &mut found).await?;
                }
            }
            None => report.warnings = self.read_unindexed(config, target, &mut found).await?,
        }
        for name in STORE_FILES {
            report.bytes += tokio::fs::metadata(self.directory.join(name)).await?.len();
        }
        report.bytes += found.objects.values().map(|checksum| checksum.bytes).sum::<u64>();
        Ok(Report { files: found.files(), missing: found.missing, ..report })
    }

    /// The files that the rows name although they were deleted during the backup.
    pub fn deleted_files(&self) -> Vec<Uuid> {
        self.index.iter().flat_map(|index| &index.deleted).copied().collect()
    }

    /// The installation that was backed up, if it descends from a restore.
    pub fn restored_installation(&self) -> Option<schema::InstallationId> {
        self.index.as_ref()?.restored_installation
    }

    /// Makes up for a writer that lacked the key. Returns the warnings.
    async fn compare_with_records(&self, index: &Index, config: &Config, found: &mut Index) -> anyhow::Result<Vec<String>> {
        let plan = Plan::read(&self.directory, config).await?;
        for (name, length) in
            plan.parts.iter().filter(|(name, _)| !index.deleted.contains(&name.file) && !plan.unfinished.contains(&name.file))
        {
            let defect = match [true, false].into_iter().find_map(|encrypted| index.objects.get(&name.object(encrypted))) {
                None => "missing",
                Some(checksum) if Some(checksum.bytes) < length.map(u64::from) => "damaged",
                Some(_) => continue,
            };
            found.missing.insert(name.file, defect.to_owned());
        }
        Ok(plan.warnings())
    }

    async fn read_object(&self, name: &str, expected: Checksum) -> io::Result<(String, Bytes)> {
        let stored = self.objects.get_object(&format!("{}{DIRECTORY}/{name}", self.prefix)).await?;
        if Checksum::of(&stored) == expected { Ok((name.to_owned(), stored)) } else { Err(io::ErrorKind::InvalidData.into()) }
    }

    /// Compares the files of an earlier release's backup with their records. Returns the warnings.
    async fn read_unindexed(&self, config: &Config, target: Option<&Storage>, found: &mut Index) -> anyhow::Result<Vec<String>> {
        let mut plan = Plan::read(&self.directory, config).await?;
        let directory = self.directory.join(DIRECTORY);
        if !std::fs::read_dir(&directory).is_ok_and(|mut entries| entries.next().is_some()) {
            found.missing.extend(plan.files().into_iter().map(|file| (file, "missing".to_owned())));
            return Ok(Vec::new());
        }
        let files = plan.unlock(open_directory(&directory, 0)?);
        plan.add_listed(&files).await?;
        read_all(plan.parts.iter().map(|(name, length)| (*name, files.fetch_part(*name, *length))), target, found).await?;
        found.missing.retain(|file, _| !plan.unfinished.contains(file));
        let no_checksums = "the backup is from an earlier release and has no checksums of files, so only their sizes were checked";
        Ok(if plan.is_encrypted() { plan.warnings() } else { vec![no_checksums.to_owned()] })
    }
}

async fn download(bucket: &Storage, name: &str, file: &Path, reserve_bytes: u64) -> io::Result<()> {
    let mut progress = Progress::new("downloading");
    let mut download = Box::pin(bucket.download(name, file, reserve_bytes));
    loop {
        match tokio::time::timeout(Duration::from_secs(1), &mut download).await {
            Ok(result) => return result,
            Err(_) => progress.set(tokio::fs::metadata(file).await.map_or(0, |file| file.len())),
        }
    }
}

async fn read_all(
    reads: impl Iterator<Item = (PartName, impl Future<Output = io::Result<(String, Bytes)>>)>,
    target: Option<&Storage>,
    found: &mut Index,
) -> anyhow::Result<()> {
    let reads = stream::iter(reads).map(|(name, read)| async move {
        let read = read.await;
        if let (Ok((object, stored)), Some(target)) = (&read, target)
            // Not every object in a backup has a checksum from its upload, so one that looks intact is never replaced.
            && !target.fetch_part(name, None).await.is_ok_and(|(found, kept)| found == *object && kept.len() == stored.len())
        {
            target.put_object(object, stored.clone()).await.map_err(|error| anyhow!("cannot write to the file storage: {error}"))?;
        }
        anyhow::Ok((name, read))
    });
    let mut reads = reads.buffer_unordered(PARALLEL_PARTS);
    let mut progress = Progress::new("reading");
    let mut bytes = 0;
    while let Some((name, read)) = reads.try_next().await? {
        match read {
            Ok((object, stored)) => {
                bytes += stored.len() as u64;
                found.objects.insert(object, Checksum::of(&stored));
            }
            Err(error) => _ = found.missing.insert(name.file, defect(error).context("cannot read the backup")?.to_owned()),
        }
        progress.set(bytes);
    }
    Ok(())
}

/// Unpacks the regular files of a tar archive, which may be compressed with gzip. Returns the directory that has the manifest.
async fn unpack(input: impl Read + Send + 'static, into: PathBuf, reserve_bytes: u64) -> anyhow::Result<PathBuf> {
    let directory = into.clone();
    let disk = open_directory(&into, reserve_bytes)?;
    let unpacked = tokio::task::spawn_blocking(move || unpack_files(input, &into, &disk)).await?;
    // The library's errors quote the input.
    let manifest = unpacked.map_err(|error| match error.kind() {
        io::ErrorKind::StorageFull => {
            anyhow!("the disk holding {} has no room for the archive beside store.reserve_bytes", directory.display())
        }
        _ => anyhow!("the backup is not a complete tar archive, plain or with gzip"),
    })?;
    Ok(directory.join(manifest.context("the archive is not a complete backup: \"manifest\" is missing")?))
}

fn unpack_files(input: impl Read, into: &Path, disk: &Storage) -> io::Result<Option<PathBuf>> {
    let mut input = BufReader::with_capacity(1 << 20, input);
    let is_gzip = input.fill_buf()?.starts_with(&[0x1f, 0x8b]);
    let input: Box<dyn Read> = if is_gzip { Box::new(flate2::bufread::MultiGzDecoder::new(input)) } else { Box::new(input) };
    let mut archive = tar::Archive::new(input);
    let mut progress = Progress::new("unpacking");
    let mut root = None;
    for entry in archive.entries()? {
        let mut entry = entry?;
        disk.check_space(entry.size())?;
        if entry.header().entry_type().is_file() && entry.unpack_in(into)? && entry.path()?.ends_with(MANIFEST) {
            root = entry.path()?.parent().map(|parent| parent.strip_prefix("/").unwrap_or(parent).to_owned());
        }
        progress.set(entry.raw_file_position());
    }
    // The writer of a pipe would otherwise fail on the padding.
    io::copy(&mut archive.into_inner(), &mut io::sink())?;
    Ok(root)
}
