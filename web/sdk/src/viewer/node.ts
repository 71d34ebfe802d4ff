// The viewer's entry point in Node, where it connects through `node-socket.ts`.

import { open } from '../node-socket';
import { RoomViewer as PortableViewer, type RoomViewerOptions } from './viewer';

export * from './index';

export class RoomViewer extends PortableViewer {
  constructor(options: RoomViewerOptions) {
    super({ ...options, open: options.open ?? open });
  }
}
