import { type ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"

/** A scripted source whose events with the same name are one payment. */
export const payingSource = (feed: ScriptedFeed): ReturnType<typeof scriptedSource> => {
  const source = scriptedSource(feed)
  return { ...source, describe: (selector) => ({ ...source.describe(selector), paymentId: "name" }) }
}
