/** Builds and updates the DOM. A string always becomes escaped text, so no holder can add markup or reorder a row. */
import { printable } from '../model/format.js';

/** A child of an element. `false` and undefined add nothing. */
export type Child = Node | string | false | undefined;

/** Attributes by name. A name that starts with `--` sets a CSS variable, because the CSP forbids style attributes. */
export type Attributes = Readonly<Record<string, string | undefined>>;

const SVG_TAGS = new Set(['svg', 'path']);

/** Creates an element. `name` is a tag with optional classes, such as `td.number`. */
export function h(name: string, attributes: Attributes = {}, ...children: Child[]): Element {
  const [tag = '', ...classes] = name.split('.');
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS('http://www.w3.org/2000/svg', tag)
    : document.createElement(tag);
  element.classList.add(...classes);
  for (const [key, value] of Object.entries(attributes)) {
    if (value === undefined) continue;
    if (key.startsWith('--')) element.style.setProperty(key, value);
    else element.setAttribute(key, printable(value));
  }
  for (const child of children)
    if (child !== false && child !== undefined) element.append(typeof child === 'string' ? printable(child) : child);
  return element;
}

/** Returns an element of `index.html`. */
export function byId(id: string): HTMLElement {
  const element = document.getElementById(id);
  if (element === null) throw new Error(`the page has no element #${id}`);
  return element;
}

/**
 * Makes the content of the element `id` equal to `children`. Existing nodes are changed in place, which keeps the focus,
 * the text selection and the scroll position. A node with `data-key` is reused only for the same key.
 */
export function render(id: string, ...children: Child[]): void {
  patchChildren(byId(id), h('div', {}, ...children));
}

function identityOf(node: Node): string {
  return `${node.nodeName} ${(node instanceof Element ? node.getAttribute('data-key') : null) ?? ''}`;
}

function patchChildren(target: Node, source: Node): void {
  const wanted = [...source.childNodes];
  const identities = new Set(wanted.map(identityOf));
  for (const child of [...target.childNodes]) if (!identities.has(identityOf(child))) child.remove();
  let current = target.firstChild;
  for (const node of wanted) {
    if (current !== null && identityOf(current) === identityOf(node)) {
      if (!current.isEqualNode(node)) patch(current, node);
      current = current.nextSibling;
    } else target.insertBefore(node, current);
  }
  while (target.childNodes.length > wanted.length) target.lastChild?.remove();
}

function patch(target: Node, source: Node): void {
  if (!(target instanceof Element && source instanceof Element)) {
    target.nodeValue = source.nodeValue;
    return;
  }
  for (const name of target.getAttributeNames()) if (!source.hasAttribute(name)) target.removeAttribute(name);
  for (const { name, value } of source.attributes) {
    if (target.getAttribute(name) === value) continue;
    if (name === 'style') (target as HTMLElement).style.cssText = value;
    else target.setAttribute(name, value);
  }
  patchChildren(target, source);
}
