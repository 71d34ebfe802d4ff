//! The reference of error codes and WebSocket close codes, from the tables in `schema`.

use schema::error::Reason;
use schema::{CloseCode, ErrorCode};

use super::{check, table};

const INTRODUCTION: &str = "# Error reference

REST returns errors as `application/problem+json`, and WebSocket as an `error` event. Match on the code and the [reason](#reasons): the wording of messages can change.
Resend a retryable request unchanged, after the delay in `Retry-After` or `retry_after_ms` if there is one.
For start-up failures, see [Troubleshooting](../operate/troubleshooting.md).

";

const REASONS: &str = "## Reasons

A `reason` tells apart errors that share a code. It appears in REST problems, `error` events and the `failure` of a scheduled message. Batch results have only those up to `over_budget`.
Later releases add reasons, so treat an unknown or missing one as the code alone. See also [refusals by moderation](../use/moderation.md#refusals).

";

fn yes_or_no(value: bool) -> String {
    if value { "yes" } else { "no" }.to_owned()
}

#[test]
fn the_page_is_current() {
    let errors = ErrorCode::ALL.iter().map(|code| {
        let (number, status) = (code.number().to_string(), code.http_status().to_string());
        [format!("`{}`", code.text()), number, status, yes_or_no(code.is_temporary()), code.sentence().to_owned()]
    });
    let errors = table(["Code", "Number", "HTTP status", "Retryable", "Meaning"], errors);
    let reasons = Reason::ALL.iter().map(|reason| {
        let name = serde_json::to_string(reason).unwrap().replace('"', "`");
        [name, format!("`{}`", reason.code().text()), reason.message().to_owned()]
    });
    let reasons = table(["Reason", "Code", "Meaning"], reasons);
    let closes = CloseCode::ALL.iter().map(|code| [code.number().to_string(), yes_or_no(code.may_reconnect()), code.sentence().to_owned()]);
    let closes = table(["Code", "Reconnect", "Meaning"], closes);
    check("errors.md", &format!("{INTRODUCTION}## Error codes\n\n{errors}{REASONS}{reasons}## WebSocket close codes\n\n{closes}"));
}
