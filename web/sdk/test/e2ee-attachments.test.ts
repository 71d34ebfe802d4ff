// File encryption: round trips, tampering, and types that must not reach a blob URL.

import { expect, test } from 'vitest';
import { decryptFile, encryptFile } from '../src/e2ee/attachments';

test.each(['', 'the plans'])('%j survives a round trip under a neutral name and a new key', async (text) => {
  const original = new File([text], 'plans.txt', { type: 'text/plain' });
  const { file, details } = await encryptFile(original);
  expect([file.name, file.type, details.name, details.size]).toEqual(['encrypted', 'application/octet-stream', 'plans.txt', text.length]);
  expect(await file.text()).not.toContain('plans');
  expect(await (await decryptFile(file, details)).text()).toBe(text);
  expect((await encryptFile(original)).details.secret).not.toBe(details.secret);
});

test('changed content, truncated content and an invalid key are refused', async () => {
  const { file, details } = await encryptFile(new File(['the plans'], 'plans.txt'));
  const changed = new Blob([new Uint8Array(await file.arrayBuffer()).map((byte, index) => (index === 0 ? byte ^ 1 : byte))]);
  for (const [content, secret] of [
    [changed, details.secret],
    [file.slice(0, -1), details.secret],
    [file, '%'],
  ] as const)
    await expect(decryptFile(content, { ...details, secret })).rejects.toMatchObject({ code: 'bad_request' });
});

test.each([
  ['image/png', 'image/png'],
  ['audio/webm;codecs=opus', 'audio/webm'],
  ['image/png;x=1,text/html', 'image/png'],
  ['text/html', 'application/octet-stream'],
  ['image/svg+xml', 'application/octet-stream'],
  ['video/x+xml', 'application/octet-stream'],
])('%s is decrypted as %s', async (type, expected) => {
  const { file, details } = await encryptFile(new File(['x'], 'x', { type }));
  expect((await decryptFile(file, details)).type).toBe(expected);
});
