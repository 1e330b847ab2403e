/** The HTTP client for the demo's store. */

/**
 * Sends a POST if there is a body, otherwise a GET, and returns the parsed JSON response.
 * @param {string} store the store's base URL
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<any>}
 */
export async function callStore(store, path, body) {
  const post = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  return (await fetch(`${store}${path}`, post)).json();
}
