// The marketplace's shops. Each is a tenant in Hubbub.

/** @typedef {{ id: string, name: string, agent: string }} Shop */

/** @type {Shop[]} */
export const SHOPS = [
  { id: 'acorn', name: 'Acorn Books', agent: 'Sam' },
  { id: 'bolt', name: 'Bolt Bikes', agent: 'Kim' },
];
