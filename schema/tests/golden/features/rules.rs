//! Record samples for grants, server settings, message requests, quotas and the evidence of reports.

use schema::id::ReportId;
use schema::record::*;
use schema::rest::{ServerSettings, SignUpMode};
use schema::{EventBody, IntegrationId};

use crate::golden::files::read_msgpack;
use crate::golden::record::{check, check_added};
use crate::golden::sample::*;

fn grant(issuer: Issuer) -> Grant {
    Grant { account: Some(Basis { user: ann(), epoch: AT }), issuer, ceiling: Ceiling::Erase, proved_at: AT }
}

pub fn records() {
    let (user, room) = (ann(), room());
    check("last_disabled", &LastDisabled { user, at: AT });
    check("server_settings", &ServerSettings { message_requests: true, require_recent_sign_in: true, ..ServerSettings::default() });
    check("server_settings_signup", &ServerSettings { signup: Some(SignUpMode::Invite), ..ServerSettings::default() });
    let request = |state| StoredRequest { room, workspace: Some(workspace()), from: bob(), at: AT, state };
    let requests = [RequestState::Pending, RequestState::Accepted, RequestState::Declined].map(request).into();
    check("request_list", &RequestList { user, requests });
    check("hidden_members", &HiddenMembers { room, users: vec![user] });
    check("quota_usage", &QuotaUsage { user, quota: "documents".into(), items: vec![cmid().0] });
    check("report_evidence", &ReportEvidence { room, seq: 7, report: ReportId(cmid().0), author: user, texts: vec![TEXT.into()] });
    check("report_watchers", &ReportWatchers { users: vec![user] });
    check("text_reaction", &Annotation(event(9, 3, EventBody::React { target: 3, emoji: ":parrot:".into(), on: true })));

    let basis = Basis { user: bob(), epoch: AT };
    let issuers = [Issuer::Server, Issuer::ApiKey(IntegrationId(cmid().0)), Issuer::Admin(basis), Issuer::User(basis)];
    for (number, issuer) in issuers.into_iter().enumerate() {
        let field = std::collections::BTreeMap::from([("grant".to_owned(), grant(issuer))]);
        assert_eq!(read_msgpack("record", &format!("stored_grant_{number}")), schema::wire::to_msgpack(&field));
    }
    let disabled = DisabledAccount { user, since: AT, ban_only: None, deleted_bot: false };
    check_added("disabled_cause", &disabled, &DisabledAccount { ban_only: Some(true), ..disabled });
    check_added("authorship", &AssistantRoom::default(), &AssistantRoom { author: Some(user), ..AssistantRoom::default() });
}

#[test]
fn an_extended_row_and_its_released_type_read_each_other() {
    let reset = PasswordReset { user: ann(), code_hash: [0xab; 32], created_by: bob(), expires_at: AT };
    let extended = Granted::with_grant(reset.clone(), grant(Issuer::Server));
    assert!(Granted::<PasswordReset>::decode_row(&extended.encode_row()).unwrap() == extended);
    assert!(PasswordReset::decode_row(&extended.encode_row()).unwrap() == reset);
    let from_release = Granted::<PasswordReset>::decode_row(&reset.encode_row()).unwrap();
    assert!(from_release.record == reset && from_release.grant.is_none());
}
