// Uses the generated Go client: fills a new room and prints its history. Arguments: URL TOKEN ROOM PEER.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"example.org/app/hubbub"
)

func main() {
	url, token, room, peer := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	config := hubbub.NewConfiguration()
	config.Servers = hubbub.ServerConfigurations{{URL: url}}
	client := hubbub.NewAPIClient(config)
	ctx := context.WithValue(context.Background(), hubbub.ContextAccessToken, token)

	settings := hubbub.NewRoomSettings()
	settings.SetName("Launch")
	create := hubbub.NewCreateRoom(hubbub.ROOMKIND_GROUP)
	create.SetRoom(room)
	create.SetSettings(*settings)
	create.SetMembers([]string{peer})
	must(client.RoomsAPI.CreateRoom(ctx).CreateRoom(*create).Execute())
	posted := must(client.MessagesAPI.Post(ctx, room).PostMessage(*hubbub.NewPostMessage("Hello")).Execute())
	fmt.Println("posted", posted.At)
	edit := hubbub.NewEditMessage()
	edit.SetText("Hello again")
	must(client.MessagesAPI.Edit(ctx, room, posted.Seq).EditMessage(*edit).Execute())
	must(client.MessagesAPI.React(ctx, room, posted.Seq, "👍").Execute())
	must(client.RoomsAPI.Kick(ctx, room, peer).Execute())

	for _, event := range must(client.MessagesAPI.Messages(ctx, room).After(0).Execute()).Events {
		fmt.Println(event.Seq, event.At, describe(event.Body))
	}
}

func describe(body hubbub.EventBody) string {
	switch {
	case body.EventBodyCreated != nil:
		return "created " + body.EventBodyCreated.Created.Settings.GetName()
	case body.EventBodyMessage != nil:
		return "message " + body.EventBodyMessage.Message.Text
	case body.EventBodyEdit != nil:
		return fmt.Sprintf("edit %d %s", body.EventBodyEdit.Edit.Target, body.EventBodyEdit.Edit.Text)
	case body.EventBodyReact != nil:
		return "react " + body.EventBodyReact.React.Emoji
	case body.EventBodyMember != nil && body.EventBodyMember.Member.Role.Get() == nil:
		return "member removed"
	case body.EventBodyMember != nil:
		return "member present"
	case body.EventBodyLiteral != nil:
		return string(*body.EventBodyLiteral)
	case body.UnknownEventBody != nil:
		return "unknown"
	}
	panic(fmt.Sprintf("unexpected body: %+v", body))
}

func must[T any](result T, _ *http.Response, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}
