//! Serves admin commands on a Unix socket. Access to it grants every privilege, so it has mode 0600 in a directory of mode 0700.

use std::fs::{DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use tokio::net::UnixListener;

use super::{AdminCommand, ExecuteCommand};

const DIRECTORY: &str = "admin";
const NAME: &str = "socket";
pub const PATH: &str = "/order";
const COMMAND_BYTES_MAX: usize = 4 << 20;

pub fn path(data_dir: &Path) -> PathBuf {
    data_dir.join(DIRECTORY).join(NAME)
}

/// Replaces any socket left by a crashed node. The caller must hold the data directory's lock.
pub fn bind(data_dir: &Path) -> io::Result<UnixListener> {
    let directory = data_dir.join(DIRECTORY);
    DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
    std::fs::set_permissions(&directory, Permissions::from_mode(0o700))?;
    let path = path(data_dir);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(&path)?;
    std::fs::set_permissions(&path, Permissions::from_mode(0o600))?;
    Ok(listener)
}

/// Runs until the future is dropped.
pub async fn serve<D: ExecuteCommand>(listener: UnixListener, handler: D) -> io::Result<()> {
    let router = Router::new().route(PATH, post(handle_command::<D>)).layer(DefaultBodyLimit::max(COMMAND_BYTES_MAX)).with_state(handler);
    axum::serve(listener, router).await
}

async fn handle_command<D: ExecuteCommand>(State(handler): State<D>, body: Bytes) -> Response {
    let Json(command) = match Json::<AdminCommand>::from_bytes(&body) {
        Ok(command) => command,
        Err(rejection) => return rejection.into_response(),
    };
    match handler.execute_command(command).await {
        Ok(response) => Json(response).into_response(),
        Err(refused) => (StatusCode::BAD_REQUEST, Json(refused)).into_response(),
    }
}
