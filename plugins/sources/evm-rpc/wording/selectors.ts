import { firstFew, type WordedSelector } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import { addressValue, type Value } from "../../../shared/worded-values.ts"
import { isOwn } from "../selectors/reads/request.ts"
import type { Selector } from "../selectors/selector.ts"
import { type Context, onlyAddress } from "./context.ts"

/** What the events of a selector are called, and where they happen. */
export const wordSelector = (selector: Selector, context: Context): WordedSelector => {
  const fields: Array<Value> = []
  const at = (preposition: string, name: string, written: unknown): ReadonlyArray<string> => {
    const address = onlyAddress(written)
    if (address === undefined) return []
    fields.push(addressValue(name, evmAddress.format(address), context))
    return [`${preposition} ${fields.at(-1)!.short}`]
  }
  const worded = (one: string, many: string, ...places: ReadonlyArray<ReadonlyArray<string>>) => ({
    one,
    many,
    place: places.flat().join(" "),
    fields,
  })
  const names = [...new Set(context.selected.items.map(({ name }) => name))]
  const name = names.length > 0 && names.length <= 3 ? names.join(" or ") : undefined
  switch (selector.kind) {
    case "event": {
      const { from, to, ...others } = selector.args ?? {}
      const filters = Object.keys({
        ...others,
        ...(from !== undefined && !onlyAddress(from) && { from }),
        ...(to !== undefined && !onlyAddress(to) && { to }),
      })
      return worded(
        name ?? "event",
        name === "Transfer" ? "transfers" : `${name ?? ""} events`.trim(),
        at("from", "From", from),
        at("to", "To", to),
        at("on", "Contract", selector.address),
        filters.length === 0 ? [] : [`(filtered by ${firstFew(filters, 3)})`],
      )
    }
    case "call": {
      const of = name === undefined ? "" : ` of ${name}`
      return worded(`call${of}`, `calls${of}`, at("on", "Contract", selector.address))
    }
    case "transaction": {
      const noun = selector.depth === "any" ? "call" : "transaction"
      const ends = [at("from", "From", selector.from), at("to", "To", selector.to)]
      return worded(noun, `${noun}s`, ...ends, at("involving", "Account", selector.involves))
    }
    case "native_transfer":
      return worded("transfer", "transfers", at("from", "From", selector.from), at("to", "To", selector.to))
    case "block":
      return worded("block", "blocks")
    case "state": {
      const { each } = selector
      if (each !== undefined && "queue" in each)
        return worded("waiting call", "waiting calls", at("in", "Contract", each.address))
      const reads = [...context.selected.reads.values()].filter(({ isOptional }) => !isOptional)
      const of = ` of ${firstFew(
        reads.map((read) => read.name),
        3,
      )}`
      const addresses = [...new Set(reads.map((read) => (isOwn(read) ? read.address : null)))]
      return worded(`sample${of}`, `samples${of}`, at("on", "Contract", addresses))
    }
  }
}
