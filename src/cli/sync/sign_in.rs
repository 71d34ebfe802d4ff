//! Resumes the directory's saved sign-in, or signs in with a password or a token.

use std::io::{IsTerminal, stdin};

use anyhow::{Context, bail};
use reqwest::Method;
use schema::rest::{LogIn, Rooms};
use schema::{DeviceId, ErrorCode};
use uuid::Uuid;

use super::api::{Api, ApiError, Login, has_code};
use super::args::SyncArgs;
use super::directory::Directory;
use super::login_file::LoginFile;
use super::prompt;

const DEFAULT_SERVER: &str = "http://127.0.0.1:8080";

/// Also returns the user's rooms, whose request proves that the sign-in works.
pub async fn connect(args: &SyncArgs, server: Option<String>, directory: &Directory) -> anyhow::Result<(Api, Rooms)> {
    let login_file = LoginFile::open(directory)?;
    let saved = login_file.read()?;
    let server = server.or_else(|| saved.as_ref().map(|login| login.server.clone())).unwrap_or_else(|| DEFAULT_SERVER.to_owned());
    // Saved tokens never go to another server.
    if let Some(login) = saved.filter(|login| login.server == server && (args.user.is_none() || args.user == login.user)) {
        let mut api = Api::new(login, login_file.clone())?;
        match api.get("/v1/rooms").await {
            Err(error) if error.downcast_ref::<ApiError>().is_some_and(ApiError::is_signed_out) => {}
            rooms => return Ok((api, rooms?)),
        }
    }
    let mut api = Api::new(read_login(args, server)?, login_file.clone())?;
    if let Some(name) = api.login.user.clone() {
        log_in(&mut api, name).await?;
    }
    let rooms = api.get("/v1/rooms").await.context("cannot sign in")?;
    login_file.write(&api.login)?;
    Ok((api, rooms))
}

/// Returns a login with either a username or a token.
fn read_login(args: &SyncArgs, server: String) -> anyhow::Result<Login> {
    if let Some(path) = &args.token_file {
        let text = hubbub_credentials::read_text(path).context("--token-file")?;
        return with_token(server, &text);
    }
    let name = match &args.user {
        Some(name) => name.clone(),
        None if stdin().is_terminal() => prompt::line(&format!("Username on {server} (empty to use a token from the Files panel)"))?,
        None => bail!("not signed in to {server}; run this in a terminal, or pass --user or --token-file"),
    };
    match name.trim() {
        "" => with_token(server, &prompt::secret("Token")?),
        name => Ok(Login { server, user: Some(name.to_owned()), device: DeviceId(Uuid::new_v4()), ..Login::default() }),
    }
}

/// Accepts a bare token, and the text or JSON output of `hubbub token`.
fn with_token(server: String, text: &str) -> anyhow::Result<Login> {
    let words: Vec<&str> = text.split(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c)).collect();
    let find = |prefix: &str| words.iter().find(|word| word.starts_with(prefix)).map(|word| (*word).to_owned());
    match (find("hr_"), find("eyJ")) {
        (None, None) => bail!("no token found; create one under Sync in the room's Files panel"),
        (refresh, access) => Ok(Login { server, refresh, access: access.unwrap_or_default(), ..Login::default() }),
    }
}

async fn log_in(api: &mut Api, name: String) -> anyhow::Result<()> {
    let password = prompt::secret("Password")?;
    let mut body = LogIn { name, password, device: api.login.device, label: "File sync".to_owned(), code: None };
    loop {
        let request = api.request(Method::POST, "/v1/auth/login").json(&body);
        match api.obtain_tokens(request).await {
            Err(error) if has_code(&error, ErrorCode::TotpRequired) => body.code = Some(prompt::line("Two-factor code")?),
            result => return result.context("cannot sign in"),
        }
    }
}
