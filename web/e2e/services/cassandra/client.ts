// A minimal CQL client for planting and inspecting rows. It returns raw cells and supports no collection columns.

import { connect } from 'node:net';
import { bytes, encode, int, type Message, onFrames, OP, Reader, short, string } from './protocol';

/** Half of the test database's tombstone limit. */
const PAGE_ROWS = 50;
const QUORUM = 4;

export function hostAndPort(address: string): { host: string; port: number } {
  const { hostname, port } = new URL(`cql://${address}`);
  return { host: hostname, port: Number(port) };
}

export function query(address: string, text: string): Promise<Buffer[][]> {
  const socket = connect(hostAndPort(address));
  const send = (message: Message): boolean => socket.write(encode('request', 0, message));
  const requestPage = (state?: Buffer): boolean => {
    const paging = state ? [Buffer.of(12), int(PAGE_ROWS), bytes(state)] : [Buffer.of(4), int(PAGE_ROWS)];
    return send({ opcode: OP.query, body: Buffer.concat([bytes(Buffer.from(text)), short(QUORUM), ...paging]) });
  };
  return new Promise<Buffer[][]>((resolve, reject) => {
    const rows: Buffer[][] = [];
    socket.on('error', reject).on('close', () => reject(new Error('the database closed the connection')));
    onFrames(socket, ({ opcode, body }) => {
      if (opcode === OP.error) return reject(new Error(`${text.slice(0, 200)}: ${new Reader(body.subarray(4)).shortBytes().toString()}`));
      if (opcode !== OP.result) return requestPage();
      const next = readPage(new Reader(body), rows);
      return next ? requestPage(next) : resolve(rows);
    });
    send({ opcode: OP.startup, body: Buffer.concat([short(1), string('CQL_VERSION'), string('3.0.0')]) });
  }).finally(() => socket.destroy());
}

/** Appends to `rows` and returns the paging state, if there is another page. */
function readPage(reader: Reader, rows: Buffer[][]): Buffer | undefined {
  if (reader.int() !== 2) return undefined;
  const [flags, columns] = [reader.int(), reader.int()];
  const next = flags & 2 ? reader.bytes() : undefined;
  for (let column = 0; column < columns; column++) {
    const namesTable = column === 0 || !(flags & 1);
    for (let names = namesTable ? 3 : 1; names > 0; names--) reader.shortBytes();
    reader.short();
  }
  for (let left = reader.int(); left > 0; left--) rows.push(reader.values(columns));
  return next;
}
