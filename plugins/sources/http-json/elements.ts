import { visit } from "jsonc-parser"
import type { Settings } from "./config.ts"
import { Digits, formatJson, isContainer, parseInteger, rounded } from "./json.ts"
import type { Page } from "./page.ts"
import { keysOf, type Path, valueAt } from "./path.ts"

const MAX_ELEMENTS = 10_000

/** A part of an id as text. The numbers `10` and `1.0e1` give the same text. */
const textOf = (value: unknown): string =>
  value instanceof Digits ? String(parseInteger(value.text) ?? value.text) : String(value)

const isBlank = (part: unknown) => part === null || part === "" || typeof part === "boolean"

/** The id for the values at the paths of `id`; null if they identify nothing. Only some of several may be blank. */
const idOf = (parts: ReadonlyArray<unknown>): string | null => {
  if (parts.every(isBlank) || parts.some((part) => part === undefined || isContainer(part))) return null
  return parts.length === 1
    ? textOf(parts[0])
    : JSON.stringify(parts.map((part) => (part === null ? null : textOf(part))))
}

/** Counts the members of the object at a path in the text, because parsing keeps only the last with each key. */
const countMembers = (text: string, path: Path): number => {
  const keys = keysOf(path)
  const isOnPath = (at: ReadonlyArray<string | number>) => at.every((key, i) => String(key) === keys[i])
  let count = 0
  visit(text, {
    onObjectBegin: (_offset, _length, _line, _column, at) => isOnPath(at()),
    onObjectProperty: (_key, _offset, _length, _line, _column, at) => {
      if (at().length === keys.length) count++
    },
  })
  return count
}

const USE_SEVERAL = "list several paths in id, which together identify an element"

export const tooMuch = (what: string): string =>
  `the answer has more than ${what}, and the rest is not read; narrow the query in url or body`

export interface Element {
  readonly id: string
  readonly json: unknown
  /** The number of the element's page, counted from 1. */
  readonly page: number
  /** The id under which release b9a265bb remembered the element, if that rounded a number in its id. */
  roundedId?: string | undefined
}

/** The elements of the pages of one answer. Messages name no id, because they must not quote the body. */
export class Elements {
  /** The elements by id. Of one that moved to a later page meanwhile, this holds the newer copy. */
  readonly byId = new Map<string, Element>()
  /** Why elements were lost, or null. */
  error: string | null = null
  /** Why elements may have been lost, or null. */
  warning: string | null = null
  readonly #byRoundedId = new Map<string, Element>()

  /** Adds the elements of a page. Returns why no more pages should be read, or null. */
  add({ json, text }: Page, page: number, items: Path, idPaths: Settings["idPaths"]): string | null {
    const found = valueAt(json, items)
    if (!isContainer(found)) return `the answer has no list at ${JSON.stringify(items)}, and no object; check items`
    const keys = Array.isArray(found) ? null : Object.keys(found)
    if (keys !== null && countMembers(text, items) > keys.length)
      this.error ??= `members of page ${page} have the same key, so only the last is read; ask the service for a list`
    for (const [i, json] of (Array.isArray(found) ? found : Object.values(found)).entries()) {
      const parts = idPaths?.map((path) => valueAt(json, path))
      const id = parts === undefined ? keys?.[i] : idOf(parts)
      if (id === undefined) return `${JSON.stringify(items)} is a list; set id to the path that identifies an element`
      if (id === null) {
        const paths = idPaths!.map((path) => JSON.stringify(path)).join(" and ")
        this.error ??= `elements without a string or number at ${paths} are skipped; check id`
        continue
      }
      if (this.byId.size === MAX_ELEMENTS && !this.byId.has(id)) return tooMuch(`${MAX_ELEMENTS} elements`)
      const element: Element = { id, json, page }
      if (parts?.length === 1 && parts[0] instanceof Digits) this.#setRoundedId(element, String(rounded(parts[0])))
      this.#checkRepeat(element)
      this.byId.set(id, element)
    }
    return null
  }

  /**
   * Gives an element its rounded id. Of the elements whose ids round alike only the last keeps it, because that one was
   * remembered.
   */
  #setRoundedId(element: Element, roundedId: string): void {
    const before = this.#byRoundedId.get(roundedId)
    if (before !== undefined) before.roundedId = undefined
    this.#byRoundedId.set(roundedId, element)
    if (roundedId !== element.id) element.roundedId = roundedId
  }

  /**
   * Reports an element whose id was read before. Pages shift while they are read, so an element may return on a later
   * page, and may have changed meanwhile.
   */
  #checkRepeat({ id, json, page }: Element): void {
    const before = this.byId.get(id)
    if (before === undefined) return
    const differs = formatJson(before.json) !== formatJson(json)
    if (before.page === page && differs)
      this.error ??= `different elements of page ${page} have the same id, so only the last is read; ${USE_SEVERAL}`
    else if (before.page === page)
      this.warning ??= `equal elements of page ${page} have the same id, and count as one; if they are several, ask the service for a field that tells them apart`
    else if (differs)
      this.warning ??= `different elements of pages ${before.page} and ${page} have the same id, so only the last is read; if this lasts, ${USE_SEVERAL}`
  }
}
