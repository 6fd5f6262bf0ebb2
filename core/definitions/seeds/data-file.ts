import { Predicate } from "effect"
import { pluralOf, type ResourceKind } from "../../model/resource.ts"

/*
 * Recognises data that lies among the seeds by mistake, such as a million addresses in monitors/. Checking each entry as
 * a definition would take minutes, and more memory than a server has.
 */

/** A key that every definition of a kind has. */
export const REQUIRED_KEY: Readonly<Record<ResourceKind, string>> = {
  network: "module",
  sink: "module",
  monitor: "selector",
  list: "values",
  route: "sinks",
  silence: "until",
  watch: "addresses",
}

/**
 * The length from which a text is tested before it is parsed. A shorter one is cheap to parse, which gives a more exact
 * message.
 */
const LONG_TEXT = 2 ** 20

/** Up to this many entries without the key get a problem each. */
const MAX_STRAYS = 100

/** Whether a long text can hold no definition. It is not parsed. */
export const isDataText = (kind: ResourceKind, text: string): boolean => {
  if (text.length < LONG_TEXT || new RegExp(`\\b${REQUIRED_KEY[kind]}["']?\\s*:`).test(text)) return false
  // A list may also be a plain array of its values.
  return kind !== "list" || /^\s*(?:\{|\[\s*[[{]|- \w+: )/.test(text)
}

/** Whether many entries of a parsed file cannot be definitions. */
export const hasDataEntries = (kind: ResourceKind, entries: ReadonlyArray<unknown>): boolean =>
  entries.filter((entry) => !Predicate.hasProperty(entry, REQUIRED_KEY[kind])).length > MAX_STRAYS

export const dataMessage = (kind: ResourceKind): string =>
  `it holds data, not ${pluralOf(kind)}, each of which has the keys id and ${REQUIRED_KEY[kind]}; addresses belong in a .txt or .csv file in lists/`

export const noResourceMessage = (kind: ResourceKind): string =>
  `it defines no ${kind}, which has the keys id and ${REQUIRED_KEY[kind]}; correct it, move the file out of ${pluralOf(kind)}/, or write [] in it if it is empty on purpose`
