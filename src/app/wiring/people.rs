//! Connects profile signals and groups.

use features::people::Groups;

use super::context::Wiring;

pub fn start(cx: &mut Wiring<'_>) -> Groups {
    cx.auth.signal_through(cx.host.clone());
    Groups::new(cx.host.clone(), cx.secret("groups"))
}
