//! Samples of the WebSocket frames that 0.3.0 lacks.

use schema::frames::{ExtraClientEvent, ExtraServerEvent};

use super::{files, samples};

#[test]
fn extra_client_events_match_the_golden_files() {
    let samples = samples!(ExtraClientEvent {
        Heartbeat "heartbeat" => ExtraClientEvent::Heartbeat {},
    });
    for (name, event) in &samples {
        files::check("extra_client", name, event);
    }
    files::check_all_decode::<ExtraClientEvent>("extra_client", &samples.iter().map(|(name, _)| *name).collect::<Vec<_>>());
}

#[test]
fn extra_server_events_match_the_golden_files() {
    let samples = samples!(ExtraServerEvent {
        Heartbeat "heartbeat" => ExtraServerEvent::Heartbeat {},
    });
    for (name, event) in &samples {
        files::check("extra_server", name, event);
    }
    files::check_all_decode::<ExtraServerEvent>("extra_server", &samples.iter().map(|(name, _)| *name).collect::<Vec<_>>());
}
