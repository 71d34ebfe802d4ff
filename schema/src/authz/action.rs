//! The operations that need a permission. Each has its own action, so that changing one rule cannot change another.

use crate::Role;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Manage the server: accounts, invitations, keys and settings. This and the next two actions ignore the room.
    Administer,
    /// Manage the rules, reports and sanctions of the whole server.
    ModerateServer,
    /// Disable, sign out, erase or obtain credentials for an account.
    ManageAccount {
        is_admin: bool,
    },
    /// Create a direct room, group or workspace.
    CreateRoom,
    /// Read history, members, pins and receipts, and keep a read marker or a draft.
    Read,
    /// Download the room as an archive.
    Export,
    Report,
    /// Send a typing notice or a signal. It is decided like `Post`, but slow mode does not apply.
    Signal,
    /// Tell an encrypted room that a member's devices changed.
    AnnounceDevices,
    Post,
    /// Notify the whole room with `@here` or `@channel`.
    MentionAll,
    React,
    RemoveReaction,
    EditMessage {
        own: bool,
    },
    DeleteMessage {
        own: bool,
    },
    /// Publish a reason with a deletion.
    GiveReason,
    BulkDelete,
    Pin,
    Upload,
    RunCommand,
    /// Click a button of a bot's message.
    ClickButton,
    /// Create, edit, rename or restore a document.
    EditDocument,
    DeleteDocument {
        own: bool,
    },
    /// Add a version to the room's folder.
    WriteFolder,
    /// Mark a path in the room's folder as deleted. `own`: the principal added its current version.
    DeleteFile {
        own: bool,
    },
    /// Permanently remove earlier versions from the room's folder.
    PurgeVersions {
        own: bool,
    },
    /// Speak in a call.
    JoinCall,
    PresentStream,
    /// End a call that another user started.
    EndCall,
    /// Request a summary.
    UseAssistant,
    /// Turn the assistant on or off, set its instructions, or stop another user's answer.
    ManageAssistant,
    Join,
    /// Join a room as one of its members, which only repeats the role.
    Rejoin,
    Leave,
    /// Add a user who is not a member.
    Invite {
        role: Role,
    },
    Remove {
        target: Role,
    },
    ChangeRole {
        from: Role,
        to: Role,
    },
    ChangeSettings,
    /// Archive or restore the room.
    Archive,
    SetPicture,
    /// Add or remove custom emoji and stickers.
    ManageEmoji,
    /// Read rules, reports, sanctions and the audit log.
    ReviewModeration,
    /// Change rules and posting limits.
    Moderate,
    /// Time out or ban a user, who has these roles in the room and in its workspace.
    Sanction {
        target: Role,
        in_workspace: Role,
    },
    LiftSanction {
        target: Role,
    },
    /// `own`: the report is about the principal's message.
    ResolveReport {
        own: bool,
    },
    /// Become the owner of a channel by virtue of a workspace role.
    Recover,
    DeleteRoom,
    /// Set the maximum age of messages, including existing ones.
    SetRetention,
    /// Set the timer for future messages, or turn the maximum age off in a direct room.
    SetTimer,
    /// Turn on end-to-end encryption.
    EnableEncryption,
    /// In a workspace: list or revoke its invitation links.
    ManageInvites,
    /// In a workspace: find public channels.
    BrowseChannels,
    /// In a workspace: list private channels too.
    ListAllChannels,
    /// In a workspace.
    CreateChannel,
    /// Open the room to viewers, or close it.
    SetAccess,
    /// Subscribe to an open room.
    View,
}

/// What an action does to other users. Each class is subject to the restrictions of the previous one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Impact {
    /// It reads, or withdraws the principal's own content or access. Only roles limit it.
    Private,
    /// It enters a room. A ban prevents it.
    Entry,
    /// Others notice it. A timeout or a block prevents it.
    Visible,
    /// It changes the room's content. Announcement-only mode reserves it for moderators.
    Publishes,
}

impl Action {
    pub fn impact(self) -> Impact {
        use Action::*;
        match self {
            Administer | ModerateServer | ManageAccount { .. } => Impact::Private,
            Read | Export | Report | ReviewModeration | ManageInvites | BrowseChannels | ListAllChannels => Impact::Private,
            Leave | RemoveReaction | DeleteFile { own: true } => Impact::Private,
            DeleteFile { own: false } => Impact::Publishes,
            DeleteMessage { own } | DeleteDocument { own } | PurgeVersions { own } => {
                if own {
                    Impact::Private
                } else {
                    Impact::Visible
                }
            }
            Join | View => Impact::Entry,
            ClickButton => Impact::Visible,
            Rejoin | AnnounceDevices | React | UseAssistant | MentionAll | EnableEncryption => Impact::Visible,
            CreateRoom | CreateChannel | Invite { .. } | Remove { .. } | ChangeRole { .. } | Recover | DeleteRoom => Impact::Visible,
            ChangeSettings | Archive | SetPicture | ManageEmoji | ManageAssistant | SetRetention | SetTimer | SetAccess => Impact::Visible,
            GiveReason | BulkDelete | EndCall | Moderate | Sanction { .. } | LiftSanction { .. } | ResolveReport { .. } => Impact::Visible,
            Post | Signal | EditMessage { .. } | Pin | Upload | RunCommand | EditDocument | WriteFolder | JoinCall | PresentStream => {
                Impact::Publishes
            }
        }
    }

    /// Whether the decision in a channel needs the principal's workspace role, even without restrictions.
    ///
    /// Frequent actions depend on the channel alone. The workspace cascade keeps its members and archive state up to date.
    pub fn needs_workspace(self) -> bool {
        use Action::*;
        let reads = matches!(self, Read | View | Export | Report | Rejoin | UseAssistant);
        let deletes = matches!(self, DeleteMessage { own: true } | DeleteDocument { own: true } | PurgeVersions { own: true });
        let posts = matches!(self, Signal | AnnounceDevices | Post | React | RemoveReaction | EditMessage { .. } | Upload | RunCommand);
        !(reads || deletes || posts || matches!(self, ClickButton | Leave | EditDocument | WriteFolder | DeleteFile { .. } | JoinCall))
    }

    /// An archived room can be read, moderated, restored and deleted, and access to it can be revoked.
    pub(super) fn allowed_when_archived(self) -> bool {
        use Action::*;
        let reads =
            matches!(self, Read | View | Export | Report | Rejoin | AnnounceDevices | UseAssistant | BrowseChannels | ListAllChannels);
        let controls_access = matches!(self, Leave | Remove { .. } | ChangeRole { .. } | Recover | ManageInvites | SetAccess);
        let moderates =
            matches!(self, ReviewModeration | Moderate | Sanction { .. } | LiftSanction { .. } | ResolveReport { .. } | EndCall);
        reads || controls_access || moderates || matches!(self, Archive | DeleteRoom | SetRetention)
    }
}
