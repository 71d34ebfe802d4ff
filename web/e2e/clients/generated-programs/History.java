// Uses the generated Java client: fills a new room and prints its history. Arguments: URL TOKEN ROOM PEER.

import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.UUID;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.MessagesApi;
import org.openapitools.client.api.RoomsApi;
import org.openapitools.client.model.*;

public class History {
    public static void main(String[] args) throws ApiException {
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

    private static String describe(Object body) {
        if (body instanceof EventBodyCreated created) return "created " + created.getCreated().getSettings().getName();
        if (body instanceof EventBodyMessage message) return "message " + message.getMessage().getText();
        if (body instanceof EventBodyEdit edit) return "edit " + edit.getEdit().getTarget() + " " + edit.getEdit().getText();
        if (body instanceof EventBodyReact react) return "react " + react.getReact().getEmoji();
        if (body instanceof EventBodyMember member) return member.getMember().getRole() == null ? "member removed" : "member present";
        if (body == EventBodyLiteral.ERASED) return "erased";
        if (body instanceof UnknownEventBody) return "unknown";
        throw new IllegalArgumentException("unexpected body: " + body);
    }
}
