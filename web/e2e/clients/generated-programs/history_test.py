"""Uses the generated Python client: fills a new room and prints its history. Arguments: URL TOKEN ROOM PEER."""

import sys
from uuid import UUID

from hubbub_rest import AuthenticatedClient, models
from hubbub_rest.api.messages import edit, messages, post, react
from hubbub_rest.api.rooms import create_room, kick


def describe(body: object) -> str:
    match body:
        case models.EventBodyCreated(created=created):
            return f"created {created.settings.name}"
        case models.EventBodyMessage(message=message):
            return f"message {message.text}"
        case models.EventBodyEdit(edit=change):
            return f"edit {change.target} {change.text}"
        case models.EventBodyReact(react=reaction):
            return f"react {reaction.emoji}"
        case models.EventBodyMember(member=member):
            return "member removed" if member.role is None else "member present"
        case models.EventBodyLiteral.ERASED:
            return "erased"
        case models.UnknownEventBody():
            return "unknown"
    raise TypeError(f"unexpected body: {body!r}")


url, token, room, peer = sys.argv[1], sys.argv[2], UUID(sys.argv[3]), UUID(sys.argv[4])
client = AuthenticatedClient(url, token, raise_on_unexpected_status=True)

settings = models.RoomSettings(name="Launch")
create_room.sync(client=client, body=models.CreateRoom(kind=models.RoomKind.GROUP, room=room, settings=settings, members=[peer]))
posted = post.sync(room, client=client, body=models.PostMessage(text="Hello"))
print("posted", posted.at)
edit.sync(room, posted.seq, client=client, body=models.EditMessage(text="Hello again"))
react.sync(room, posted.seq, "👍", client=client)
kick.sync(room, peer, client=client)

for event in messages.sync(room, client=client, after=0).events:
    print(event.seq, event.at, describe(event.body))
