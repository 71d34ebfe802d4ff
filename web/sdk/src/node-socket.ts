// Opens a WebSocket in Node with `ws`, because the global WebSocket does not expose a refused upgrade's `Retry-After` header.

import NodeWebSocket from 'ws';

export function open(url: string, protocol: string): WebSocket {
  // Without a listener, an error would end the process. The `close` event that follows causes a reconnect.
  const socket = new NodeWebSocket(url, protocol).on('error', () => undefined);
  // The connection reads `retryAfterMs` when the socket closes.
  socket.on('unexpected-response', (_, { headers }) => {
    Object.assign(socket, { retryAfterMs: Number(headers['retry-after']) * 1000 || undefined }).terminate();
  });
  return socket as unknown as WebSocket;
}
