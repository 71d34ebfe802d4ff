// `verifyWebhook` against signatures from the Standard Webhooks library.

import { Webhook } from 'standardwebhooks';
import { expect, test } from 'vitest';
import { verifyWebhook, WebhookVerificationError } from '../src/webhook';

const secret = `whsec_${btoa('s'.repeat(32))}`;
const body = '{"type":"message.created","data":{"text":"grüß 👋"}}';

function signed(ageS = 0, key = secret) {
  const at = Math.floor(Date.now() / 1000) - ageS;
  return {
    'Webhook-Id': 'evt_1',
    'Webhook-Timestamp': String(at),
    'Webhook-Signature': new Webhook(key).sign('evt_1', new Date(at * 1000), body),
  };
}

test('accepts text or bytes, any form of headers, and one matching signature among several', async () => {
  const headers = signed();
  expect(await verifyWebhook(secret, body, headers)).toEqual(JSON.parse(body));
  headers['Webhook-Signature'] = `v1a,other v1,${'A'.repeat(43)}= ${headers['Webhook-Signature']}`;
  expect(await verifyWebhook(secret, Buffer.from(body), new Headers(headers))).toEqual(JSON.parse(body));
});

test.each([
  ['a changed body', `${body} `, signed()],
  ['a changed id', body, { ...signed(), 'Webhook-Id': 'evt_2' }],
  ['another secret', body, signed(0, btoa('another'))],
  ['an old request', body, signed(3600)],
  ['a future request', body, signed(-3600)],
  ['a malformed signature', body, { ...signed(), 'Webhook-Signature': 'v1,%%%' }],
  ['missing headers', body, {}],
])('rejects %s', async (_, received, headers) => {
  await expect(verifyWebhook(secret, received, headers)).rejects.toThrow(WebhookVerificationError);
});
