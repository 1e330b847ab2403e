/** The declarations of connect-es use this name from the DOM library, which @types/node does not declare. */
type HeadersInit = NonNullable<ConstructorParameters<typeof Headers>[0]>;
