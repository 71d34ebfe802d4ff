// Uses the generated Java client: fills a new room and prints its history. Arguments: URL TOKEN ROOM PEER.

import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.MessagesApi;
import org.openapitools.client.api.RoomsApi;
import org.openapitools.client.model.*;

void main(String[] args) throws ApiException {
    var client = new ApiClient().setBasePath(args[0]).setReadTimeout(60_000).addDefaultHeader("Authorization", "Bearer " + args[1]);
    var room = UUID.fromString(args[2]);
    var peer = UUID.fromString(args[3]);
    var rooms = new RoomsApi(client);
    var messages = new MessagesApi(client);
    var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);

    var settings = new RoomSettings().name("Launch");
    rooms.createRoom(new CreateRoom().kind(RoomKind.GROUP).room(room).settings(settings).addMembersItem(peer), null, null);
    Landed posted = messages.post(room, new PostMessage().text("Hello"), null, null);
    out.println("posted " + posted.getAt());
    messages.edit(room, posted.getSeq(), null, null, new EditMessage().text("Hello again"));
    messages.react(room, posted.getSeq(), "👍", null, null);
    rooms.kick(room, peer, null, null);

    for (Event event : messages.messages(room, null, 0L, null, null, null, null, null, null, null).getEvents()) {
        out.println(event.getSeq() + " " + event.getAt() + " " + describe(event.getBody().getActualInstance()));
    }
}

String describe(Object body) {
    return switch (body) {
        case EventBodyCreated created -> "created " + created.getCreated().getSettings().getName();
        case EventBodyMessage message -> "message " + message.getMessage().getText();
        case EventBodyEdit edit -> "edit " + edit.getEdit().getTarget() + " " + edit.getEdit().getText();
        case EventBodyReact react -> "react " + react.getReact().getEmoji();
        case EventBodyMember member -> member.getMember().getRole() == null ? "member removed" : "member present";
        case EventBodyLiteral.ERASED -> "erased";
        case UnknownEventBody _ -> "unknown";
        default -> throw new IllegalArgumentException("unexpected body: " + body);
    };
}
