// The entry point in a JavaScript context without Node's globals. The test calls `runScenario` with a real server.

import './polyfills.mjs';
import { runScenario } from './scenario';

globalThis.runScenario = runScenario;
