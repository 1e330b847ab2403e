import js from '@eslint/js';
import { defineConfig, globalIgnores } from 'eslint/config';
import tseslint from 'typescript-eslint';

// The core must be deterministic, so it may use no clock, randomness, locale or promise.
const pure = ['src/{base,raft,lease,replica,bootstrap}/**/*.ts'];

const eagerMessage = {
  selector: "CallExpression[callee.name='assert'] > TemplateLiteral.arguments[expressions.length>0]",
  message: 'Pass a function. Building the message on every call costs more than the check.',
};

// An import rule sees files, but not which of their members are used.
const PRIVATE_GRPC_NAME =
  '/^(experimental([A-Z].*)?|_isSecure|_equals|_create[A-Z].*|_get[A-Z].*|http2Servers|internalChannel|(to|from)Http2Headers|customCredentials)$/';
const privateGrpc = {
  selector: `Identifier[name=${PRIVATE_GRPC_NAME}], Literal[value=${PRIVATE_GRPC_NAME}]`,
  message: 'Only src/grpc-internals may use a private or experimental part of grpc-js.',
};

const TEXT = '/^(details|why|message)$/';
const branchOnWording = {
  selector: [
    `MemberExpression[property.name=/^(startsWith|endsWith|includes|indexOf|match|search)$/]:matches([object.name=${TEXT}], [object.property.name=${TEXT}])`,
    `CallExpression[callee.property.name=/^(test|exec)$/]:matches([arguments.0.name=${TEXT}], [arguments.0.property.name=${TEXT}])`,
  ].join(', '),
  message: 'Branch on a tag, not on wording. src/grpc-internals/status-text.ts turns the texts of grpc-js into tags.',
};

export default defineConfig(
  globalIgnores([
    'dist/',
    'coverage/',
    'src/*/generated/',
    '.fencepost/',
    '**/.cache/',
    'examples/*/build/',
    'clients/java/**/target/',
  ]),
  js.configs.recommended,
  {
    files: ['**/*.ts'],
    extends: [tseslint.configs.strictTypeChecked, tseslint.configs.stylisticTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: {
      '@typescript-eslint/no-floating-promises': ['error', { checkThenables: true, ignoreVoid: false }],
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        {
          allowDefaultCaseForExhaustiveSwitch: false,
          considerDefaultExhaustiveForUnions: false,
          requireDefaultForNonUnion: true,
        },
      ],
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
      '@typescript-eslint/triple-slash-reference': ['error', { lib: 'never', path: 'never', types: 'never' }],
      // Loops over the bytes of every record run several times faster by index.
      '@typescript-eslint/prefer-for-of': 'off',
      'no-restricted-syntax': ['error', eagerMessage],
      'no-duplicate-imports': 'error',
      'max-lines': ['error', { max: 600, skipBlankLines: true }],
    },
  },
  {
    // The guards implement their deprecated calls, and tests use them. The option `allow` misses an implementation.
    files: ['src/guard/**/*.ts', 'test/**/*.ts'],
    rules: { '@typescript-eslint/no-deprecated': 'off' },
  },
  {
    files: ['src/**/*.ts'],
    ignores: ['src/grpc-internals/**'],
    rules: { 'no-restricted-syntax': ['error', eagerMessage, privateGrpc] },
  },
  {
    files: ['src/{client,transport,server/grpc,guard/grpc}/**/*.ts'],
    rules: { 'no-restricted-syntax': ['error', eagerMessage, privateGrpc, branchOnWording] },
  },
  {
    files: pure,
    rules: {
      'no-restricted-globals': [
        'error',
        'Date',
        'performance',
        'Atomics',
        'WeakRef',
        'FinalizationRegistry',
        'Intl',
        'globalThis',
        'Promise',
      ],
      'no-restricted-properties': ['error', { object: 'Math', property: 'random' }],
      'no-restricted-syntax': [
        'error',
        eagerMessage,
        { selector: "MemberExpression[object.name='Math'][computed=true]", message: 'Name the Math function.' },
        { selector: "VariableDeclarator[init.name='Math']", message: 'Name the Math function.' },
        { selector: 'Identifier[name=/^(toLocale|localeCompare)/]', message: 'Depends on the locale of the host.' },
        { selector: ':function[async=true]', message: 'Pure code is synchronous.' },
      ],
    },
  },
  {
    files: ['src/dashboard/**/*.ts'],
    rules: {
      // The content security policy rejects these too, but only in browsers that support Trusted Types.
      'no-restricted-properties': [
        'error',
        ...['innerHTML', 'outerHTML', 'insertAdjacentHTML', 'setHTMLUnsafe'].map((property) => ({
          property,
          message: 'Holders and metadata must stay text. Build elements with views/dom.ts.',
        })),
      ],
    },
  },
  {
    files: ['**/*.js', '**/*.cjs'],
    extends: [tseslint.configs.disableTypeChecked],
    languageOptions: {
      globals: {
        process: 'readonly',
        console: 'readonly',
        module: 'writable',
        setTimeout: 'readonly',
        clearTimeout: 'readonly',
        URL: 'readonly',
        fetch: 'readonly',
        performance: 'readonly',
        AbortController: 'readonly',
        AbortSignal: 'readonly',
        setImmediate: 'readonly',
        setInterval: 'readonly',
        clearInterval: 'readonly',
        Buffer: 'readonly',
      },
    },
  },
);
