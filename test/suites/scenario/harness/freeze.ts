/**
 * Freezes a value that members exchange. Delivery in memory shares objects, so a core that modified a received message
 * could pass here and fail over a real connection.
 */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || Object.isFrozen(value)) return value;
  for (const part of Object.values(value)) deepFreeze(part);
  return Object.freeze(value);
}
