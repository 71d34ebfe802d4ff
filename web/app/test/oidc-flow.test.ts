// Checks of a sign-in provider's redirect.

import { afterEach, expect, test, vi } from 'vitest';
import { takeRedirect } from '../src/identity/oidcFlow';

afterEach(() => vi.unstubAllGlobals());

/** Whether a flow that was started with `issuer` takes a code from a redirect that names `iss`. */
function accepts(issuer: string, iss: string): boolean {
  const flow = JSON.stringify({ state: 'state', verifier: 'verifier', issuer });
  vi.stubGlobal('sessionStorage', { getItem: () => flow, removeItem: vi.fn() });
  vi.stubGlobal('document', { querySelector: () => null });
  vi.stubGlobal('location', { origin: 'https://chat.example', search: `?state=state&code=code&iss=${encodeURIComponent(iss)}` });
  return takeRedirect()?.grant?.code === 'code';
}

test.each([
  ['https://id.example/realms/staff/', 'https://id.example/realms/staff'],
  ['https://id.example', 'https://id.example/'],
  ['https://github.com', 'https://github.com/login/oauth'],
  ['https://accounts.google.com', 'accounts.google.com'],
  ['https://login.microsoftonline.com/common/v2.0', 'https://login.microsoftonline.com/tenant/v2.0'],
  ['https://id.example', ''],
])('a flow with %s takes a code from "%s"', (issuer, iss) => {
  expect(accepts(issuer, iss)).toBe(true);
});

test.each([
  ['https://id.example', 'https://other.example'],
  ['https://id.example', 'other.example'],
  ['https://id.example/realms/guests', 'https://id.example/realms/staff'],
  ['https://id.example/realms/s', 'https://id.example/realms/staff'],
  ['https://id.example/realms/common', 'https://id.example/realms/staff'],
  ['https://login.microsoftonline.com/common/v2.0', 'https://other.example/tenant/v2.0'],
])('a flow with %s refuses a code from %s', (issuer, iss) => {
  expect(accepts(issuer, iss)).toBe(false);
});
