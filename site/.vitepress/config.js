/** `npm run docs:site` writes the pages and `site.json` into `.cache/pages`, and then runs VitePress. */
import { readFileSync } from 'node:fs';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { tabsMarkdownPlugin } from 'vitepress-plugin-tabs';

/** @type {{ version: string, sidebar: import('vitepress').DefaultTheme.Sidebar }} */
const { version, sidebar } = JSON.parse(readFileSync('.cache/pages/site.json', 'utf8'));

export default defineConfig({
  title: 'Fencepost',
  description: 'Leases with fencing tokens, and guards that reject a stale holder',
  lang: 'en-GB',
  srcDir: '.cache/pages',
  cacheDir: '.cache/vite',
  head: [['link', { rel: 'icon', href: '/icon.svg' }]],
  // Otherwise, every page would contain the list of all pages.
  metaChunk: true,
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'Contents', link: '/docs/README' },
      { text: 'Glossary', link: '/docs/glossary' },
      { text: version, link: '/CHANGELOG' },
    ],
    sidebar,
    outline: [2, 3],
    search: { provider: 'local', options: { detailedView: true } },
  },
  markdown: {
    // Links to headings must work here as they do in a repository's viewer.
    anchor: { slugify: (title) => slug(title) },
    // Braces at the end of a line are text.
    attrs: { disable: true },
    config(markdown) {
      // @ts-expect-error VitePress bundles older types of markdown-it than the plugin's.
      markdown.use(tabsMarkdownPlugin);
      const { rules } = markdown.renderer;
      const { escapeHtml } = markdown.utils;
      const { fence } = rules;
      // Without `v-pre`, Vue would evaluate double braces.
      rules.code_inline = (tokens, index) => `<code v-pre>${escapeHtml(tokens[index].content)}</code>`;
      rules.fence = (tokens, index, ...rest) => {
        const { info, content } = tokens[index];
        if (info === 'mermaid') return `<Diagram source="${escapeHtml(content)}" />`;
        return fence?.(tokens, index, ...rest) ?? '';
      };
      // The theme styles only fenced blocks, so indented ones are rendered like those.
      rules.code_block = rules.fence;
      // On a phone, the style stacks a row's cells, and puts the column's heading before each.
      markdown.core.ruler.push('label_cells', ({ tokens }) => {
        /** @type {string[]} */
        let headings = [];
        let column = 0;
        for (const [index, token] of tokens.entries()) {
          if (token.type === 'table_open') headings = [];
          if (token.type === 'tr_open') column = 0;
          if (token.type === 'th_open')
            headings.push((tokens[index + 1].children ?? []).map(({ content }) => content).join(''));
          if (token.type === 'td_open') token.attrSet('data-heading', headings[column++]);
        }
      });
    },
  },
});
