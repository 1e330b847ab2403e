/**
 * Permits the one bootstrap of a release. The permit names the members' data directories, so it is useless to the volumes
 * that replace them. One write stores both the permit and the record that forbids another.
 */
import { type ApiAccess, getConfigMap, patchConfigMap, type Pod } from './api.js';
import { fetchFromPod } from './http-port.js';
import { isReady } from './next-update.js';

/** Returns a line for the log while the first start is pending. `pods` has undefined for one that does not exist. */
export async function permitFirstStart(
  access: ApiAccess,
  statefulSet: string,
  pods: readonly (Pod | undefined)[],
): Promise<string | undefined> {
  const name = `${statefulSet}-bootstrap`;
  const { metadata, data } = await getConfigMap(access, name);
  // 0.8.0 wrote the same key.
  if (data['bootstrapped'] === 'true') return undefined;
  if (pods.some((pod) => pod !== undefined && isReady(pod))) {
    await patchConfigMap(access, name, { metadata, data: { bootstrapped: 'true' } });
    return undefined;
  }
  if (data['form'] === 'false' || pods.length === 0) return undefined;
  const directories = await Promise.all(pods.map((pod) => emptyDirectoryOf(pod)));
  const missing = pods.flatMap((_, at) => (directories[at] === undefined ? `${statefulSet}-${at}` : []));
  if (missing.length > 0)
    return `the first start waits for ${missing.join(', ')} to report an empty data directory at the port http`;
  await patchConfigMap(access, name, { metadata, data: { bootstrapped: 'true', directories: directories.join('\n') } });
  return 'permitted the first bootstrap, which begins when Kubernetes has updated the mounts';
}

async function emptyDirectoryOf(pod: Pod | undefined): Promise<string | undefined> {
  if (pod === undefined) return undefined;
  try {
    const response = await fetchFromPod(pod, '/empty-directory');
    const id = (await response.text()).trim();
    return response.ok && /^[0-9a-f]{32}$/.test(id) ? id : undefined;
  } catch {
    // The pod is still starting, or a network policy blocks its port.
    return undefined;
  }
}
