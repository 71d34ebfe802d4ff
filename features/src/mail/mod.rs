//! Sends e-mail through the operator's SMTP server.

mod letter;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use lettre::message::Mailbox;
use lettre::transport::smtp::authentication::Credentials;
use lettre::{Address, AsyncSmtpTransport, AsyncTransport, Tokio1Executor};
use metrics::{Counter, counter};
use schema::ErrorCode;
use tokio::sync::Semaphore;

use crate::Error;
use crate::platform::fault::Fault;
pub use letter::{Block, Letter};

const CONNECTIONS_MAX: usize = 8;
const PROBE_EVERY: Duration = Duration::from_secs(60);
pub(crate) const SEND_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone)]
pub struct Mailer {
    transport: Arc<AsyncSmtpTransport<Tokio1Executor>>,
    from: Mailbox,
    connections: Arc<Semaphore>,
    fault: Fault,
}

impl Mailer {
    /// An empty `username` means no authentication.
    pub fn new(url: &str, username: &str, password: &str, from: &str) -> anyhow::Result<Self> {
        let mut builder = AsyncSmtpTransport::<Tokio1Executor>::from_url(url).context("mail.smtp_url is not usable")?;
        if !username.is_empty() {
            builder = builder.credentials(Credentials::new(username.to_owned(), password.to_owned()));
        }
        let from = from.parse::<Mailbox>().context("mail.from must be an address such as \"Hubbub <chat@example.org>\"")?;
        Ok(Self {
            transport: Arc::new(builder.build()),
            from,
            connections: Arc::new(Semaphore::new(CONNECTIONS_MAX)),
            fault: Fault::default(),
        })
    }

    /// Fails if the last connection to the server, or its authentication, did.
    pub fn check(&self) -> Result<(), String> {
        self.fault.check().map_err(|cause| format!("cannot use the SMTP server: {cause}"))
    }

    /// Connects and authenticates once, and again while the server is failing. Runs until the future is dropped.
    pub async fn watch(self) {
        loop {
            let cause = match tokio::time::timeout(SEND_TIMEOUT, Box::pin(self.transport.test_connection())).await {
                Ok(connected) => connected.err().as_ref().map(describe),
                Err(_) => Some("timed out".to_owned()),
            };
            self.fault.set(cause.as_deref());
            tokio::time::sleep(PROBE_EVERY).await;
            while self.check().is_ok() {
                tokio::time::sleep(PROBE_EVERY).await;
            }
        }
    }

    /// Errors: `bad_request` if the address is invalid or refused, `unavailable` if a retry can succeed.
    pub async fn send(&self, to: &str, letter: &Letter) -> Result<(), Error> {
        let message = letter.to_message(self.from.clone(), parse_address(to)?);
        let message = message.map_err(|_| Error::new(ErrorCode::BadRequest, "cannot write a message to this address"))?;
        let send = async {
            let _connection = self.connections.acquire().await;
            self.transport.send(message).await
        };
        let cause = match tokio::time::timeout(SEND_TIMEOUT, Box::pin(send)).await {
            Ok(Ok(_)) => {
                messages("sent").increment(1);
                self.fault.set(None);
                return Ok(());
            }
            Ok(Err(error)) => describe(&error),
            Err(_) => "timed out".to_owned(),
        };
        tracing::warn!(cause = cause.as_str(), "cannot send e-mail");
        messages("failed").increment(1);
        // RFC 5321, 4.2.3: 550 to 555 refuse the mailbox or the message for good.
        if cause.starts_with("SMTP 55") {
            return Err(Error::new(ErrorCode::BadRequest, format!("the mail server refused the message ({cause}); check the address")));
        }
        // 450 to 452 defer one recipient or message.
        if !matches!(cause.as_str(), "SMTP 450" | "SMTP 451" | "SMTP 452") {
            self.fault.set(Some(&cause));
        }
        Err(Error::new(ErrorCode::Unavailable, "the mail server is not available; retry later"))
    }
}

/// Only the status of a refusal is kept, because its text usually quotes the address.
fn describe(error: &lettre::transport::smtp::Error) -> String {
    error.status().map_or_else(|| error.to_string(), |status| format!("SMTP {status}"))
}

/// Errors: `bad_request`.
pub fn parse_address(text: &str) -> Result<Address, Error> {
    let address = Some(text.trim()).filter(|text| text.len() <= 254 && !text.contains(char::is_control)).and_then(|text| text.parse().ok());
    address.ok_or_else(|| Error::new(ErrorCode::BadRequest, "`address` must be one e-mail address, such as ada@example.org"))
}

pub(crate) fn messages(result: &'static str) -> Counter {
    counter!(description: "E-mails handed to the SMTP server, by result: `sent` or `failed`.", "hubbub_mail_messages_total", "result" => result)
}
