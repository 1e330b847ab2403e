/** UTF-8 for the deterministic modules, which are compiled without the types of Node.js and of the DOM. */

/** Both platforms have this global. */
declare const TextEncoder: new () => { encode(text: string): Uint8Array };

const encoder = new TextEncoder();

/** Returns the number of bytes that {@link encodeUtf8} produces for `text`. */
export function utf8Length(text: string): number {
  let bytes = 0;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) bytes += 1;
    else if (unit < 0x800) bytes += 2;
    else if (unit >= 0xd800 && unit < 0xdc00) {
      bytes += 4;
      i++;
    } else bytes += 3;
  }
  return bytes;
}

/** Returns the UTF-8 bytes of `text`. A lone surrogate becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Invalid UTF-8 decodes to U+FFFD or lone surrogates. Accepting those could make two different names equal. */
export function isCleanString(text: string): boolean {
  return text === '' || (text.isWellFormed() && !text.includes('\ufffd'));
}
