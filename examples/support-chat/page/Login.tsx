// The shop's own login form.

import type { ReactElement } from 'react';
import { SHOPS } from '../shops.js';

export function Login(): ReactElement {
  return (
    <>
      <header>
        <h1>Marketplace support</h1>
        <p>Log in to chat with us</p>
      </header>
      <form className="login" method="post" action="/login">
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
        <button className="primary">Log in or register</button>
      </form>
    </>
  );
}
