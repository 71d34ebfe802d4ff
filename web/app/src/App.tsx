// Which screen: signed out, or the chat; and what lies over both.

import { Component, lazy, Suspense, useState, type ReactNode } from 'react';
import { Route, Router, Switch } from 'wouter';
import { useLocationProperty } from 'wouter/use-browser-location';
import { CallLayer } from './calls/lazy';
import { Toast } from './components/Toast';
import { RecentSignInPrompt } from './identity/RecentSignInPrompt';
import { basePath } from './model/base';
import { encryptedRooms, KEY_STORE_ITEM } from './model/encryption';
import type { Engine } from './model/engine';
import { useApp } from './model/state';
import { EngineContext } from './model/use';
import { Chat } from './screens/Chat';
import type { Open } from './rooms/dialogs';
import { SignIn } from './screens/SignIn';
import { say, useLanguage } from './words';

const AcceptInvite = lazy(() => import('./screens/AcceptInvite'));
const EmailPage = lazy(() => import('./notify/EmailPage'));
const EncryptionRoot = lazy(() => import('./e2ee/EncryptionRoot'));
const OidcCallback = lazy(() => import('./identity/OidcCallback'));
const ResetPassword = lazy(() => import('./screens/ResetPassword'));
const Receipt = lazy(() => import('./privacy/Receipt'));
const Setup = lazy(() => import('./screens/Setup'));

export function App({ engine }: { engine: Engine }) {
  const phase = useApp((state) => state.phase);
  const [open, setOpen] = useState<Open | null>(null);
  if (phase === 'out' && open) setOpen(null);
  const [hasKeys, setHasKeys] = useState(() => localStorage.getItem(KEY_STORE_ITEM) !== null);
  if (useApp(() => !hasKeys && encryptedRooms().length > 0)) setHasKeys(true);
  const fragment = useLocationProperty(() => location.hash.slice(1));
  // Another language: everything is drawn anew, but for what was open.
  const language = useLanguage();
  return (
    <EngineContext value={engine}>
      <Broken key={language}>
        {phase !== 'boot' && (
          <Router base={basePath()}>
            <Suspense>
              <Switch>
                <Route path="/join"><AcceptInvite key={fragment} code={fragment} /></Route>
                <Route path="/oidc"><OidcCallback /></Route>
                <Route path="/receipt"><Receipt code={fragment} /></Route>
                <Route path="/email/:page">{({ page }) => <EmailPage key={fragment} page={page} code={fragment} />}</Route>
                <Route path="/reset"><ResetPassword key={fragment} code={fragment} /></Route>
                {phase === 'in' && <Route path="/setup"><Setup /></Route>}
                <Route>{phase === 'out' ? <SignIn fragment={fragment} /> : <Chat open={open} onOpen={setOpen} />}</Route>
              </Switch>
            </Suspense>
            {hasKeys && <Suspense><EncryptionRoot /></Suspense>}
            <Suspense>{phase === 'in' && <CallLayer />}</Suspense>
            {phase === 'in' && <RecentSignInPrompt />}
          </Router>
        )}
        <Toast />
      </Broken>
    </EngineContext>
  );
}

/** A mistake of ours: said plainly, with a way on. What was written is on the disk. */
class Broken extends Component<{ children: ReactNode }, { broken: boolean }> {
  override state = { broken: false };
  static getDerivedStateFromError() {
    return { broken: true };
  }
  override render() {
    if (!this.state.broken) return this.props.children;
    return (
      <main className="flex h-full flex-col items-center justify-center gap-3 p-6 text-center">
        <h1 className="text-lg font-semibold">{say('broken.title')}</h1>
        <p className="max-w-sm text-sm text-ink-2">{say('broken.text')}</p>
        <button type="button" className="btn btn-accent" onClick={() => location.reload()}>{say('broken.reload')}</button>
      </main>
    );
  }
}
