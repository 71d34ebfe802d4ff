// The widget's markup and styles. Neither contains anything that a user wrote.

export const MARKUP = `
  <header>
    <h2>Live chat</h2>
    <span id="viewers"></span>
    <button id="pause" type="button">Pause</button>
  </header>
  <div id="log" role="log" aria-label="Chat messages" tabindex="0"><ol></ol></div>
  <p id="status" role="status"></p>
  <form hidden>
    <input aria-label="Message" placeholder="Send a message" required maxlength="500" autocomplete="off" dir="auto">
    <button>Send</button>
  </form>`;

export const styles = new CSSStyleSheet();
styles.replaceSync(`
  :host {
    --accent: #4f46e5; --line: light-dark(#dfe1ea, #2c3040); --muted: light-dark(#5b6075, #a4a9bd); --tint: light-dark(#f1f2f8, #232736);
    display: flex; flex-direction: column; height: 32rem; box-sizing: border-box; overflow: hidden; contain: content;
    border: 1px solid var(--line); border-radius: 0.75rem; font: 0.9375rem/1.45 system-ui;
    background: light-dark(#fff, #171a24); color: light-dark(#191b26, #eceef6);
  }
  [hidden] { display: none !important; }
  :focus-visible { outline: 2px solid light-dark(var(--accent), #a5b4fc); outline-offset: -2px; }
  header, form { display: flex; align-items: center; gap: 0.625rem; padding: 0.625rem 0.875rem; }
  header { border-bottom: 1px solid var(--line); }
  form { border-top: 1px solid var(--line); }
  h2 { margin: 0; font-size: 1rem; }
  #viewers { flex: 1; color: var(--muted); font-size: 0.8125rem; font-variant-numeric: tabular-nums; }
  button, input { font: inherit; color: inherit; background: none; border: 1px solid var(--line); border-radius: 0.5rem; }
  button { padding: 0.25rem 0.625rem; cursor: pointer; }
  input { flex: 1; min-width: 0; padding: 0.5rem 0.75rem; border-color: #868ba0; font-size: 1rem; }
  form button { padding: 0.5rem 0.875rem; border-color: transparent; background: var(--accent); color: #fff; font-weight: 600; }
  #status { margin: 0; padding: 0.375rem 0.875rem; background: var(--tint); font-size: 0.8125rem; }
  #status:empty { padding: 0; }

  /* A reversed column stays at its end without measuring anything. */
  #log { flex: 1; display: flex; flex-direction: column-reverse; overflow-y: auto; overscroll-behavior: contain; }
  ol { margin: 0; padding: 0.375rem 0; list-style: none; }
  li { position: relative; padding: 0.3125rem 0.875rem; overflow-wrap: anywhere; contain: content; }
  li:hover, li:focus-within { background: var(--tint); }
  .author { font-weight: 650; color: light-dark(oklch(0.45 0.13 var(--hue)), oklch(0.8 0.11 var(--hue))); }
  .notes { color: var(--muted); font-size: 0.8125rem; }
  .tools { position: absolute; inset-block-start: 0.1875rem; inset-inline-end: 0.5rem; display: flex; gap: 0.25rem; opacity: 0; }
  li:hover .tools, li:focus-within .tools { opacity: 1; background: var(--tint); }
  .tools button { min-height: 1.5rem; padding-block: 0; background: var(--tint); font-size: 0.8125rem; }
  .tools [aria-pressed="true"] { border-color: var(--accent); }
  @media (hover: none) { .tools { position: static; opacity: 1; } }
`);
