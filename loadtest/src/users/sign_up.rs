//! Signs users up through the public API, at the full cost of password hashing.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use hyper::Method;
use schema::{DeviceId, ErrorCode};
use uuid::Uuid;

use super::{OnProgress, PASSWORD, SETUP_TIMEOUT, TestUser, source};
use crate::client::{Api, Error, Target, is_temporary};

const CONCURRENT_SIGN_UPS: usize = 8;
/// The timeout for the first request, which a node serves from memory.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// Signs up `count` users, named by the prefix and their number. `sources` selects the first loopback source address; `None` uses the
/// machine's default. Fails if the node refuses permanently or for a minute.
pub async fn sign_up(target: Target, sources: Option<u32>, prefix: &str, count: u32, on_progress: OnProgress<'_>) -> Result<Vec<TestUser>> {
    let anonymous = Api::anonymous(target);
    let probe = tokio::time::timeout(PROBE_TIMEOUT, anonymous.call::<serde_json::Value>(Method::GET, "/openapi.json", None));
    // Any response will do, because the sign-up gives better errors.
    ensure!(probe.await.is_ok(), "{} accepts connections but does not respond; is it a Hubbub node?", target.node);
    let done = AtomicU32::new(0);
    let users = stream::iter(0..count)
        .map(|n| {
            let name = format!("{prefix}{n}");
            let done = &done;
            let target = Target { source: sources.map(|first| source(first, n)), ..target };
            async move {
                let user = sign_up_one(target, &name, PASSWORD).await.with_context(|| format!("cannot sign up {name}"))?;
                on_progress(done.fetch_add(1, Ordering::Relaxed) + 1);
                anyhow::Ok(user)
            }
        })
        .buffered(CONCURRENT_SIGN_UPS);
    users.try_collect().await
}

/// Retries while the node is busy hashing or is shutting down.
pub(crate) async fn sign_up_one(target: Target, name: &str, password: &str) -> Result<TestUser> {
    let device = DeviceId(Uuid::now_v7());
    let started = Instant::now();
    let api = Api::anonymous(target);
    let mut is_retry = false;
    loop {
        let response = tokio::time::timeout(SETUP_TIMEOUT, api.sign_up(name, password, device)).await;
        let mut result = response.with_context(|| format!("{} did not respond within a minute", target.node))?;
        // An attempt that failed temporarily may have created the account.
        if is_retry && matches!(&result, Err(Error::Problem(problem)) if problem.code == ErrorCode::NameTaken.text()) {
            result = api.log_in(name, password, device).await;
        }
        is_retry = true;
        match result {
            Ok(tokens) => return Ok(TestUser { name: name.to_owned(), device, tokens }),
            Err(error) if is_temporary(&error) && started.elapsed() < SETUP_TIMEOUT => tokio::time::sleep(Duration::from_millis(50)).await,
            Err(Error::Connect(error)) => bail!("cannot connect to {}: {error}", target.node),
            Err(Error::Problem(problem)) if problem.code != ErrorCode::RateLimited.text() => bail!("{}: {}", problem.code, problem.detail),
            Err(error) if !matches!(error, Error::Problem(_)) => {
                bail!("{} did not respond like a Hubbub node ({error}); check the port and the scheme (http:// or https://)", target.node)
            }
            Err(error) => bail!(
                "{error}. By default one address may sign up 60 users, then one every 30 s; use an API key or raise \
                 `auth.signups_per_address_burst`"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::http_server;

    fn problem(code: ErrorCode, temporary: bool) -> (u16, Value) {
        let status = code.http_status();
        (
            status,
            json!({ "type": "", "title": "", "status": status, "code": code.text(), "number": 0, "detail": "", "temporary": temporary }),
        )
    }

    #[tokio::test]
    async fn a_taken_name_is_signed_in_to_only_after_a_temporary_failure() {
        let taken = || Some(problem(ErrorCode::NameTaken, false));
        let tokens = json!({ "user": Uuid::nil(), "login": Uuid::nil(), "access": "token", "expires_in_s": 60 });
        let (address, node) = http_server(vec![Some(problem(ErrorCode::Unavailable, true)), taken(), Some((200, tokens)), taken()]);
        assert_eq!(sign_up_one(Target::new(address), "ada", PASSWORD).await.unwrap().tokens.access, "token");
        let error = sign_up_one(Target::new(address), "ada", PASSWORD).await.err().unwrap();
        for (request, path) in node.join().unwrap().iter().zip(["signup", "signup", "login", "signup"]) {
            assert!(request.starts_with(&format!("POST /v1/auth/{path} ")), "{request}");
        }
        assert!(error.to_string().starts_with("name_taken"), "{error}");
    }
}
