import { getHeapStatistics } from "node:v8"
import { type CST, isAlias, isMap, isScalar, isSeq, Lexer, type ParsedNode, Parser, type YAMLMap } from "yaml"
import { Predicate } from "effect"
import { jsonSize } from "../../model/json-size.ts"
import { isTooDeep, MAX_NESTING, tooDeep } from "../../model/nesting.ts"
import { MAX_DEFINITION_BYTES } from "../../model/resource.ts"
import { Unreadable } from "./document.ts"

/** How often the aliases of a file may be expanded. One inside an anchor counts at each use of that anchor. */
const MAX_EXPANSIONS = 250_000

/** Twice what the library keeps for each word, sign and space, so that half of the heap stays free. */
const HEAP_PER_LEXEME = 600

/** Parses a text, and stops where it is too deep or too large for the steps that follow. Throws `Unreadable`. */
export function* tokensOf(text: string): Generator<CST.Token> {
  const parser = new Parser()
  const heap = getHeapStatistics().heap_size_limit
  let needed = 0
  for (const lexeme of new Lexer().lex(text)) {
    needed += HEAP_PER_LEXEME
    if (needed > heap) {
      const advice = "write it as JSON, move its addresses to a .txt list, or raise Node's --max-old-space-size"
      throw new Unreadable(parser.offset, `it is too large for a heap of ${Math.round(heap / 2 ** 20)} MiB; ${advice}`)
    }
    yield* parser.next(lexeme)
    // The stack also holds the document and a scalar.
    if (parser.stack.length > MAX_NESTING + 2) throw new Unreadable(parser.offset, `it ${tooDeep()}`)
  }
  yield* parser.end()
}

interface Anchored {
  readonly value: unknown
  /** The aliases that one use of it expands. */
  readonly expansions: number
  bytes?: number
}

/**
 * Turns the documents of one file into JSON values, in linear time. The library's own conversion searches the document
 * for each alias, and does not limit the size of what aliases expand to.
 */
export class YamlValues {
  readonly #anchors = new Map<string, Anchored>()
  #expansions = 0
  #bytes = 0

  /** Every alias must have an anchor that ends before it. Throws `Unreadable`. */
  of(root: ParsedNode | null): unknown {
    const value = this.#value(root)
    if (isTooDeep(value)) throw new Unreadable(root!.range[0], `it ${tooDeep()}`)
    return value
  }

  #value(node: ParsedNode | null): unknown {
    if (node === null) return null
    if (isAlias(node)) return this.#expand(this.#anchors.get(node.source)!, node.range[0])
    const { anchor } = node
    const [before, outer] = [this.#expansions, anchor === undefined ? undefined : this.#anchors.get(anchor)]
    const value = isSeq(node)
      ? node.items.map((item) => this.#value(item))
      : isMap(node)
        ? this.#object(node)
        : node.value
    // An anchor of the same name inside this node comes later, so it stays.
    if (anchor !== undefined && this.#anchors.get(anchor) === outer)
      this.#anchors.set(anchor, { value, expansions: 1 + this.#expansions - before })
    return value
  }

  #expand(anchored: Anchored, offset: number): unknown {
    this.#expansions += anchored.expansions
    this.#bytes += anchored.bytes ??= jsonSize(anchored.value, MAX_DEFINITION_BYTES)
    if (this.#expansions <= MAX_EXPANSIONS && this.#bytes <= MAX_DEFINITION_BYTES) return anchored.value
    throw new Unreadable(
      offset,
      `its aliases expand to more than ${MAX_EXPANSIONS} copies or ${MAX_DEFINITION_BYTES / 2 ** 20} MiB, which is the limit`,
    )
  }

  #object({ items }: YAMLMap.Parsed): unknown {
    const members = new Map<string, unknown>()
    for (const pair of items) {
      const key = String(this.#value(pair.key) ?? "")
      const value = this.#value(pair.value)
      if (key !== "<<" || !isScalar(pair.key) || pair.key.type !== "PLAIN") {
        members.set(key, value)
        continue
      }
      for (const merged of Array.isArray(value) ? value : [value]) {
        if (!Predicate.isObject(merged)) throw new Unreadable(pair.key.range[0], "<< takes a map, or a list of maps")
        for (const [name, member] of Object.entries(merged)) if (!members.has(name)) members.set(name, member)
      }
    }
    return Object.fromEntries(members)
  }
}
