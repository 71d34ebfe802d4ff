//! Serves the `rpc` service that renews resume tokens. The connection's own node answers, and keeps nothing.

use hubbub_auth::{Error, Tokens};
use schema::error::RequestError;
use schema::resume::Renew;
use schema::{ErrorCode, UserId};

/// `data` and the result are JSON text.
pub(super) async fn renew(tokens: &Tokens, user: UserId, data: &str) -> Result<String, RequestError> {
    // The parser's own error could quote the token.
    let Ok(Renew { token }) = serde_json::from_str::<Renew>(data) else {
        return Err(RequestError::bad_request("field `data`: expected an object whose only field is `token`"));
    };
    match tokens.renew_resume_token(user, &token).await {
        Ok(renewed) => Ok(serde_json::to_string(&renewed).expect("a string and a number encode as JSON")),
        Err(Error::Forbidden(message)) => Err(RequestError::new(ErrorCode::Forbidden, message)),
        Err(Error::Denied(reason)) => Err(reason.into()),
        Err(error) => Err(error.code().into()),
    }
}
