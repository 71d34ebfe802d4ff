//! `hubbub store check-files` and `hubbub store encrypt-files`.

use std::path::Path;

use anyhow::{bail, ensure};
use features::files::EncryptionReport;
use hubbub_admin::maintenance::PlainFiles;
use hubbub_admin::{AdminCommand, AdminResponse, client};
use hubbub_backup::storage::{DIRECTORY, open_directory};
use serde_json::json;

use super::backup::{list, spinner};
use super::connection::AdminConnection;
use super::invitations::execute;
use super::output;

const DEFECTS: &str =
    "files are missing or damaged; check the storage or copy them from a backup, or add --allow-missing to accept the storage as it is";

pub async fn check(connection: &AdminConnection, data_dir: &Path, allow_missing: bool, json: bool) -> anyhow::Result<()> {
    let spinner = spinner(connection);
    let response = connection.execute(AdminCommand::CheckFiles { allow_missing }).await?;
    let plain = plain_files(connection).await?;
    drop(spinner);
    let AdminResponse::FilesChecked(check) = &response else { bail!("unexpected response; the node may run a different version") };
    list(&check.missing);
    let unencrypted = plain.as_ref().map_or(0, |plain| plain.count);
    if json {
        let mut line = json!(check);
        line["unencrypted"] = json!(unencrypted);
        output::print(&format!("{line}\n"));
    } else {
        output::print_response(&response, None, false);
    }
    let mut problems = Vec::new();
    if !check.missing.is_empty() {
        problems.push(DEFECTS.to_owned());
    }
    match plain {
        Some(PlainFiles { count, example: Some(file) }) => {
            let problem =
                format!("the encrypted store has unencrypted files: {count} in all, such as {file}; run `hubbub store encrypt-files`");
            if allow_missing {
                eprintln!("hubbub: {problem}");
            }
            problems.push(problem);
        }
        Some(_) if check.missing.is_empty() => warn_of_old_directory(data_dir).await,
        _ => {}
    }
    ensure!(allow_missing || problems.is_empty(), "{}", problems.join("; also, "));
    Ok(())
}

/// `None` if the store is not encrypted, or the node's release does not know the command.
async fn plain_files(connection: &AdminConnection) -> anyhow::Result<Option<PlainFiles>> {
    match execute(connection, AdminCommand::PlainFiles {}).await {
        Err(error) if matches!(error.downcast_ref(), Some(client::Error::Io(_))) => {
            eprintln!("hubbub: cannot look for unencrypted files; the node may run an earlier version: {error:#}");
            Ok(None)
        }
        result => result,
    }
}

pub async fn encrypt(connection: &AdminConnection, json: bool) -> anyhow::Result<()> {
    let spinner = spinner(connection);
    let report: EncryptionReport = execute(connection, AdminCommand::EncryptFiles {}).await?;
    drop(spinner);
    output::print(&if json { format!("{}\n", json!(report)) } else { format!("files encrypted: {}\n", report.encrypted) });
    report.failed.iter().for_each(|(file, reason)| eprintln!("hubbub: file {file} is still unencrypted: {reason}"));
    ensure!(report.failed.is_empty(), "replace these objects from a backup or delete them, and run the command again");
    Ok(())
}

/// The configured storage must be complete and free of plaintext. Any in the data directory is then a copy that the store does not use.
pub(crate) async fn warn_of_old_directory(data_dir: &Path) {
    let directory = data_dir.join(DIRECTORY);
    if directory.is_dir()
        && let Ok(old) = open_directory(&directory, 0)
        && old.plain_files().await.is_ok_and(|files| !files.is_empty())
    {
        eprintln!("hubbub: {} holds unencrypted files that the encrypted store does not use; delete it", directory.display());
    }
}
