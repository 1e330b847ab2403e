/** The project's own lint rules, as a plug-in for oxlint. `.oxlintrc.json` says where each rule applies. */

/** @typedef {{ report(problem: { node: unknown, message: string }): void }} Context */

/**
 * Returns a rule that reports every syntax node which matches one of the selectors.
 * @param {string} message
 * @param {...string} selectors in the syntax of esquery
 * @returns {{ create(context: Context): Record<string, (node: unknown) => void> }}
 */
function forbid(message, ...selectors) {
  return {
    create: (context) => ({
      [selectors.join(', ')]: (node) => {
        context.report({ node, message });
      },
    }),
  };
}

const PRIVATE_GRPC_NAME =
  '/^(experimental([A-Z].*)?|_isSecure|_equals|_create[A-Z].*|_get[A-Z].*|http2Servers|internalChannel|(to|from)Http2Headers|customCredentials)$/';

/** The names of the variables and properties that hold a text for people. */
const TEXT = '/^(details|why|message)$/';

export default {
  meta: { name: 'fencepost' },
  rules: {
    'eager-message': forbid(
      'Pass a function. Building the message on every call costs more than the check.',
      "CallExpression[callee.name='assert'] > TemplateLiteral.arguments[expressions.length>0]",
    ),
    // An import rule sees files, but not which of their members are used.
    'private-grpc': forbid(
      'Only src/wire/grpc-internals may use a private or experimental part of grpc-js.',
      `Identifier[name=${PRIVATE_GRPC_NAME}]`,
      `Literal[value=${PRIVATE_GRPC_NAME}]`,
    ),
    'branch-on-wording': forbid(
      'Branch on a tag, not on wording. src/wire/grpc-internals/status-text.ts turns the texts of grpc-js into tags.',
      `MemberExpression[property.name=/^(startsWith|endsWith|includes|indexOf|match|search)$/]:matches([object.name=${TEXT}], [object.property.name=${TEXT}])`,
      `CallExpression[callee.property.name=/^(test|exec)$/]:matches([arguments.0.name=${TEXT}], [arguments.0.property.name=${TEXT}])`,
    ),
    // These two forms would hide `Math.random` from the rule that forbids it.
    'computed-math': forbid(
      'Name the Math function.',
      "MemberExpression[object.name='Math'][computed=true]",
      "VariableDeclarator[init.name='Math']",
    ),
    locale: forbid('Depends on the locale of the host.', 'Identifier[name=/^(toLocale|localeCompare)/]'),
    async: forbid('Pure code is synchronous.', ':function[async=true]'),
  },
};
