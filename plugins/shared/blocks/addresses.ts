import { Schema } from "effect"
import type { AddressFormat, Interest, ListView, Problem } from "../../../core/plugin/index.ts"
import { isListReference, ListReference } from "../../../core/plugin/index.ts"

/** One address or several, or the members of a list. */
export const Addresses = Schema.Union([Schema.String, Schema.Array(Schema.String), ListReference])
export type Addresses = typeof Addresses.Type

/** The addresses that a selector's key names itself. */
export const writtenAddresses = (written: Addresses | undefined): ReadonlyArray<string> =>
  written === undefined || isListReference(written) ? [] : typeof written === "string" ? [written] : written

/** What is wrong with the addresses of a selector's key. */
export const addressProblems = (
  path: string,
  written: Addresses | undefined,
  format: AddressFormat,
  noun = "an address",
): ReadonlyArray<Problem> => {
  if (Array.isArray(written) && written.length === 0)
    return [{ path, message: `the list is empty; name ${noun}, or leave the key out to match any` }]
  return writtenAddresses(written).flatMap((text, i) => {
    if (format.parse(text) !== null) return []
    const fault = format.fault?.(text) ?? "is not an address"
    return [{ path: typeof written === "string" ? path : `${path}.${i}`, message: `'${text}' ${fault}` }]
  })
}

/** Finds the interests that watch an address. Its cost grows with the number of lists, not with that of addresses. */
export class AddressIndex<Entry> {
  readonly #any: Array<Entry> = []
  readonly #byAddress = new Map<string, Array<Entry>>()
  readonly #byList: Array<{ readonly view: ListView; readonly entry: Entry }> = []
  readonly #parse: (text: string) => string | null

  /** @param parse gives the canonical form of an address */
  constructor(parse: (text: string) => string | null) {
    this.#parse = parse
  }

  /** @param written the key of the interest's selector; undefined for any address */
  add(entry: Entry, written: Addresses | undefined, { lists }: Pick<Interest<unknown>, "lists">): void {
    if (written === undefined) this.#any.push(entry)
    else if (isListReference(written)) this.#byList.push({ view: lists!(written), entry })
    for (const address of new Set(writtenAddresses(written).flatMap((text) => this.#parse(text) ?? []))) {
      this.#byAddress.getOrInsert(address, []).push(entry)
    }
  }

  /** Whether any interest names an address or a list. */
  get isSelective(): boolean {
    return this.#byAddress.size > 0 || this.#byList.length > 0
  }

  /** @param address canonical; null if there is none */
  find(address: string | null, primary: number): ReadonlyArray<Entry> {
    if (address === null) return this.#any
    const named = this.#byAddress.get(address)
    let found = named === undefined ? this.#any : [...this.#any, ...named]
    for (const { view, entry } of this.#byList) if (view.has(address, primary)) found = [...found, entry]
    return found
  }
}
