//! Sends e-mail through the operator's SMTP server.

mod failure;
mod letter;
mod relay;
mod session;
mod throttle;
mod tls;

use std::sync::{Arc, Once};
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use lettre::Address;
use lettre::message::Mailbox;
use metrics::{Counter, counter};
use schema::ErrorCode;
use schema::error::RequestError;
use schema::wire::{from_msgpack, to_msgpack};
use store::encryption::Keys;

use crate::platform::fault::Fault;
pub(crate) use failure::SendError;
use failure::{Failure, Stage};
pub use letter::{Block, Email};
pub use relay::Relay;
use session::Transport;
pub use session::{Login, OAuthGrant};
use throttle::Throttle;
pub(crate) use throttle::{Permit, Priority};

const SEAL_CONTEXT: &[u8] = b"queued mail";
const PROBE_EVERY: Duration = Duration::from_secs(60);
pub(crate) const SEND_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone)]
pub struct Mailer {
    transport: Arc<Transport>,
    from: Mailbox,
    throttle: Arc<Throttle>,
    keys: Arc<Keys>,
    discard_warning: Arc<Once>,
    fault: Fault,
    /// A reply to `RCPT TO` or `DATA`, such as an exhausted quota. Only a sent message shows that it no longer applies.
    refusal: Fault,
}

impl Mailer {
    /// An empty `username` means no authentication.
    pub fn new(url: &str, username: &str, password: &str, from: &str) -> anyhow::Result<Self> {
        let decode = |text: &str| percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned();
        let in_url = url::Url::parse(url).ok().and_then(|url| Some((decode(url.username()), decode(url.password()?))));
        let credentials = (!username.is_empty()).then(|| (username.to_owned(), password.to_owned())).or(in_url);
        Self::with_login(url, credentials.map_or(Login::None, |(username, password)| Login::Password { username, password }), from, "")
    }

    /// The node greets the server with the name in the URL's path, or else with the host of `public_url` or the domain of `from`.
    pub fn with_login(url: &str, login: Login, from: &str, public_url: &str) -> anyhow::Result<Self> {
        let mut relay = Relay::parse(url).map_err(|problem| anyhow::anyhow!("mail.smtp_url: {problem}"))?;
        let from = from.parse::<Mailbox>().context("mail.from must be an address such as \"Hubbub <chat@example.org>\"")?;
        if relay.client_name.is_empty() {
            let public_url = url::Url::parse(public_url).ok();
            let host = public_url.as_ref().and_then(url::Url::domain).filter(|host| host.contains('.'));
            relay.client_name = host.unwrap_or(from.email.domain()).to_owned();
        }
        Ok(Self {
            throttle: Arc::new(Throttle::new(relay.connections, relay.per_minute)),
            transport: Arc::new(Transport::new(relay, login, from.email.clone()).context("cannot set up TLS for mail.smtp_url")?),
            from,
            keys: Arc::new(Keys::new(&rand::random::<[u8; 32]>())),
            discard_warning: Arc::new(Once::new()),
            fault: Fault::default(),
            refusal: Fault::default(),
        })
    }

    /// Sets the secret that encrypts queued mail. All nodes must share it. Without it, only this process can send what it queues.
    pub fn with_secret(self, secret: &[u8; 32]) -> Self {
        Self { keys: Arc::new(Keys::new(secret)), ..self }
    }

    pub(crate) fn seal(&self, to: &str, letter: &Email) -> Bytes {
        self.keys.encrypt(SEAL_CONTEXT, &to_msgpack(&(to, letter)))
    }

    /// The address and the letter. `None` if they were sealed with another secret, which is logged once.
    pub(crate) fn open(&self, sealed: &[u8]) -> Option<(String, Email)> {
        let Some(plain) = self.keys.decrypt(SEAL_CONTEXT, sealed) else {
            self.discard_warning.call_once(|| {
                tracing::warn!("discarding e-mail that was queued before a restore and cannot be decrypted; send invitations again");
            });
            return None;
        };
        from_msgpack(&plain).ok()
    }

    /// Fails if the last connection to the server did, or if the server refused the last message for a reason that applies to all.
    pub fn check(&self) -> Result<(), String> {
        self.fault.check().and(self.refusal.check()).map_err(|cause| format!("cannot use the SMTP server: {cause}"))
    }

    /// Connects, authenticates and starts a message to the sender's own address, but does not send it. The error says what to change.
    pub async fn probe(&self) -> Result<(), String> {
        self.start_message(Some(self.from.email.clone())).await
    }

    async fn start_message(&self, to: Option<Address>) -> Result<(), String> {
        let permit = self.admit(Priority::Urgent).await;
        match within_timeout(self.transport.probe(permit, to)).await {
            // The sender's address need not have a mailbox.
            Err(failure) if !failure.is_specific() => Err(failure.to_string()),
            _ => Ok(()),
        }
    }

    /// Connects once, and again while that is failing. Runs until the future is dropped.
    pub async fn watch(self) {
        loop {
            self.fault.set(self.start_message(None).await.err().as_deref());
            tokio::time::sleep(PROBE_EVERY).await;
            while self.fault.check().is_ok() {
                tokio::time::sleep(PROBE_EVERY).await;
            }
        }
    }

    /// Makes one attempt. Errors: `bad_request` if the address is invalid or refused, `unavailable` if a retry can succeed.
    pub async fn send(&self, to: &str, letter: &Email) -> Result<(), RequestError> {
        let permit = self.admit(Priority::Urgent).await;
        self.deliver(permit, to, letter).await.map_err(|failed| failed.to_error())
    }

    /// Waits until a message may be sent. For bulk mail that can take minutes.
    pub(crate) async fn admit(&self, priority: Priority) -> Permit {
        self.throttle.admit(priority).await
    }

    /// How many bulk messages the server's rate allows in `time`.
    pub(crate) fn bulk_allowance(&self, time: Duration) -> usize {
        self.throttle.bulk_allowance(time)
    }

    pub(crate) async fn deliver(&self, permit: Permit, to: &str, letter: &Email) -> Result<(), SendError> {
        let to = parse_address(to).map_err(SendError::Refused)?;
        let message = letter.to_message(self.from.clone(), to.clone());
        let message =
            message.map_err(|_| SendError::Refused(RequestError::new(ErrorCode::BadRequest, "cannot write a message to this address")))?;
        let priority = permit.priority;
        let Err(failure) = within_timeout(self.transport.send(permit, to, &message.formatted(), &letter.plain())).await else {
            messages("sent").increment(1);
            self.fault.set(None);
            self.refusal.set(None);
            self.throttle.accepted(priority);
            return Ok(());
        };
        if failure.is_push_back() {
            self.throttle.pushed_back(priority);
        }
        let cause = failure.to_string();
        tracing::warn!(cause, "cannot send e-mail");
        messages("failed").increment(1);
        if !failure.is_specific() {
            let is_late_reply = failure.status.is_some() && matches!(failure.stage, Stage::Recipient | Stage::Data);
            let fault = if is_late_reply { &self.refusal } else { &self.fault };
            fault.set(Some(&cause));
        }
        Err(failure.classify())
    }
}

async fn within_timeout(session: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    tokio::time::timeout(SEND_TIMEOUT, Box::pin(session)).await.unwrap_or_else(|_| Err(Failure::new(Stage::Connect, "timed out")))
}

/// Errors: `bad_request`.
pub fn parse_address(text: &str) -> Result<Address, RequestError> {
    let address = Some(text.trim()).filter(|text| text.len() <= 254 && !text.contains(char::is_control)).and_then(|text| text.parse().ok());
    address.ok_or_else(|| RequestError::new(ErrorCode::BadRequest, "`address` must be one e-mail address, such as ada@example.org"))
}

pub(crate) fn messages(result: &'static str) -> Counter {
    counter!(description: "E-mails handed to the SMTP server, by result: `sent` or `failed`.", "hubbub_mail_messages_total", "result" => result)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn sealed_mail_hides_its_content_and_opens_only_with_the_same_secret() {
        let mailer = |secret: u8| Mailer::new("smtp://localhost", "", "", "chat@example.org").unwrap().with_secret(&[secret; 32]);
        let blocks = vec![Block::Text("Hello".into()), Block::Link { label: "Open".into(), url: "/reset#canary".into() }];
        let letter = Email { subject: "Reset".into(), blocks, unsubscribe: None };
        let sealed = mailer(1).seal("canary@example.org", &letter);
        assert!(!String::from_utf8_lossy(&sealed).contains("canary"));
        let (to, opened) = mailer(1).open(&sealed).unwrap();
        assert_eq!((to.as_str(), opened.plain()), ("canary@example.org", letter.plain()));
        for (secret, is_discarded) in [(1, false), (2, true)] {
            let reader = mailer(secret);
            assert_eq!(reader.open(&sealed).is_none(), is_discarded);
            assert_eq!(reader.discard_warning.is_completed(), is_discarded);
        }
    }
}
