//! Serves the `rpc` service that renews resume tokens. The connection's own node answers, and keeps nothing.

use schema::resume::Renew;
use schema::server::Refusal;
use schema::{ErrorCode, UserId};
use hubbub_auth::{Auth, Error};

/// `data` and the result are JSON text. The caller sets the refusal's request ID.
pub(super) async fn renew(auth: &Auth, user: UserId, data: &str) -> Result<String, Refusal> {
    let refusal = |code, message: String| Refusal { message, ..Refusal::new(0, code) };
    // The parser's own error could quote the token.
    let Ok(Renew { token }) = serde_json::from_str::<Renew>(data) else {
        return Err(refusal(ErrorCode::BadRequest, "field `data`: expected an object whose only field is `token`".to_owned()));
    };
    match auth.renew_resume_token(user, &token).await {
        Ok(renewed) => Ok(serde_json::to_string(&renewed).expect("a string and a number encode as JSON")),
        Err(Error::Forbidden(message)) => Err(refusal(ErrorCode::Forbidden, message.to_owned())),
        Err(error) => Err(Refusal::new(0, error.code())),
    }
}
