/** A temporary namespace in the Kubernetes cluster that the environment names. The current context is never used. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Child } from '../../../support/processes/child.js';

/** Returns a variable that the test cannot run without. */
export function required(variable: string): string {
  const value = process.env[variable] ?? '';
  if (value === '') throw new Error(`${variable} is not set: see docs/testing/README.md#real-pods`);
  return value;
}

export class Namespace {
  readonly name = `fencepost-test-${randomBytes(3).toString('hex')}`;
  readonly #flags = ['--kubeconfig', required('KUBE_TEST_CONFIG'), '--namespace', this.name];
  readonly #context = required('KUBE_TEST_CONTEXT');

  kubectl(...args: string[]): Promise<string> {
    return this.#run('kubectl', ['--context', this.#context, ...args]);
  }

  helm(...args: string[]): Promise<string> {
    const program = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');
    return this.#run(program, ['--kube-context', this.#context, ...args]);
  }

  /** Creates an object of the core API group. */
  async create(kind: string, name: string, spec: object): Promise<void> {
    const manifest = JSON.stringify({ apiVersion: 'v1', kind, metadata: { name }, spec });
    await this.#run('kubectl', ['--context', this.#context, 'create', '--filename=-'], manifest);
  }

  /** Returns the state of all pods and the end of their logs, to explain a failure. */
  async describe(): Promise<string> {
    const logs = ['logs', '--selector=!none', '--all-containers', '--prefix', '--ignore-errors', '--tail=40'];
    const commands = [['get', 'pods,pvc'], ['events', '--types=Warning'], logs];
    return (await Promise.all(commands.map((args) => this.kubectl(...args).catch(String)))).join('\n');
  }

  async #run(program: string, args: string[], input = ''): Promise<string> {
    // Variables such as HELM_KUBEAPISERVER would override the named cluster.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(HELM_)?KUBE/.test(name)));
    const child = new Child(program, [...this.#flags, ...args], { env, stdio: 'pipe', timeout: 900_000 });
    child.process.stdin?.end(input);
    return (await child.success()).stdout.trim();
  }
}
