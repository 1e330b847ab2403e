/** The settings that the last release had. Each is an error with its own remedy, which a list of all settings would not give. */
export const REMOVED_SETTINGS: ReadonlyMap<string, string> = new Map([
  [
    'form',
    'it would let nodes that have lost their disks start a second cluster; remove it, and for a first start run "fencepost start --form" or "fencepost allow-bootstrap" once',
  ],
  ['requireHold', 'nodes with empty disks now never bootstrap by themselves; remove it'],
  [
    'spiffeIds',
    'a node now always identifies a client by the SPIFFE id in its certificate; remove the setting, and if it was false, first list those ids in the access file',
  ],
]);
