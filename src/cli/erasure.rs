//! `hubbub user delete`, and the erasure ledger's part of `hubbub restore`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use features::privacy::{Ledger, LedgerEntry};
use indicatif::ProgressBar;
use schema::rest::ErasureReceipt;

use super::connection::AdminConnection;
use super::output;
use crate::admin::{AdminCommand, AdminResponse};
use crate::config::Config;

const POLL: Duration = Duration::from_millis(250);

/// Waits for the receipt if a node is running. The erasure continues if this command is interrupted.
pub async fn delete_user(connection: &AdminConnection, user: String, confirmed: bool, json: bool) -> anyhow::Result<()> {
    ensure!(confirmed, "this permanently erases the account with its messages and files; repeat the command with --yes");
    let progress = ProgressBar::new_spinner();
    let mut response = connection.execute(AdminCommand::EraseUser { user }).await?;
    loop {
        let AdminResponse::Erasure(erasure) = &response else { bail!("the node sent an unexpected response") };
        if erasure.finished_at.is_some() || !matches!(connection, AdminConnection::Online(_)) {
            break;
        }
        progress.set_message(format!("{} messages erased", erasure.messages));
        tokio::time::sleep(POLL).await;
        response = connection.execute(AdminCommand::ErasureReceipt { receipt: erasure.receipt.clone() }).await?;
    }
    progress.finish_and_clear();
    output::print_response(&response, None, json);
    Ok(())
}

pub fn as_text(erasure: &ErasureReceipt) -> String {
    let ErasureReceipt { receipt, user, messages, rooms_left, rooms_handed_over, .. } = erasure;
    match erasure.finished_at {
        Some(_) => format!(
            "erased user {user} (messages: {messages}, rooms left: {rooms_left}, handed over: {rooms_handed_over})\nreceipt  {receipt}\n"
        ),
        None => format!("user {user} is disabled and will be erased when the node starts\nreceipt  {receipt}\n"),
    }
}

pub async fn read_ledger(source: Option<PathBuf>) -> anyhow::Result<Vec<LedgerEntry>> {
    match source {
        Some(path) => Ledger { path }.read().await,
        None => Ok(Vec::new()),
    }
}

/// Merges `entries` into the node's ledger, and returns the number of accounts in it.
///
/// It must run before the data is restored, so that a failure cannot leave usable data without its ledger.
pub async fn install_ledger(entries: Vec<LedgerEntry>, config: &Config) -> anyhow::Result<usize> {
    let ledger = config.privacy.ledger(&config.node.data_dir);
    ledger.add(entries).await.context("privacy.ledger")?;
    Ok(ledger.read().await?.len())
}

pub fn restore_note(accounts: usize) -> String {
    match accounts {
        0 => "the erasure ledger is empty: any account deleted after this backup is back (see --ledger)\n".to_owned(),
        _ => format!("accounts in the erasure ledger: {accounts}; the node erases them before it starts to serve\n"),
    }
}
