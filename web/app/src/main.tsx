// Starts the page: theme, engine, screens, and the service worker that keeps the shell.

import { words } from './model/early';
import { createRoot } from 'react-dom/client';
import { App } from './App';
import './app.css';
import { FEATURES } from './features';
import { applyAppearance } from './model/appearance';
import { Engine } from './model/engine';
import { applyTheme } from './model/theme';
import { watchUpdates } from './model/update';
import { install } from './shell/registry';
import { watchRetries } from './shell/retries';

install(FEATURES);
watchRetries();
applyTheme();
applyAppearance();
const root = document.getElementById('root')!;
const engine = new Engine(FEATURES);
words.then(() => {
  createRoot(root).render(<App engine={engine} />);
  void engine.boot();
}, () => { root.textContent = 'Hubbub could not be loaded. Check your connection, then reload this page.'; });

if (import.meta.env.PROD) watchUpdates();
