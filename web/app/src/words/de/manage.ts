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

  'join.archived': 'Dieser Arbeitsbereich ist archiviert.',
  'join.channel': 'Kanal beitreten',

  'link.copied': 'Kopiert',
  'link.copy': 'Link kopieren',
  'link.copyFailed': 'Dein Browser blockiert die Zwischenablage. Markiere den Link und kopiere ihn selbst.',
  'link.once': 'Kopiere den Link jetzt. Er wird nicht noch einmal angezeigt.',

  'password.change': 'Passwort ändern',
  'password.current': 'Aktuelles Passwort',
  'password.title': 'Passwort',
  'password.wrong': 'Dein aktuelles Passwort stimmt nicht.',

  'preferences.title': 'Allgemein',

  'profile.edit': 'Profil und Status bearbeiten',
  'profile.title': 'Profil',

  'reset.forgot': 'Passwort vergessen? Bitte die Administration um einen Link zum Zurücksetzen.',
  'reset.text': 'Du wirst auf allen anderen Geräten abgemeldet.',

  'setup.closed': 'Du brauchst ein Konto? Frag die Administration.',
  'setup.done': 'Dieser Server ist schon eingerichtet. Melde dich an, oder bitte die Administration um ein Konto.',
  'setup.invalidLink': 'Dieser Einrichtungslink ist falsch, abgelaufen oder schon benutzt. Nimm den neuesten aus dem Log des Servers.',
  'setup.link': 'Einrichtungslink',
  'setup.needed': 'Es gibt noch kein Admin-Konto. Nutze den Einrichtungslink aus dem Log des Servers, oder führe dort aus: {command}',
  'setup.skip': 'Vorerst überspringen',
  'setup.step': 'Schritt {step} von {steps}',
  'setup.text': 'Leg das erste Konto an. Es verwaltet diesen Server.',
  'setup.title': 'Hubbub einrichten',
  'setup.workspace': 'Leg deinen Arbeitsbereich an',
};
