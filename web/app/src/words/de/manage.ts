// German text for setup, invitations, settings and administration.

export default {
  'access.text': 'Sie ist vielleicht privat oder gelöscht. Bitte ein Mitglied, dich hinzuzufügen.',
  'access.title': 'Du hast keinen Zugriff auf diese Unterhaltung.',

  'admin.only': 'Nur Server-Admins können diese Seite öffnen.',
  'admin.title': 'Administration',

  'archive.badge': 'Archiviert',

  'form.actions': 'Aktionen für {name}',
  'form.cancel': 'Abbrechen',
  'form.continue': 'Weiter',
  'form.nameRequired': 'Gib einen Namen ein.',
  'form.saved': 'Änderungen gespeichert.',
  'form.showMore': 'Mehr anzeigen',
  'form.topicLong': 'Das Thema oder die Beschreibung ist zu lang.',

  'invites.people': 'Leute einladen',
  'invites.title': 'Einladungen',

  'join.accept': 'Einladung annehmen',
  'join.archived': 'Dieser Arbeitsbereich ist archiviert.',
  'join.channel': 'Kanal beitreten',
  'join.invalid': 'Der Link ist abgelaufen, aufgebraucht, widerrufen oder unvollständig. Bitte um einen neuen.',
  'join.invalidTitle': 'Dieser Einladungslink ist ungültig',
  'join.reused': 'Mit diesem Link kannst du nicht erneut beitreten. Bitte um einen neuen.',
  'join.signedIn': 'Du bist als {name} angemeldet.',
  'join.text': '{inviter} hat dich eingeladen. Deine Rolle: {role}.',

  'link.copied': 'Kopiert',
  'link.copy': 'Link kopieren',
  'link.copyFailed': 'Dein Browser blockiert die Zwischenablage. Markiere den Link und kopiere ihn selbst.',
  'link.once': 'Kopiere den Link jetzt. Er wird nicht noch einmal angezeigt.',

  'password.change': 'Passwort ändern',
  'password.changed': 'Passwort geändert. Deine anderen Geräte wurden abgemeldet.',
  'password.confirm': 'Neues Passwort bestätigen',
  'password.current': 'Aktuelles Passwort',
  'password.mismatch': 'Die neuen Passwörter stimmen nicht überein.',
  'password.new': 'Neues Passwort',
  'password.title': 'Passwort',
  'password.wrong': 'Dein aktuelles Passwort stimmt nicht.',

  'preferences.title': 'Allgemein',

  'profile.edit': 'Profil und Status bearbeiten',
  'profile.hideLastSeen': '„Zuletzt online“ verbergen',
  'profile.hideLastSeenHint': 'Andere sehen nicht, wann du zuletzt online warst.',
  'profile.statusExample': 'Was machst du gerade?',
  'profile.title': 'Profil',
  'profile.usernameHint': 'Damit meldest du dich an, und andere erwähnen dich so.',

  'reset.done': 'Du kannst dich jetzt als {name} mit dem neuen Passwort anmelden.',
  'reset.doneTitle': 'Passwort geändert',
  'reset.forgot': 'Passwort vergessen? Bitte die Administration um einen Link zum Zurücksetzen.',
  'reset.invalid': 'Dieser Link ist abgelaufen oder wurde schon benutzt. Bitte die Administration um einen neuen.',
  'reset.text': 'Du wirst auf allen anderen Geräten abgemeldet.',
  'reset.title': 'Wähle ein neues Passwort',

  'setup.closed': 'Du brauchst ein Konto? Frag die Administration.',
  'setup.restricted': 'Es gibt noch kein Admin-Konto, und die Registrierung ist eingeschränkt. Leg eines auf dem Server an: {command}',
  'setup.skip': 'Vorerst überspringen',
  'setup.step': 'Schritt {step} von {steps}',
  'setup.text': 'Leg das erste Konto an. Es verwaltet diesen Server.',
  'setup.title': 'Hubbub einrichten',
  'setup.workspace': 'Leg deinen Arbeitsbereich an',
};
