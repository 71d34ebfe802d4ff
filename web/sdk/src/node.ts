// The package's entry point in Node, whose version 20 has no global WebSocket.

import NodeWebSocket from 'ws';
import { Client as PortableClient, type ClientInit } from './client';

export * from './index';

function open(url: string, protocol: string): WebSocket {
  // Without a listener, an error would end the process. The `close` event that follows causes a reconnect.
  return new NodeWebSocket(url, protocol).on('error', () => undefined) as unknown as WebSocket;
}

export class Client extends PortableClient {
  constructor(options: ClientInit) {
    super({ ...options, open: options.open ?? open });
  }
}
