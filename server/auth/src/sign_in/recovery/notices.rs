//! Tells users of changes to their credentials: in the account's list of changes, on connected devices and by e-mail.

use std::sync::Arc;

use features::Host;
use features::jobs::{Handler, Job, Queue};
use features::mail::{Block, Email};
use features::notify::Notifier;
use schema::UserId;
use schema::record::NotifyAccount;
use schema::rest::{CredentialChange, CredentialChangeKind};
use schema::wire::{from_msgpack, to_msgpack};
use serde::{Deserialize, Serialize};
use serde_json::json;
use store::RecordsExt;

use crate::{Accounts, Error, SignIn};

const SIGNAL: &str = "credentials";
const CHANGES_MAX: usize = 20;

/// A job's payload. It holds the address, so that replacing the address cannot redirect the notice.
#[derive(Serialize, Deserialize)]
struct Notice {
    user: UserId,
    to: String,
    change: CredentialChange,
}

pub fn notice_queue(host: Host) -> Queue {
    Queue::new(host, "credential_notices")
}

impl SignIn {
    /// Must follow the change. `former` is an address that the change removed. A failure is only logged, since the change stands.
    pub async fn notify_change(&self, user: UserId, kind: CredentialChangeKind, former: Option<String>) {
        if let Err(error) = Box::pin(self.try_notify(user, CredentialChange { kind, at: self.env.now() }, former)).await {
            tracing::warn!(%user, %error, "cannot notify a user of a change to their credentials");
        }
    }

    async fn try_notify(&self, user: UserId, change: CredentialChange, former: Option<String>) -> Result<(), Error> {
        if self.accounts.is_erased(user).await? {
            return Ok(());
        }
        if let Some(queue) = &self.notice_queue {
            let recipient = match former {
                Some(former) => Some(former),
                // The holder of the new address has just verified it.
                None if change.kind == CredentialChangeKind::EmailChanged => None,
                None => self.verified_address(user).await?,
            };
            if let Some(to) = recipient {
                queue.schedule(0, to_msgpack(&Notice { user, to, change: change.clone() })).await?;
            }
        }
        let prepend = |row: &mut schema::record::AccountRecovery| {
            row.changes.insert(0, change.clone());
            row.changes.truncate(CHANGES_MAX);
        };
        self.change_recovery(user, prepend).await?;
        self.env.host.signal_user(user, SIGNAL, json!(change).to_string());
        Ok(())
    }

    pub async fn verified_address(&self, user: UserId) -> Result<Option<String>, Error> {
        let account = self.env.records().fetch::<NotifyAccount>(NotifyAccount::key_of(user)).await?;
        Ok(account.and_then(|(account, _)| account.email).map(|email| email.address))
    }
}

/// Passes the jobs of [`notice_queue`] to the mail queue. An offline command can add to the former, but lacks the latter's key.
pub struct NoticeMailer {
    pub accounts: Arc<Accounts>,
    pub notifier: Arc<Notifier>,
}

impl Handler for NoticeMailer {
    async fn run(&self, job: &Job) -> anyhow::Result<()> {
        let Notice { user, to, change } = from_msgpack(&job.payload)?;
        let Some(account) = self.accounts.user(user).await? else { return Ok(()) };
        if !self.accounts.is_erased(user).await? {
            self.notifier.queue_notice(user, &to, &letter(&account.name, &change)).await?;
        }
        Ok(())
    }
}

/// It has no link, so that a forged notice with one stands out.
fn letter(username: &str, change: &CredentialChange) -> Email {
    let summary = summary(change.kind);
    let time = httpdate::fmt_http_date(std::time::UNIX_EPOCH + std::time::Duration::from_millis(change.at));
    let advice = "If you did not expect this, ask an administrator at once to reset your password. You can review your account under \
                  Settings > Security.";
    let blocks = vec![Block::Text(format!("{summary} for the Hubbub account @{username} on {time}.")), Block::Text(advice.to_owned())];
    Email { subject: format!("Security notice: {}", summary[..1].to_lowercase() + &summary[1..]), blocks, unsubscribe: None }
}

fn summary(kind: CredentialChangeKind) -> &'static str {
    use CredentialChangeKind::*;
    match kind {
        PasswordChanged => "The password was changed",
        PasswordReset => "The password was reset with an e-mailed link",
        PasswordSet => "An administrator reset the password",
        EmailChanged => "This e-mail address was replaced",
        EmailRemoved => "This e-mail address was removed",
        IdentityLinked => "A single sign-on identity was linked",
        IdentityUnlinked => "A single sign-on identity was unlinked",
        TotpEnabled => "Two-factor authentication was enabled",
        TotpDisabled => "Two-factor authentication was disabled",
        RecoveryCodesRenewed => "The recovery codes were replaced",
        ApiKeyCreated => "An API key was created",
        CredentialConfirmed => "A suspended identity or address was confirmed",
    }
}
