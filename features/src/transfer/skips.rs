//! The keys of `Report::skipped` that classify what an import left out. The report has no other field for that.

/// Counts a message once, however many of its fields are listed.
pub const TEXT: &str = "message with text that was left out";
pub(crate) const ERASED_AUTHOR: &str = "message of an erased account";
pub(crate) const DELETED_CHANNEL: &str = "message in a deleted channel, or with an erased account";
pub(crate) const MISSING_CONTENT: &str = "content that the export lacks";
pub(crate) const UNLISTED_DAY: &str = "day of a conversation that the export does not list";
pub(crate) const LEGACY_FOLDER: &str = "day in a folder whose name is not UTF-8";
pub(crate) const CANVAS: &str = "canvas or other file beside a channel's messages";
pub(crate) const HIDDEN_FILE: &str = "file hidden by Slack's free plan";
pub(crate) const DELETED_FILE: &str = "file deleted in Slack";
pub(crate) const UNEXPORTED_FILE: &str = "file that Slack did not export";
/// The error follows.
pub(crate) const FAILED_FILE: &str = "file: ";
/// Stands between the name of an export's object and the path of a field that was not imported.
pub const FIELD: &str = " field `";

/// Whether the key means a lost message, text or file.
pub(crate) fn is_loss(key: &str) -> bool {
    let losses = [
        TEXT,
        ERASED_AUTHOR,
        DELETED_CHANNEL,
        MISSING_CONTENT,
        UNLISTED_DAY,
        LEGACY_FOLDER,
        CANVAS,
        HIDDEN_FILE,
        DELETED_FILE,
        UNEXPORTED_FILE,
    ];
    losses.contains(&key) || key.starts_with(FAILED_FILE)
}
