//! `hubbub import --invite`: has the node queue every invitation, then follows the e-mails and prints each author's result.

use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use features::notify::ClaimDelivery;
use hubbub_admin::transfer::{Chunk, TransferCommand};
use hubbub_admin::{AdminCommand, AdminResponse};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use schema::rest::{AuthorInvitation, AuthorInvitations, InviteAuthors};
use serde::de::DeserializeOwned;

use super::connection::AdminConnection;
use super::{import_actions, output};

const AUTHORS_PER_POLL: usize = 200;
/// For each `AUTHORS_PER_POLL` authors who are waiting.
const POLL: Duration = Duration::from_millis(250);
/// How long to wait without progress while the mail server defers, and while it fails.
const STALL_TIMEOUT: Duration = Duration::from_secs(180);
const FAILING_STALL_TIMEOUT: Duration = Duration::from_secs(15);

struct Results<'a> {
    url: &'a str,
    json: bool,
    invited: usize,
    failed: usize,
    queued: usize,
}

impl Results<'_> {
    fn print(&mut self, invitation: &AuthorInvitation, is_queued: bool) -> anyhow::Result<()> {
        let AuthorInvitation { username, email, code, error, .. } = invitation;
        let result = error.clone().or(code.as_ref().map(|code| format!("{}/reset#{code}", self.url))).unwrap_or_else(|| "sent".into());
        let line = if self.json {
            serde_json::to_string(invitation)?
        } else {
            format!("{username}\t{}\t{result}", email.as_deref().unwrap_or_default())
        };
        output::print(&format!("{line}\n"));
        match error {
            None => self.invited += 1,
            Some(_) if is_queued => self.queued += 1,
            Some(_) => self.failed += 1,
        }
        Ok(())
    }
}

pub async fn run(connection: &AdminConnection, mut request: InviteAuthors, url: &str, json: bool) -> anyhow::Result<()> {
    let mut results = Results { url, json, invited: 0, failed: 0, queued: 0 };
    let mut waiting = Vec::new();
    loop {
        let page: AuthorInvitations = if request.send {
            execute(connection, AdminCommand::QueueInvitations(request.clone())).await?
        } else {
            import_actions::execute(connection, TransferCommand::InviteAuthors(request.clone())).await?
        };
        for invitation in page.invitations {
            if invitation.code.is_some() {
                results.print(&invitation, false)?;
            } else {
                waiting.push(invitation);
            }
        }
        request.from = page.next;
        if page.next.is_none() {
            break;
        }
    }
    if !waiting.is_empty() {
        eprintln!("{} e-mails queued; the node sends them even if this command ends", waiting.len());
        follow(connection, waiting, &mut results).await?;
    }
    let Results { invited, failed, queued, .. } = results;
    let count = invited + failed + queued;
    ensure!(queued == 0, "{} of {count} invitations were not sent; {queued} stay queued, and the node retries them", failed + queued);
    ensure!(failed == 0, "{failed} of {count} invitations were not sent; run the command again to retry those");
    eprintln!("{count} authors invited");
    Ok(())
}

async fn follow(connection: &AdminConnection, mut waiting: Vec<AuthorInvitation>, results: &mut Results<'_>) -> anyhow::Result<()> {
    let style = ProgressStyle::with_template("{bar:40} {pos} of {len} e-mails  {eta} left")?;
    let bar = ProgressBar::new(waiting.len() as u64).with_style(style).with_finish(ProgressFinish::AndClear);
    let mut progressed_at = Instant::now();
    while !waiting.is_empty() {
        let mut deliveries: Vec<ClaimDelivery> = Vec::new();
        for part in waiting.chunks(AUTHORS_PER_POLL) {
            tokio::time::sleep(POLL).await;
            let users = part.iter().map(|invitation| invitation.user).collect();
            deliveries.extend(execute::<Vec<ClaimDelivery>>(connection, AdminCommand::InvitationDeliveries { users }).await?);
        }
        if deliveries.iter().any(|delivery| !delivery.queued) {
            progressed_at = Instant::now();
        }
        let is_failing = deliveries.iter().any(|delivery| delivery.error.is_some());
        let gives_up = progressed_at.elapsed() > if is_failing { FAILING_STALL_TIMEOUT } else { STALL_TIMEOUT };
        for (invitation, delivery) in std::mem::take(&mut waiting).into_iter().zip(deliveries) {
            if delivery.queued && !gives_up {
                waiting.push(invitation);
                continue;
            }
            bar.suspend(|| results.print(&AuthorInvitation { error: delivery.problem(), ..invitation }, delivery.queued))?;
            bar.inc(1);
        }
    }
    Ok(())
}

pub(super) async fn execute<T: DeserializeOwned>(connection: &AdminConnection, command: AdminCommand) -> anyhow::Result<T> {
    let AdminResponse::Transfer(Chunk { data: Some(data), .. }) = connection.execute(command).await? else {
        bail!("unexpected response; the node may run a different version")
    };
    Ok(serde_json::from_slice(&STANDARD.decode(data)?)?)
}
