// A backend asks for a longer life of a device's pushes, in a token request or a claim. `tests/auth/push_days.rs` covers the period.

import { SignJWT } from 'jose';
import { expect, onTestFinished, test } from 'vitest';
import { HubbubNode } from '../src/node';
import { anonymous } from './support/actor';
import { appUser, createKey } from './support/tenant';

const SECRET = 'a shared secret of at least 32 bytes';

test('the period must be 1 to 730 days, and never prolongs a refresh token', async () => {
  const node = await HubbubNode.start([], { HUBBUB_JWT_ISSUER: 'app', HUBBUB_JWT_SECRET: SECRET });
  onTestFinished(() => node.stop());
  const key = createKey(node);
  const ann = await appUser(key, 'ann');
  const issue = (body: object) => key.status(`POST /server/users/${ann.id}/tokens`, body);
  const exchange = async (days: unknown) => {
    const claims = new SignJWT({ iss: 'app', sub: 'ann', hubbub_push_days: days }).setProtectedHeader({ alg: 'HS256' });
    return anonymous(node.url).status('POST /auth/exchange', { token: await claims.setExpirationTime('5m').sign(Buffer.from(SECRET)) });
  };

  expect([await issue({ push_days: 730 }), await issue({ push_days: 731 }), await issue({ push_days: 0 })]).toEqual([200, 400, 400]);
  expect(await issue({ push_days: 365, refresh: true })).toBe(400);
  expect([await exchange(365), await exchange('365'), await exchange(731), await exchange('long')]).toEqual([200, 200, 401, 401]);
});
