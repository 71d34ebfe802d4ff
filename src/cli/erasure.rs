//! `hubbub user delete`.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use features::privacy::LedgerEntry;
use hubbub_admin::{AdminCommand, AdminResponse};
use hubbub_backup::LedgerKeeper;
use hubbub_config::Config;
use indicatif::ProgressBar;
use schema::rest::ErasureReceipt;

use super::connection::AdminConnection;
use super::output;

const POLL: Duration = Duration::from_millis(250);

/// Waits for the receipt if a node is running. The erasure continues if this command is interrupted.
pub(crate) async fn delete_user(
    connection: &AdminConnection,
    config: &Config,
    user: String,
    confirmed: bool,
    json: bool,
) -> anyhow::Result<()> {
    ensure!(confirmed, "this permanently erases the account with its messages and files; repeat the command with --yes");
    let progress = ProgressBar::new_spinner();
    let mut response = connection.execute(AdminCommand::EraseUser { user }).await?;
    loop {
        let AdminResponse::Erasure(erasure) = &response else { bail!("the node sent an unexpected response") };
        if let AdminConnection::Offline { handler, .. } = connection {
            // The data may be replaced by a backup before a node has started on it.
            let entry = LedgerEntry { user: erasure.user, at: erasure.requested_at };
            config.privacy.ledger(&config.node.data_dir).add(vec![entry]).await.context("privacy.ledger")?;
            if let Err(error) = LedgerKeeper::of_node(handler.handler.records.clone(), config).update().await {
                eprintln!("hubbub: {error:#}; the node will try again");
            }
            break;
        }
        if erasure.finished_at.is_some() {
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
