// The shop's own login form.

import type { ReactElement } from 'react';

export function Login(): ReactElement {
  return (
    <>
      <header>
        <h1>Example Shop support</h1>
        <p>Log in to chat with us</p>
      </header>
      <form className="login" method="post" action="/login">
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
