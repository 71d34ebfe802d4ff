//! One SMTP session, command by command, so that a failure names its stage and credentials never precede TLS by accident.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lettre::Address;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS, Mechanism};
use lettre::transport::smtp::client::AsyncSmtpConnection;
use lettre::transport::smtp::commands::{Data, Mail, Rcpt};
use lettre::transport::smtp::extension::{Extension, MailBodyParameter, MailParameter};

use super::failure::{Failure, Stage, blames_sender};
use super::relay::Relay;
use super::throttle::Permit;
use super::tls::Connector;
use crate::outbound::{AccessToken, redact};

type SmtpError = lettre::transport::smtp::Error;

const QUIT_TIMEOUT: Duration = Duration::from_secs(1);

/// How the node authenticates to the SMTP server.
pub enum Login {
    None,
    Password {
        username: String,
        password: String,
    },
    /// XOAUTH2.
    OAuth {
        username: String,
        grant: OAuthGrant,
    },
}

/// The refresh token grant if `refresh_token` is set, and otherwise the client credentials grant (RFC 6749).
pub struct OAuthGrant {
    pub client: reqwest::Client,
    pub token_url: String,
    pub client_id: String,
    pub client_secret: String,
    pub scope: String,
    pub refresh_token: String,
}

impl OAuthGrant {
    fn request(&self) -> reqwest::RequestBuilder {
        let mut form = vec![
            ("grant_type", if self.refresh_token.is_empty() { "client_credentials" } else { "refresh_token" }),
            ("client_id", &self.client_id),
            ("client_secret", &self.client_secret),
            ("scope", &self.scope),
            ("refresh_token", &self.refresh_token),
        ];
        form.retain(|(_, value)| !value.is_empty());
        self.client.post(&self.token_url).form(&form)
    }
}

pub struct Transport {
    relay: Relay,
    connector: Connector,
    login: Login,
    token: AccessToken,
    sender: Address,
}

impl Transport {
    pub fn new(relay: Relay, login: Login, sender: Address) -> Result<Self, SmtpError> {
        Ok(Self { connector: Connector::new(&relay)?, relay, login, token: AccessToken::default(), sender })
    }

    /// Starts a message as `send` does, and quits before `DATA`. Many servers refuse a sender only once it names a recipient.
    pub async fn probe(&self, permit: Permit, to: Option<Address>) -> Result<(), Failure> {
        let mut connection = self.connect().await?;
        let result = self.name_parties(&mut connection, to, true).await;
        close(connection, permit);
        result
    }

    /// A reply may quote `text`, the message's content.
    pub async fn send(&self, permit: Permit, to: Address, message: &[u8], text: &str) -> Result<(), Failure> {
        let mut connection = self.connect().await?;
        let result = self.transact(&mut connection, to, message, text).await;
        close(connection, permit);
        result
    }

    async fn transact(&self, connection: &mut AsyncSmtpConnection, to: Address, message: &[u8], text: &str) -> Result<(), Failure> {
        self.name_parties(connection, Some(to), message.is_ascii()).await?;
        connection.command(Data).await.map_err(at(Stage::Data, &[]))?;
        connection.message(message).await.map(drop).map_err(at(Stage::Data, &[text]))
    }

    async fn name_parties(&self, connection: &mut AsyncSmtpConnection, to: Option<Address>, is_body_ascii: bool) -> Result<(), Failure> {
        let needs_utf8 = to.iter().chain([&self.sender]).any(|address| !address.to_string().is_ascii());
        if needs_utf8 && !connection.server_info().supports_feature(Extension::SmtpUtfEight) {
            // RFC 6531, 3.5.
            return Err(Failure { status: Some(553), ..Failure::new(Stage::Recipient, "the server accepts only ASCII addresses") });
        }
        let body = (!is_body_ascii).then_some(MailParameter::Body(MailBodyParameter::EightBitMime));
        let parameters = needs_utf8.then_some(MailParameter::SmtpUtfEight).into_iter().chain(body).collect();
        connection.command(Mail::new(Some(self.sender.clone()), parameters)).await.map_err(at(Stage::Sender, &[]))?;
        let Some(to) = to else { return Ok(()) };
        connection.command(Rcpt::new(to, Vec::new())).await.map(drop).map_err(at(Stage::Recipient, &[]))
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, Failure> {
        let mut connection = self.connector.connect(&self.relay).await?;
        self.authenticate(&mut connection).await?;
        Ok(connection)
    }

    async fn authenticate(&self, connection: &mut AsyncSmtpConnection) -> Result<(), Failure> {
        let (username, secret, mechanisms) = match &self.login {
            Login::None => return Ok(()),
            Login::Password { username, password } => (username, password.clone(), DEFAULT_MECHANISMS),
            Login::OAuth { username, grant } => {
                let token = self.token.get(&[&grant.client_secret, &grant.refresh_token], || Ok(grant.request())).await;
                (username, token.map_err(|reason| Failure::new(Stage::Token, reason))?, &[Mechanism::Xoauth2][..])
            }
        };
        let is_protected = connection.is_encrypted() && self.relay.verifies_certificate();
        if !secret.is_empty() && !is_protected && !self.relay.allows_clear_text {
            return Err(Failure::new(Stage::StartTls, "the connection has no TLS, so the credentials were not sent"));
        }
        let Err(error) = connection.auth(mechanisms, &Credentials::new(username.clone(), secret.clone())).await else { return Ok(()) };
        self.token.discard(&secret).await;
        if error.to_string().contains("does not expect a challenge") {
            // Gmail refuses a token with a challenge.
            return Err(Failure::new(Stage::Auth, "the server refused the credentials"));
        }
        // A server may echo the command, in which the secret is Base64 at any of three alignments.
        let encoded = ["", " ", "  "].map(|padding| STANDARD.encode(format!("{padding}{secret}"))).concat();
        Err(at(Stage::Auth, &[&secret, &encoded])(error))
    }
}

/// In the background, so that a slow `QUIT` cannot make an accepted message look failed. The server counts the connection until then.
fn close(mut connection: AsyncSmtpConnection, permit: Permit) {
    crate::task::spawn(async move {
        let _ = tokio::time::timeout(QUIT_TIMEOUT, connection.abort()).await;
        drop((connection, permit));
    });
}

pub(super) fn at(stage: Stage, private: &[&str]) -> impl Fn(SmtpError) -> Failure {
    move |error| {
        let reason = std::error::Error::source(&error).map(ToString::to_string).unwrap_or_default();
        Failure { stage, status: error.status().map(u16::from), reason: redact(&reason, private), is_about_sender: blames_sender(&reason) }
    }
}
