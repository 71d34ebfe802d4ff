// The shop's own login form.

import type { ReactElement } from 'react';
import { SHOPS } from '../shops.js';

export function Login(): ReactElement {
  return (
    <form className="login" method="post" action="/login">
      <h1>Marketplace support</h1>
      <label>
        Shop
        <select name="shop">
          {SHOPS.map(({ id, name }) => (
            <option key={id} value={id}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <label>
        Name <input name="name" required maxLength={20} autoComplete="username" />
      </label>
      <label>
        Password <input name="password" type="password" required autoComplete="current-password" />
      </label>
      {location.hash === '#wrong' && <p role="alert">Wrong password.</p>}
      <button>Log in or register</button>
    </form>
  );
}
