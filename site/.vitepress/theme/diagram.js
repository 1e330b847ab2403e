/** Draws a Mermaid block. The site carries Mermaid as one prebuilt script, which only pages with a diagram load. */
/// <reference types="vitepress/client" />
import mermaidUrl from '@mermaid-js/tiny/dist/mermaid.tiny.js?url';
import { useData } from 'vitepress';
import { defineComponent, h, onMounted, ref, watch } from 'vue';

/**
 * @typedef {object} Mermaid
 * @property {(options: object) => void} initialize
 * @property {(id: string, source: string) => Promise<{ svg: string }>} render
 */

/** @type {Promise<Mermaid> | undefined} */
let loading;
let drawings = 0;

/** @returns {Promise<Mermaid>} */
function loadMermaid() {
  const { document } = globalThis;
  return new Promise((resolve, reject) => {
    const script = document.createElement('script');
    script.src = mermaidUrl;
    script.onload = () => resolve(Reflect.get(globalThis, 'mermaid'));
    script.onerror = () => reject(new Error(`cannot load ${mermaidUrl}`));
    document.head.append(script);
  });
}

export const Diagram = defineComponent({
  props: { source: { type: String, required: true } },
  setup(props) {
    const { isDark } = useData();
    const svg = ref('');
    const draw = async () => {
      loading ??= loadMermaid();
      const mermaid = await loading;
      // With narrow columns, the home page's diagram fits a phone.
      const sequence = { width: 90, actorMargin: 10, diagramMarginX: 4, mirrorActors: false };
      mermaid.initialize({ startOnLoad: false, theme: isDark.value ? 'dark' : 'neutral', sequence });
      svg.value = (await mermaid.render(`diagram-${drawings++}`, props.source)).svg;
    };
    onMounted(draw);
    watch(isDark, draw);
    return () =>
      svg.value === ''
        ? h('pre', { class: 'diagram' }, props.source)
        : h('div', { class: 'diagram', innerHTML: svg.value });
  },
});
