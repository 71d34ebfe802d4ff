//! Pure. The refresh token format: `hr_<user>.<login>.<rotation>.<secret>`. The ids locate the login with one read, and the stored hash
//! authenticates the token.

use schema::{LoginId, UserId};
use uuid::Uuid;

const PREFIX: &str = "hr_";
const BYTES_MAX: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    pub user: UserId,
    pub login: LoginId,
    pub rotation: u32,
}

pub fn encode(claim: Claim, secret: &str) -> String {
    let Claim { user, login, rotation } = claim;
    format!("{PREFIX}{}.{}.{rotation}.{secret}", user.0.simple(), login.0.simple())
}

/// Accepts only the exact output of `encode`, so each token has one spelling.
pub fn parse(token: &str) -> Option<Claim> {
    if token.len() > BYTES_MAX {
        return None;
    }
    let mut parts = token.strip_prefix(PREFIX)?.split('.');
    let user = UserId(Uuid::try_parse(parts.next()?).ok()?);
    let login = LoginId(Uuid::try_parse(parts.next()?).ok()?);
    let rotation = parts.next()?.parse().ok()?;
    let secret = parts.next()?;
    let claim = Claim { user, login, rotation };
    (parts.next().is_none() && encode(claim, secret) == token).then_some(claim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_exact_encoding_of_a_token_parses() {
        let claim = Claim { user: UserId::from_bytes([1; 16]), login: LoginId::from_bytes([2; 16]), rotation: 7 };
        let token = encode(claim, "c2VjcmV0");
        assert_eq!(parse(&token), Some(claim));
        let upper = token.replace("hr_0101", "hr_{0101");
        for other in ["", "hr_", "hr_a.b.c.d", &token[1..], &format!("{token}.x"), &token.replace(".7.", ".+7."), &upper] {
            assert_eq!(parse(other), None, "{other}");
        }
        assert_eq!(parse(&format!("hr_{}", "x.".repeat(1000))), None);
    }
}
