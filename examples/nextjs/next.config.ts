import type { NextConfig } from 'next';

export default { distDir: 'build' } satisfies NextConfig;
