//! Record samples for moderation, the audit log and engagement.

use schema::id::{ReportId, RuleId};
use schema::record::{AuditDay, AuditRow, BlockList, EngagementRow, ModerationItem, ModerationRow, ReportQueue};
use schema::rest::*;

use crate::golden::record::check;
use crate::golden::sample::*;

pub fn records() {
    let (scope, rule_id, id) = (workspace(), RuleId::from_bytes([7; 16]), ReportId::from_bytes([8; 16]));
    let rule = ModerationRule {
        id: Some(rule_id),
        name: "Spam".into(),
        kind: RuleKind::Words,
        action: RuleAction::Timeout,
        enabled: true,
        reason: "No advertising".into(),
        values: vec!["casino*".into()],
        sensitivity: Some(RuleSensitivity::Low),
        limit: Some(3),
        window_seconds: Some(30),
        timeout_seconds: Some(60),
        exempt_users: vec![ann()],
        exempt_rooms: vec![room()],
    };
    check("moderation_rules", &ModerationRow { scope, item: ModerationItem::Rules(vec![rule]) });
    let limits = PostingLimits { slow_mode_seconds: 30, announcement_only: true };
    check("moderation_posting", &ModerationRow { scope, item: ModerationItem::Posting { channel: room(), limits } });
    let sanction = Sanction {
        user: bob(),
        kind: SanctionKind::Timeout,
        channel: Some(room()),
        reason: "Spam".into(),
        by: ann(),
        at: AT,
        until: Some(AT + 1),
    };
    check("moderation_sanction", &ModerationRow { scope, item: ModerationItem::Sanction(sanction) });
    check("block_list", &BlockList { user: ann(), blocked: vec![bob()] });
    check("report_queue", &ReportQueue { scope, position: 2, open: vec![(1, id)], resolved: vec![(2, id)] });
    let report = MessageReport {
        id,
        workspace: Some(scope),
        room: room(),
        seq: 42,
        author: bob(),
        context_to: 45,
        created_at: AT,
        reporters: vec![Reporter { user: ann(), category: ReportCategory::Spam }],
        rules: vec![rule_id],
        resolution: Some(ReportResolution { outcome: ReportOutcome::Deleted, by: ann(), at: AT }),
    };
    check("message_report", &report);
    let bucket = AuditDay { scope, day: 20_048 };
    check("audit_day", &bucket);
    let targets = [("user".to_owned(), bob().to_string())].into();
    let entry = AuditEntry {
        id: cmid().to_string(),
        at: AT,
        actor: AuditActor::User(ann()),
        action: "putSanction".into(),
        targets,
        status: Some(200),
    };
    check("audit_row", &AuditRow { bucket, entry });
    check("engagement_row", &EngagementRow { day: 20_048, process: 9, messages: 120, media: 4 });
}
