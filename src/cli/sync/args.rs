//! The arguments of `hubbub files`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[derive(Subcommand)]
pub enum FilesCommand {
    /// Sync a directory with a room's files in both directions
    ///
    /// Runs on any machine that can reach the server. The first run asks you to sign in, and the sign-in is saved in ~/.local/state/hubbub.
    /// If a file changed on both sides, both copies are kept.
    Sync(Box<SyncArgs>),
}

#[derive(Args)]
pub struct SyncArgs {
    /// The room's address from the browser, or its id or name
    pub room: String,
    /// The local directory; created if its parent exists
    pub dir: PathBuf,
    /// Keep syncing until SIGTERM or Ctrl-C
    #[arg(long)]
    pub watch: bool,
    /// Server URL, unless ROOM is an address; defaults to the last one used in DIR, or port 8080 on this machine
    #[arg(long)]
    pub url: Option<String>,
    /// Username; the password and any two-factor code are prompted for, or read as lines from stdin
    #[arg(long, value_name = "NAME")]
    pub user: Option<String>,
    /// File containing a token from the Files panel or from `hubbub token`, or an access token
    #[arg(long, value_name = "FILE", conflicts_with = "user")]
    pub token_file: Option<PathBuf>,
    /// Delete missing files from the room even if most of DIR is missing
    #[arg(long)]
    pub allow_mass_delete: bool,
    /// Download missing files again instead of deleting them from the room
    #[arg(long, conflicts_with = "allow_mass_delete")]
    pub restore_missing: bool,
}
