// English text for setup, invitations, settings and administration.

export default {
  'access.text': 'It may be private or deleted. Ask a member to add you.',
  'access.title': 'You do not have access to this conversation.',

  'admin.only': 'Only server administrators can open this page.',
  'admin.title': 'Administration',

  'archive.badge': 'Archived',

  'form.actions': 'Actions for {name}',
  'form.cancel': 'Cancel',
  'form.continue': 'Continue',
  'form.nameRequired': 'Enter a name.',
  'form.saved': 'Changes saved.',
  'form.showMore': 'Show more',
  'form.topicLong': 'The topic or description is too long.',

  'invites.people': 'Invite people',
  'invites.title': 'Invitations',

  'join.archived': 'This workspace is archived.',
  'join.channel': 'Join channel',

  'link.copied': 'Copied',
  'link.copy': 'Copy link',
  'link.copyFailed': 'Your browser blocked the clipboard. Select the link and copy it manually.',
  'link.once': 'Copy this link now. It will not be shown again.',

  'password.change': 'Change password',
  'password.current': 'Current password',
  'password.title': 'Password',
  'password.wrong': 'Your current password is incorrect.',

  'preferences.title': 'Preferences',

  'profile.edit': 'Edit profile and status',
  'profile.title': 'Profile',

  'reset.forgot': 'Forgot your password? Ask an administrator for a reset link.',
  'reset.text': 'You will be signed out on all other devices.',

  'setup.closed': 'Need an account? Ask your administrator.',
  'setup.done': 'This server is already set up. Sign in, or ask its administrator for an account.',
  'setup.invalidLink': 'This set-up link is wrong, expired or already used. Take the newest one from the server’s log.',
  'setup.link': 'Set-up link',
  'setup.needed': 'This server has no administrator yet. Use the set-up link in its log, or run this on the server: {command}',
  'setup.skip': 'Skip for now',
  'setup.step': 'Step {step} of {steps}',
  'setup.text': 'Create the first account. It will be this server’s administrator.',
  'setup.title': 'Set up Hubbub',
  'setup.workspace': 'Create your workspace',
} as const;
