//! Serves the `rpc` service that takes attention reports. The connection's own node answers.

use features::notify::Notifier;
use schema::error::RequestError;
use schema::rest::ReportAttention;
use schema::{ErrorCode, LoginId, UserId};

/// `data` and the result are JSON text.
pub(super) async fn report(notifier: &Notifier, user: UserId, login: Option<LoginId>, data: &str) -> Result<String, RequestError> {
    let Ok(ReportAttention { active }) = serde_json::from_str::<ReportAttention>(data) else {
        return Err(RequestError::bad_request("field `data`: expected an object whose only field is `active`, a boolean"));
    };
    notifier.report_attention(user, login.ok_or(ErrorCode::Unavailable)?, active).await?;
    Ok("{}".to_owned())
}
