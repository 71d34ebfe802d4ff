// Which screen: signed out, or the chat; and what lies over both.

import { Fragment, useState } from 'react';
import { Route, Router, Switch } from 'wouter';
import { useLocationProperty, usePathname } from 'wouter/use-browser-location';
import { CallLayer } from './calls/lazy';
import { PaneBoundary } from './components/boundaries';
import { Toast } from './components/Toast';
import { CredentialAlerts } from './identity/CredentialAlerts';
import { RecentSignInPrompt } from './identity/RecentSignInPrompt';
import { basePath } from './model/base';
import { encryptedRooms, KEY_STORE_ITEM } from './model/encryption';
import type { Engine } from './model/engine';
import { useApp } from './model/state';
import { EngineContext } from './model/use';
import { Notifications } from './notify/lazy';
import { Chat } from './screens/Chat';
import type { Open } from './rooms/dialogs';
import { SignIn } from './screens/SignIn';
import { Boundary } from './shell/Boundary';
import { lazy, optional } from './shell/lazy';
import { useLanguage } from './words';

const AcceptInvite = lazy(() => import('./screens/AcceptInvite'));
const EmailPage = lazy(() => import('./notify/EmailPage'));
const EncryptionRoot = optional(() => import('./e2ee/EncryptionRoot'));
const OidcCallback = lazy(() => import('./identity/OidcCallback'));
const ResetPassword = lazy(() => import('./screens/ResetPassword'));
const Receipt = lazy(() => import('./privacy/Receipt'));
const Setup = lazy(() => import('./screens/Setup'));

export function App({ engine }: { engine: Engine }) {
  const phase = useApp((state) => state.phase);
  const greeted = useApp((state) => state.greeted);
  const path = usePathname();
  const [open, setOpen] = useState<Open | null>(null);
  if (phase === 'out' && open) setOpen(null);
  const [wasSignedOut, setWasSignedOut] = useState(false);
  if (phase === 'out' && !wasSignedOut) setWasSignedOut(true);
  const [hasKeys, setHasKeys] = useState(() => localStorage.getItem(KEY_STORE_ITEM) !== null);
  if (useApp(() => !hasKeys && encryptedRooms().length > 0)) setHasKeys(true);
  const fragment = useLocationProperty(() => location.hash.slice(1));
  // Another language: everything is drawn anew, but for what was open.
  const language = useLanguage();
  return (
    <EngineContext value={engine}>
      <Fragment key={language}>
        {phase !== 'boot' && (
          <Router base={basePath()}>
            <PaneBoundary resetKey={path}>
              <Switch>
                <Route path="/join"><AcceptInvite key={fragment} code={fragment} /></Route>
                <Route path="/oidc"><OidcCallback /></Route>
                <Route path="/receipt"><Receipt code={fragment} /></Route>
                <Route path="/email/:page">{({ page }) => <EmailPage key={fragment} page={page} code={fragment} />}</Route>
                <Route path="/reset"><ResetPassword key={fragment} code={fragment} /></Route>
                {phase === 'in' && <Route path="/setup"><Setup /></Route>}
                <Route>{phase === 'out' ? <SignIn fragment={fragment} /> : <Chat open={open} onOpen={setOpen} />}</Route>
              </Switch>
            </PaneBoundary>
            {hasKeys && <Boundary><EncryptionRoot /></Boundary>}
            {/* Calls and alerts outlive a failure of the screen. */}
            {phase === 'in' && <Boundary><CallLayer /></Boundary>}
            {phase === 'in' && greeted && <Boundary><Notifications /></Boundary>}
            {phase === 'in' && greeted && <Boundary><CredentialAlerts isNewSession={wasSignedOut} /></Boundary>}
            {phase === 'in' && <RecentSignInPrompt />}
          </Router>
        )}
        <Toast />
      </Fragment>
    </EngineContext>
  );
}
