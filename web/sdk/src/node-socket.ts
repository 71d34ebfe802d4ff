// Opens a WebSocket in Node, whose version 20 has no global one.

import NodeWebSocket from 'ws';

export function open(url: string, protocol: string): WebSocket {
  // Without a listener, an error would end the process. The `close` event that follows causes a reconnect.
  return new NodeWebSocket(url, protocol).on('error', () => undefined) as unknown as WebSocket;
}
