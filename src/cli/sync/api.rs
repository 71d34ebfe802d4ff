//! The sync client's HTTP requests, with retries and token refresh.

use std::time::Duration;

use anyhow::Context;
use reqwest::{Certificate, Client, Method, RequestBuilder, Response, StatusCode, redirect};
use schema::rest::{Problem, Refresh, Tokens};
use schema::timing::Backoff;
use schema::{DeviceId, ErrorCode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::login_file::LoginFile;

const RETRIES: u32 = 4;
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(3)).with_factor(4);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const READ_TIMEOUT: Duration = Duration::from_secs(90);
/// A refresh can only be retried for 30 s.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(12);

#[derive(Default, Serialize, Deserialize)]
pub struct Login {
    pub server: String,
    /// `None` after a sign-in with a token.
    pub user: Option<String>,
    pub device: DeviceId,
    pub access: String,
    pub refresh: Option<String>,
}

#[derive(Debug, thiserror::Error)]
#[error("{detail}")]
pub(crate) struct ApiError {
    /// `None` if no complete response arrived.
    pub status: Option<StatusCode>,
    code: String,
    detail: String,
}

impl ApiError {
    pub fn is_temporary(&self) -> bool {
        self.status.is_none_or(|status| status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS)
    }

    pub fn is_signed_out(&self) -> bool {
        self.status == Some(StatusCode::UNAUTHORIZED)
    }
}

impl From<reqwest::Error> for ApiError {
    /// Names only the origin, because a download link is a secret.
    fn from(error: reqwest::Error) -> Self {
        let server = error.url().map_or_else(|| "the server".to_owned(), |url| url.origin().ascii_serialization());
        let cause = anyhow::Error::new(error.without_url()).root_cause().to_string();
        let advice = features::outbound::certificate_advice(&cause).map(|advice| format!(" ({advice})")).unwrap_or_default();
        Self { status: None, code: String::new(), detail: format!("no usable response from {server}: {cause}{advice}") }
    }
}

pub fn has_code(error: &anyhow::Error, code: ErrorCode) -> bool {
    error.downcast_ref::<ApiError>().is_some_and(|error| error.code == code.text())
}

/// Whether requests for other files may fail too.
pub(crate) fn is_outage(error: &anyhow::Error) -> bool {
    error.downcast_ref::<ApiError>().is_some_and(|error| error.is_temporary() || error.is_signed_out())
}

pub struct Api {
    pub login: Login,
    client: Client,
    login_file: LoginFile,
}

impl Api {
    pub fn new(login: Login, login_file: LoginFile) -> anyhow::Result<Self> {
        let builder = if login.server.starts_with("http://") {
            // Plain HTTP needs no system certificates, and a proxy would see the password.
            Client::builder().tls_certs_only(Vec::<Certificate>::new()).no_proxy()
        } else {
            features::outbound::http1_builder()
        };
        let builder = builder.redirect(redirect::Policy::none()).connect_timeout(CONNECT_TIMEOUT).read_timeout(READ_TIMEOUT);
        Ok(Self { login, client: builder.user_agent(concat!("Hubbub/", env!("CARGO_PKG_VERSION"))).build()?, login_file })
    }

    pub fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.client.request(method, format!("{}/{}", self.login.server, path.trim_start_matches('/')))
    }

    pub async fn get<T: DeserializeOwned>(&mut self, path: &str) -> anyhow::Result<T> {
        self.json(self.request(Method::GET, path)).await
    }

    pub async fn json<T: DeserializeOwned>(&mut self, request: RequestBuilder) -> anyhow::Result<T> {
        Ok(self.send(request).await?.json::<T>().await.map_err(ApiError::from)?)
    }

    /// The request must be safe to repeat.
    pub async fn send(&mut self, request: RequestBuilder) -> anyhow::Result<Response> {
        if !self.login.access.is_empty() {
            match with_retries(copy(&request)?.bearer_auth(&self.login.access)).await {
                Err(error) if self.login.refresh.is_some() && error.downcast_ref::<ApiError>().is_some_and(ApiError::is_signed_out) => {}
                result => return result,
            }
        }
        let body = Refresh { refresh: self.login.refresh.clone(), device: Some(self.login.device) };
        self.obtain_tokens(self.request(Method::POST, "/v1/auth/refresh").timeout(REFRESH_TIMEOUT).json(&body)).await?;
        with_retries(request.bearer_auth(&self.login.access)).await
    }

    /// Saves the tokens at once, because the previous refresh token no longer works.
    pub(crate) async fn obtain_tokens(&mut self, request: RequestBuilder) -> anyhow::Result<()> {
        let response = with_retries(request.header("hubbub-client", "native")).await?;
        let tokens = response.json::<Tokens>().await.map_err(ApiError::from)?;
        (self.login.access, self.login.refresh) = (tokens.access, tokens.refresh);
        self.login_file.write(&self.login)
    }
}

fn copy(request: &RequestBuilder) -> anyhow::Result<RequestBuilder> {
    request.try_clone().context("the request is invalid")
}

async fn with_retries(request: RequestBuilder) -> anyhow::Result<Response> {
    for delay in BACKOFF.delays(RETRIES) {
        match attempt(copy(&request)?).await {
            Err(error) if error.is_temporary() => tokio::time::sleep(delay).await,
            result => return Ok(result?),
        }
    }
    Ok(attempt(request).await?)
}

async fn attempt(request: RequestBuilder) -> Result<Response, ApiError> {
    let response = request.send().await?;
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let (code, detail) = match response.json::<Problem>().await {
        Ok(problem) => (problem.code, problem.detail),
        Err(_) => (String::new(), format!("the server responded with {status}; check its URL and any proxy")),
    };
    Err(ApiError { status: Some(status), code, detail })
}
