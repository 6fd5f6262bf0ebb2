import { type ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"

/** A scripted source whose events with the same value at this path are one payment. */
export const payingSource = (
  feed: ScriptedFeed,
  paymentId: "name" | "block.hash",
): ReturnType<typeof scriptedSource> => {
  const source = scriptedSource(feed)
  return { ...source, describe: (selector) => ({ ...source.describe(selector), paymentId }) }
}
