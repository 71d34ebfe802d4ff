// The parts of CQL's native protocol, version 4, that the test client and the proxy need.

import type { Socket } from 'node:net';

export const OP = { error: 0, startup: 1, query: 7, result: 8, prepare: 9, execute: 10, batch: 13 };
export const CODE = { overloaded: 0x1001, unauthorized: 0x2100, invalid: 0x2200 };
export const TYPE = { bigint: 2, int: 9, text: 13 };
const HEADER_BYTES = 9;

export interface Message {
  opcode: number;
  body: Buffer;
}
export interface Frame extends Message {
  stream: number;
  raw: Buffer;
}

export class Reader {
  offset = 0;
  constructor(private readonly buffer: Buffer) {}
  take(length: number): Buffer {
    return this.buffer.subarray(this.offset, (this.offset += length));
  }
  byte(): number {
    return this.take(1).readUInt8();
  }
  short(): number {
    return this.take(2).readUInt16BE();
  }
  int(): number {
    return this.take(4).readInt32BE();
  }
  shortBytes(): Buffer {
    return this.take(this.short());
  }
  /** Null reads as empty. */
  bytes(): Buffer {
    return this.take(Math.max(0, this.int()));
  }
  values(count: number = this.short()): Buffer[] {
    return Array.from({ length: count }, () => this.bytes());
  }
}

export const long = (value: number): Buffer => Buffer.from(BigInt.asUintN(64, BigInt(value)).toString(16).padStart(16, '0'), 'hex');
export const int = (value: number): Buffer => long(value).subarray(4);
export const short = (value: number): Buffer => long(value).subarray(6);
export const bytes = (value: Buffer): Buffer => Buffer.concat([int(value.length), value]);
export const string = (text: string): Buffer => Buffer.concat([short(Buffer.byteLength(text)), Buffer.from(text)]);

export const error = (code: number, text: string): Message => ({ opcode: OP.error, body: Buffer.concat([int(code), string(text)]) });
export const VOID: Message = { opcode: OP.result, body: int(1) };

/** A result with one row and one column. */
export function scalar(type: number, value: Buffer): Message {
  const metadata = [int(1), int(1), string('system'), string('local'), string('value'), short(type)];
  return { opcode: OP.result, body: Buffer.concat([int(2), ...metadata, int(1), bytes(value)]) };
}

export function encode(direction: 'request' | 'response', stream: number, { opcode, body }: Message): Buffer {
  return Buffer.concat([Buffer.of(direction === 'request' ? 4 : 0x84, 0), short(stream), Buffer.of(opcode), bytes(body)]);
}

/** A frame's `body` excludes server warnings, and shares its memory with `raw`. */
export function onFrames(socket: Socket, handle: (frame: Frame) => void): void {
  let pending = Buffer.alloc(0);
  socket.setNoDelay().on('data', (chunk: Buffer) => {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= HEADER_BYTES && pending.length >= HEADER_BYTES + pending.readUInt32BE(5)) {
      const raw = pending.subarray(0, HEADER_BYTES + pending.readUInt32BE(5));
      pending = pending.subarray(raw.length);
      const reader = new Reader(raw);
      const hasWarnings = reader.take(HEADER_BYTES).readUInt8(1) & 8;
      for (let left = hasWarnings ? reader.short() : 0; left > 0; left--) reader.shortBytes();
      handle({ stream: raw.readInt16BE(2), opcode: raw.readUInt8(4), body: raw.subarray(reader.offset), raw });
    }
  });
}
