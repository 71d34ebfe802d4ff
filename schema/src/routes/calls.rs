//! Routes for calls and live streams.

use super::{Access, Action, Rate, Route, operation, required};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("calls", "Voice and video calls, and live streams.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_calls_routes {
    ($callback:ident) => { $callback! {
        get "/v1/calls" => calls::running,
            operation("runningCalls", "calls", Rate::Search, Access::User, "List the running calls of several rooms")
            .query(&[required("rooms", "string", "1 to 100 room ids, separated by commas.")]).response::<RunningCalls>()
            .description("Rooms without a call, and rooms that you cannot read, are left out.");
        get "/v1/rooms/{room}/call" => calls::get,
            operation("getCall", "calls", Rate::Read, Access::Room(Action::Read), "Get the room's call")
            .response::<CallState>().errors(&[NotFound])
            .description("After a change, connected members receive the same body in the signal `call`.");
        post "/v1/rooms/{room}/call" => calls::join,
            operation("joinCall", "calls", Rate::Write, Access::Room(Action::Read), "Start or join the room's call or stream")
            .request::<JoinCall>().response::<CallTicket>().errors(&[NotFound, Forbidden, Archived, ReadOnly])
            .description("Repeat the request to renew the credentials. A different `peer` replaces your earlier device.");
        delete "/v1/rooms/{room}/call" => calls::end,
            operation("endCall", "calls", Rate::Write, Access::Room(Action::Read), "End the call for everybody")
            .errors(&[NotFound, Forbidden, ReadOnly]).description("For the user who started the call, and for moderators.");
        get "/v1/rooms/{room}/call/options" => calls::options,
            operation("callOptions", "calls", Rate::Read, Access::Room(Action::Read), "Get what you can start in the room")
            .response::<CallOptions>().errors(&[NotFound]);
        post "/v1/rooms/{room}/call/leave" => calls::leave,
            operation("leaveCall", "calls", Rate::Write, Access::Room(Action::Read), "Hang up")
            .request::<LeaveCall>().errors(&[NotFound, ReadOnly]);
        post "/v1/rooms/{room}/call/decline" => calls::decline,
            operation("declineCall", "calls", Rate::Write, Access::Room(Action::Read), "Stop the ringing on all your devices")
            .errors(&[NotFound, ReadOnly]);
        post "/v1/rooms/{room}/call/heartbeat" => calls::heartbeat,
            operation("callHeartbeat", "calls", Rate::Write, Access::Delegated(Action::Read), "Stay in the call")
            .request::<CallHeartbeat>().response::<CallState>().errors(&[NotFound]);
        post "/v1/rooms/{room}/call/signal" => calls::signal,
            operation("signalCall", "calls", Rate::Write, Access::Delegated(Action::Read), "Send WebRTC signalling to a participant")
            .request::<CallSignal>().errors(&[NotFound])
            .description("The participant receives the same body in the signal `call.signal`. Delivery is best effort.");
        post "/v1/rooms/{room}/call/whip" => calls::whip,
            operation("createWhipAccess", "calls", Rate::Write, Access::Room(Action::Read), "Get a WHIP endpoint for the running stream")
            .response::<MediaAccess>().errors(&[NotFound, Forbidden, Archived]);
    } };
}

with_calls_routes!(describe);
