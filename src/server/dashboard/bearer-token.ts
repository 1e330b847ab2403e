/**
 * Keeps the bearer token in `sessionStorage`, so that it survives a reload and ends with the tab. A browser that blocks
 * site data throws at every access. The page then works too, but asks for the token again after a reload.
 */

const KEY = 'fencepost-bearer-token';

function storage(): Storage | undefined {
  try {
    return sessionStorage;
  } catch {
    return undefined;
  }
}

export function loadBearerToken(): string | undefined {
  return storage()?.getItem(KEY) ?? undefined;
}

/** Stores `token`, or removes the stored one. */
export function saveBearerToken(token: string | undefined): void {
  if (token === undefined) storage()?.removeItem(KEY);
  else storage()?.setItem(KEY, token);
}
