// What a phone app does besides chatting: registers for pushes, shares a file, changes messages and signs out.

package hubbub.example

import hubbub.Credentials
import hubbub.HubbubClient
import kotlinx.coroutines.runBlocking
import java.io.File

fun main(args: Array<String>): Unit = runBlocking {
    val (url, room, path, pushToken) = args
    HubbubClient(this, listOf(url), Credentials.Token { System.getenv("HUBBUB_TOKEN") }).use { client ->
        client.registerPush(pushToken)
        client.reportAttention(false)

        val file = File(path)
        val attachment = file.inputStream().use { client.upload(room, file.name, it, file.length()) }
        val seq = client.send(room, "A flie", attachments = listOf(attachment))
        client.edit(room, seq, "A file")
        client.react(room, seq, "👍")
        client.delete(room, client.send(room, "Wrong room"))
        println(client.request("GET", "/v1/files/${attachment.id}"))

        System.err.println("Press Enter to sign out")
        val _ = readlnOrNull()
        client.signOut()
    }
}
