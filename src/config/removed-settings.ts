/** The settings that the last release had. Each is an error with its own remedy, which a list of all settings would not give. */
export const REMOVED_SETTINGS: ReadonlyMap<string, string> = new Map([
  [
    'spiffeIds',
    'a node now always identifies a client by the SPIFFE id in its certificate; remove the setting, and if it was false, first list those ids in the access file',
  ],
]);
