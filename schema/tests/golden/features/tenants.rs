//! Record samples for tenants and for sanctions that outlast an erasure.

use schema::UserId;
use schema::record::{CarryoverKey, FormerAccount, SanctionedIn, Tenancy, TenancyKind, TenantEntry, TenantState};
use schema::rest::TenantErasure;

use crate::golden::record::{check, check_added};
use crate::golden::sample::*;

pub fn records() {
    let user = UserId::from_bytes([7; 16]);
    let tenancy = Tenancy { kind: TenancyKind::User, id: user.0, workspace: workspace() };
    check("tenancy", &tenancy);
    check("tenant_entry", &TenantEntry::from(tenancy));
    check_added("tenant_entry_extra", &tenancy.into(), &TenantEntry { outside: true, ..tenancy.into() });
    let erasure = Some(TenantErasure { requested_at: AT, finished_at: Some(AT), rooms: 2, users: 3 });
    check("tenant_state", &TenantState { workspace: workspace(), suspended: true, groups_max_age_s: Some(60), erasure });
    let sanctioned = SanctionedIn { user, scope: workspace() };
    check("sanctioned_in", &sanctioned);
    check("former_account", &FormerAccount { identity: [8; 32], sanctioned: vec![sanctioned] });
    check("carryover_key", &CarryoverKey { secret: [9; 32] });
}
