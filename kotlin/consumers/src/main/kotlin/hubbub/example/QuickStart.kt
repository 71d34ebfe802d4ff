// Greets a room, then echoes every message until somebody says "bye".

package hubbub.example

import hubbub.Credentials
import hubbub.HubbubClient
import kotlinx.coroutines.flow.takeWhile
import kotlinx.coroutines.runBlocking

fun main(args: Array<String>): Unit = runBlocking {
    val (url, name, room) = args
    HubbubClient(this, listOf(url), Credentials.Password(name, System.getenv("HUBBUB_PASSWORD"))).use { client ->
        val me = client.awaitUser()
        client.history(room, limit = 10).messages.forEach { println("earlier: ${it.text}") }
        client.send(room, "Hello from Kotlin")
        client.messages.takeWhile { it.text != "bye" }.collect { message ->
            println("new: ${message.text}")
            if (message.user != me && !message.imported) client.send(message.room, "You said: ${message.text}")
        }
    }
}
