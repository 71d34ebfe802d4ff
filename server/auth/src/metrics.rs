//! Authentication metrics. The handles are registered once, so every series is exported from the start.

use std::sync::OnceLock;

use metrics::{Counter, counter};

pub struct Metrics {
    pub signed_in: Counter,
    pub refused: Counter,
    /// Attempts that the rate limit rejected without a password check.
    pub limited: Counter,
    pub accounts_created: Counter,
    pub refresh_repeats: Counter,
    pub refresh_reuse: Counter,
    pub passwords_refused: Counter,
    pub signatures_verified: Counter,
}

pub fn metrics() -> &'static Metrics {
    static METRICS: OnceLock<Metrics> = OnceLock::new();
    let log_ins = |outcome| {
        counter!(
            description: "Sign-in attempts. Rising `limited`: guessing on one account; `refused`: on many.",
            "hubbub_auth_log_ins_total", "outcome" => outcome
        )
    };
    METRICS.get_or_init(|| Metrics {
        signed_in: log_ins("ok"),
        refused: log_ins("refused"),
        limited: log_ins("limited"),
        accounts_created: counter!(description: "Accounts created.", "hubbub_auth_accounts_made_total"),
        refresh_repeats: counter!(description: "Token refreshes repeated within the grace period.", "hubbub_auth_refresh_repeats_total"),
        refresh_reuse: counter!(
            description: "Logins revoked for refresh token reuse. Indicates a stolen token or a faulty client.",
            "hubbub_auth_refresh_reuse_total"
        ),
        passwords_refused: counter!(
            description: "Password checks rejected because the queue was full.",
            "hubbub_auth_passwords_refused_total"
        ),
        signatures_verified: counter!(
            description: "Access token signatures verified (cache misses).",
            "hubbub_auth_signatures_verified_total"
        ),
    })
}
