//! Routes for the AI assistant.

use super::{Access, Action, Rate, Route, operation};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("assistant", "The AI assistant: room settings, streamed answers and summaries.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_assistant_routes {
    ($callback:ident) => { $callback! {
        get "/v1/assistant" => assistant::info, operation("assistant", "assistant", Rate::Read, Access::User, "Get the server's assistant")
            .response::<AssistantInfo>().description("The other routes of this section return `not_found` until an assistant is configured.");
        get "/v1/rooms/{room}/assistant" => assistant::show,
            operation("roomAssistant", "assistant", Rate::Read, Access::Delegated(Action::Read), "Get a room's assistant settings")
            .response::<RoomAssistant>().errors(&[NotFound]);
        patch "/v1/rooms/{room}/assistant" => assistant::update,
            operation("updateRoomAssistant", "assistant", Rate::Event, Access::Room(Action::ManageAssistant),
                "Change a room's assistant settings")
            .audited().request::<UpdateRoomAssistant>().response::<RoomAssistant>().errors(&[Forbidden, NotFound, Archived])
            .description("Turning the assistant on adds its account to the room, and to a channel's workspace as a guest.");
        get "/v1/rooms/{room}/assistant/answers" => assistant::answers,
            operation("assistantAnswers", "assistant", Rate::Read, Access::Delegated(Action::Read), "List answers in progress")
            .response::<AssistantAnswers>().errors(&[NotFound]).description("Call it after connecting and after a missed `assistant` signal.");
        delete "/v1/rooms/{room}/assistant/answers/{id}" => assistant::stop,
            operation("stopAssistantAnswer", "assistant", Rate::Write, Access::Room(Action::Read),
                "Stop an answer, or discard a finished summary")
            .errors(&[Forbidden, NotFound]).description("A stopped answer is posted with its text so far. An unknown id is ignored.");
        post "/v1/rooms/{room}/assistant/summaries" => assistant::summarize,
            operation("summarize", "assistant", Rate::Write, Access::Room(Action::UseAssistant), "Start a private summary")
            .request::<StartSummary>().response::<AssistantAnswer>().errors(&[Forbidden, NotFound])
            .description("The text streams to the caller in `assistant` signals, and is listed with the room's answers for ten minutes.");
    } };
}

with_assistant_routes!(describe);
