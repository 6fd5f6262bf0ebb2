import type { NativeClient } from "./native.ts"

/** Ends a statement that is worth preparing. Connections that a program opened itself ignore it. */
export const PREPARED = " -- prepared"

/** Makes a connection prepare each marked statement once. Kysely passes only a statement's text and values. */
export const prepareMarked = (client: NativeClient): void => {
  const query = client.query.bind(client) as (...args: ReadonlyArray<unknown>) => ReturnType<NativeClient["query"]>
  const names = new Map<string, string>()
  client.query = (text: unknown, ...rest: ReadonlyArray<unknown>) => {
    if (typeof text !== "string" || !text.endsWith(PREPARED)) return query(text, ...rest)
    return query({ text, name: names.getOrInsertComputed(text, () => `blockwatcher_${names.size}`) }, ...rest)
  }
}
