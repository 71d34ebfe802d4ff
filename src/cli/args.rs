//! The commands and arguments with their help texts, and their conversion to admin commands.

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Context;
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use hubbub_admin::AdminCommand;
use schema::rest::MakeInvite;
use schema::{RoomId, RoomKind, RoomSettings};

use super::api_keys::ApiKeyCommand;
use super::cluster::ClusterCommand;
use super::plan::PlanArgs;
use super::schema::SchemaCommand;
use super::trace::TraceCommand;

#[derive(Parser)]
#[command(name = "hubbub", version, about = "A clustered chat server with durable, ordered messages")]
#[command(after_help = "Commands connect to the node running on node.data_dir, or open the data directly if no node is running.")]
pub struct Cli {
    /// Configuration file; defaults to hubbub.toml in the working directory, if present
    #[arg(long, global = true, value_name = "FILE", env = hubbub_config::FILE_VARIABLE)]
    pub config: Option<PathBuf>,
    /// Print JSON
    #[arg(long, global = true)]
    pub json: bool,
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// Run a node until SIGTERM or Ctrl-C
    Serve {
        /// Address of a cluster node to join, unless this node is already a member; may be repeated
        #[arg(long, value_name = "HOST:PORT")]
        join: Vec<String>,
        /// File containing a token from `hubbub cluster token`; without --join, connects to the node that issued it
        #[arg(long, value_name = "FILE")]
        token_file: Option<PathBuf>,
    },
    /// Check the node at listen.admin; exit with 0 if it is ready
    Health,
    /// Show live node status, load and the busiest rooms
    Top {
        /// Print one snapshot and exit
        #[arg(long)]
        once: bool,
    },
    /// Trace a message's path and timing across the cluster
    Trace(TraceCommand),
    /// Estimate the nodes, CPU, memory and storage for a workload from local measurements
    Plan(PlanArgs),
    /// Rotate the master key of encryption at rest (online or offline)
    Encryption {
        #[command(subcommand)]
        command: super::encryption::EncryptionCommand,
    },
    /// Manage the cluster
    Cluster {
        #[command(subcommand)]
        command: ClusterCommand,
    },
    /// Manage user accounts
    User {
        #[command(subcommand)]
        command: UserCommand,
    },
    /// Manage the keys of the server API
    Apikey {
        #[command(subcommand)]
        command: ApiKeyCommand,
    },
    /// Create and list rooms
    Room {
        #[command(subcommand)]
        command: RoomCommand,
    },
    /// Sync a room's files with a local directory
    Files {
        #[command(subcommand)]
        command: super::sync::FilesCommand,
    },
    /// Sign a user in without a password and print the tokens
    Token {
        /// Username
        name: String,
        /// Name shown in the user's device list
        #[arg(long, default_value = "command line")]
        label: String,
    },
    /// Manage the keys that sign access tokens
    Keys {
        #[command(subcommand)]
        command: KeysCommand,
    },
    /// Inspect and validate the configuration
    Config {
        #[command(subcommand)]
        command: ConfigCommand,
    },
    /// Change the running node's log level until it restarts
    Log {
        /// A level such as "debug", or per-target levels such as "info,hubbub=debug"
        level: String,
    },
    /// Write a consistent backup (online or offline), or verify one
    Backup(super::backup::BackupArgs),
    /// Restore a backup into node.data_dir, which must be empty; repeat the command if it was interrupted
    Restore(super::restore::RestoreArgs),
    /// Resume the webhooks, pushes and e-mail that a restore paused (online or offline)
    Outbound {
        #[command(subcommand)]
        command: super::outbound::OutboundCommand,
    },
    /// Import history from Slack, Discord, Mattermost, a Hubbub archive or JSON Lines
    ///
    /// The format is detected. Running the command again adds only what is missing. Authors get accounts without passwords unless
    /// --map names an existing one.
    Import(super::import::ImportArgs),
    /// Export a room's messages as JSON Lines that `import` accepts
    ///
    /// Includes the latest text, author, original time and thread of each message. Omits deleted messages, reply links, reactions and
    /// pins.
    Export {
        /// Room id from `hubbub room list`
        #[arg(value_name = "ROOM-ID", value_parser = room_id)]
        room: RoomId,
        /// Export all events in API format, including reactions, pins and membership changes
        #[arg(long)]
        events: bool,
        /// Write a zip of the room or workspace instead, with threads, reactions, pins, files and readable HTML
        #[arg(long, value_name = "FILE", conflicts_with = "events")]
        archive: Option<PathBuf>,
    },
    /// Run a shared store process, or copy data between stores
    Store {
        #[command(subcommand)]
        command: StoreCommand,
    },
    /// Manage the Cassandra or ScyllaDB schema
    Schema {
        #[command(subcommand)]
        command: SchemaCommand,
    },
    /// Print a shell completion script
    Completions {
        /// Target shell
        shell: Shell,
    },
}

#[derive(Subcommand)]
pub enum StoreCommand {
    /// Count where words are stored, including in the embedded store's files, to verify an erasure; needs disk space for a temporary backup
    Scan {
        /// ASCII letters and digits; case is ignored
        #[arg(required = true, value_name = "WORD")]
        words: Vec<String>,
    },
    /// Read every file in the node's file storage, and report those that are missing, damaged, or unencrypted in an encrypted store
    CheckFiles {
        /// Accept the storage as the installation's although it lacks files, so that uploads, deletions and erasures go on
        #[arg(long)]
        allow_missing: bool,
    },
    /// Encrypt the files that an encrypted store's file storage holds unencrypted; nodes can keep running
    EncryptFiles,
    /// Remove deleted data from the files of a stopped embedded store or store process now
    Scrub,
    /// Repair a stopped embedded store or store process that refuses to start, keep every intact message, and list what is lost
    Repair {
        /// Only list what is lost
        #[arg(long)]
        dry_run: bool,
    },
    /// Accept a store that has gone back in time, such as to a disk or database snapshot, and give it a new installation ID; stop all nodes first
    Resume {
        /// Rebuild every room, and not only those whose tables disagree; this takes far longer
        #[arg(long)]
        full: bool,
    },
    /// Run a store process for nodes with store.backend = "remote", until SIGTERM or Ctrl-C
    Serve {
        /// Data directory; a single node's existing data directory also works
        #[arg(long, value_name = "DIR")]
        data: PathBuf,
        /// Address to listen on for nodes
        #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7700")]
        listen: SocketAddr,
        /// Address for health probes and metrics; disabled by default
        #[arg(long, value_name = "ADDR")]
        admin: Option<SocketAddr>,
        /// File containing the shared secret that nodes authenticate with; defaults to DIR/secret, created on first start
        #[arg(long, value_name = "FILE")]
        secret_file: Option<PathBuf>,
        /// TLS certificate (PEM); required unless listening on loopback
        #[arg(long, value_name = "FILE", requires = "tls_key")]
        tls_cert: Option<PathBuf>,
        /// TLS private key (PEM)
        #[arg(long, value_name = "FILE", requires = "tls_cert")]
        tls_key: Option<PathBuf>,
    },
    #[command(flatten)]
    Binding(super::binding::BindingCommand),
    /// Copy node.data_dir into the configured store and verify the copy
    ///
    /// The source must be stopped and the destination empty. Running the command again resumes an interrupted copy, unless the source
    /// has changed. If encryption.key is set, the copy is encrypted.
    Copy(super::copy::CopyArgs),
}

#[derive(Subcommand)]
pub enum UserCommand {
    /// Create an account; the first one is an administrator
    ///
    /// Without --password-stdin or --password-file, a password is generated and printed once.
    Add {
        /// Username
        name: String,
        /// Display name; defaults to the username
        #[arg(long, default_value = "")]
        display: String,
        /// Make the user an administrator
        #[arg(long)]
        admin: bool,
        #[command(flatten)]
        password: PasswordFrom,
    },
    /// Create accounts in bulk, without passwords
    ///
    /// Prints one JSON line per user with `id`, `name` and `made` (false for an existing account, which is left unchanged). Stops at the
    /// first invalid line and is safe to run again. Use `hubbub user password` to enable password sign-in.
    AddAll {
        /// One user per line: a username or {"name": …, "display": …}; "-" reads stdin
        file: PathBuf,
        /// Also sign each user in and print `access`, `expires_in_s`, `refresh`, `login` and `device`
        #[arg(long)]
        tokens: bool,
        /// Name shown in the user's device list
        #[arg(long, default_value = "command line")]
        label: String,
    },
    /// List accounts by name
    List {
        /// Start after this username
        #[arg(long, default_value = "")]
        after: String,
        /// Maximum number of accounts to list
        #[arg(long, default_value_t = 1000)]
        limit: usize,
    },
    /// Create a sign-up invitation code for auth.signup = "invite"; it is shown only once
    Invite {
        /// Maximum number of sign-ups
        #[arg(long, default_value_t = 1)]
        uses: u32,
        /// Days until the code expires
        #[arg(long, default_value_t = 7)]
        days: u32,
        /// Note shown in the invitation list
        #[arg(long, default_value = "")]
        note: String,
    },
    /// Disable an account and sign out its devices within 2 s; its messages remain
    ///
    /// Its linked identities, address, scheduled messages and export link are suspended until the user confirms them.
    Disable {
        /// Username
        name: String,
        /// Also revoke the API keys that the user created; otherwise they are listed and keep working
        #[arg(long)]
        revoke_api_keys: bool,
    },
    /// Permanently erase an account with its messages and files, and print the receipt
    Delete {
        /// Username or user id
        user: String,
        /// Confirm the erasure
        #[arg(long)]
        yes: bool,
    },
    /// Re-enable a disabled account
    Enable {
        /// Username
        name: String,
    },
    /// Make a user an administrator
    Promote {
        /// Username
        name: String,
    },
    /// Remove a user's second factor and recovery codes
    ResetTotp {
        /// Username
        name: String,
    },
    /// Set a user's password and sign out all their devices
    ///
    /// Without --password-stdin or --password-file, a password is generated and printed once. The user's linked identities, address,
    /// scheduled messages and export link are suspended until the user confirms them.
    Password {
        /// Username
        name: String,
        /// Also revoke the API keys that the user created; otherwise they are listed and keep working
        #[arg(long)]
        revoke_api_keys: bool,
        #[command(flatten)]
        password: PasswordFrom,
    },
}

/// Passwords are never arguments, which other local users can see.
#[derive(Args)]
#[group(multiple = false)]
pub struct PasswordFrom {
    /// Read the password from the first line of stdin
    #[arg(long)]
    password_stdin: bool,
    /// Read the password from the first line of a file
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

#[derive(Subcommand)]
pub enum RoomCommand {
    /// List all rooms
    List,
    /// Repair a damaged room while the nodes run, and list what is lost; every database node must be up
    Repair {
        /// Room id
        #[arg(value_parser = room_id)]
        room: RoomId,
        /// Only list what would be recovered and lost
        #[arg(long)]
        dry_run: bool,
    },
    /// Create a room
    Create {
        /// Name of the group, channel or workspace
        #[arg(default_value = "")]
        name: String,
        /// Username of the owner
        #[arg(long, value_name = "USER")]
        owner: String,
        /// Type of room
        #[arg(long, value_enum, default_value_t = Kind::Group)]
        kind: Kind,
        /// Topic of the room
        #[arg(long, default_value = "")]
        topic: String,
        /// Workspace id; required for channels
        #[arg(long, value_name = "ID", value_parser = room_id)]
        workspace: Option<RoomId>,
        /// Let workspace members find and join the channel
        #[arg(long)]
        public: bool,
        /// Username of an additional member; may be repeated
        #[arg(long = "member", value_name = "USER")]
        members: Vec<String>,
    },
}

#[derive(Clone, Copy, ValueEnum)]
pub enum Kind {
    Direct,
    Group,
    Channel,
    Workspace,
}

#[derive(Subcommand)]
pub enum KeysCommand {
    /// Rotate the signing key; existing tokens stay valid until they expire
    ///
    /// Other nodes load the new key within 30 s. Until then they reject its tokens, and clients refresh.
    Rotate,
}

#[derive(Subcommand)]
pub enum ConfigCommand {
    /// Print the effective configuration and the source of each value, without secrets
    Print,
    /// Validate the configuration
    Check {
        /// Also try each configured service, and say what to change
        #[arg(long)]
        connect: bool,
        /// Also write to the bucket that takes backups
        #[arg(long, requires = "connect", value_name = "s3://BUCKET/PREFIX")]
        backup: Option<PathBuf>,
    },
}

/// Overrides the cluster configuration with the command-line arguments.
pub(crate) fn apply_join_args(cluster: &mut hubbub_config::Cluster, join: Vec<String>, token_file: Option<PathBuf>) -> anyhow::Result<()> {
    if !join.is_empty() {
        cluster.join = join;
    }
    if let Some(file) = token_file {
        let token = hubbub_credentials::read_text(&file).context("--token-file")?;
        cluster.token = token.trim().to_owned();
    }
    Ok(())
}

pub fn room_id(text: &str) -> Result<RoomId, &'static str> {
    text.parse().map_err(|_| "invalid room id; see `hubbub room list`")
}

/// Converts a subcommand that maps to a single admin command, which `AddAll` and `Delete` do not.
pub(crate) fn user_admin_command(command: UserCommand) -> anyhow::Result<AdminCommand> {
    Ok(match command {
        UserCommand::AddAll { .. } => unreachable!("handled by cli::add_all"),
        UserCommand::Add { name, display, admin, password } => {
            AdminCommand::AddUser { name, display, password: super::secret::read(&password)?, admin }
        }
        UserCommand::List { after, limit } => AdminCommand::ListUsers { after, limit },
        UserCommand::Invite { uses, days, note } => AdminCommand::Invite(MakeInvite { uses, days, note }),
        UserCommand::Delete { .. } => anyhow::bail!("`user delete` is not a single admin command"),
        UserCommand::Disable { name, .. } => AdminCommand::DisableUser { name, disabled: true },
        UserCommand::Enable { name } => AdminCommand::DisableUser { name, disabled: false },
        UserCommand::Promote { name } => AdminCommand::PromoteUser { name },
        UserCommand::ResetTotp { name } => AdminCommand::ResetTotp { name },
        UserCommand::Password { name, password, .. } => AdminCommand::SetPassword { name, password: super::secret::read(&password)? },
    })
}

pub(crate) fn room_admin_command(command: RoomCommand) -> AdminCommand {
    match command {
        RoomCommand::List => AdminCommand::ListRoomsPage { cursor: None },
        RoomCommand::Repair { .. } => unreachable!("a repair takes several commands"),
        RoomCommand::Create { name, owner, kind, topic, workspace, public, members } => {
            let kind = match kind {
                Kind::Direct => RoomKind::Direct,
                Kind::Group => RoomKind::Group,
                Kind::Channel => RoomKind::Channel,
                Kind::Workspace => RoomKind::Workspace,
            };
            AdminCommand::CreateRoom { owner, kind, settings: RoomSettings { name, topic, workspace, public, archived: false }, members }
        }
    }
}

impl PasswordFrom {
    pub fn file(&self) -> Option<&std::path::Path> {
        self.password_file.as_deref()
    }
    pub(crate) fn is_stdin(&self) -> bool {
        self.password_stdin
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_commands_are_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_password_cannot_be_given_as_an_argument() {
        assert!(Cli::try_parse_from(["hubbub", "user", "add", "ada", "--password", "x"]).is_err());
        assert!(Cli::try_parse_from(["hubbub", "user", "add", "ada", "--password-stdin", "--password-file", "f"]).is_err());
    }
}
