import { Effect } from "effect"
import { changed, lacks } from "../reading/block-reads.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { headersOrNull } from "../reading/gaps.ts"
import type { Header } from "../wire/header.ts"

/** The headers of the fork that ends in one block. Each request checks that the node still has that block. */
export class Fork {
  readonly end: Header
  readonly #chain: Chain
  readonly #known: Map<number, Header>

  /** `known` has linked headers of the fork, oldest first. The last one is its end. */
  constructor(chain: Chain, known: ReadonlyArray<Header>) {
    this.end = known.at(-1)!
    this.#chain = chain
    this.#known = new Map(known.map((header) => [header.number, header]))
  }

  /** Returns the headers of these blocks. Fails if no node has them all. */
  readonly headers = Effect.fnUntraced(function* (this: Fork, numbers: ReadonlyArray<number>) {
    const unknown = numbers.filter((number) => !this.#known.has(number))
    if (unknown.length > 0) yield* this.#fetch(unknown)
    return numbers.map((number) => this.#known.get(number)!)
  })

  /** Returns the header of an earlier block, or null if it is older than anything that the nodes have. */
  earlier(number: number): Reading<Header | null> {
    return Effect.map(this.allEarlier([number]), ([header]) => header ?? null)
  }

  allEarlier(numbers: ReadonlyArray<number>): Reading<ReadonlyArray<Header | null>> {
    return this.headers(numbers).pipe(
      Effect.catchTag("RpcFailure", (failure) =>
        failure.kind === "missing" ? this.#fetch([], numbers) : Effect.fail(failure),
      ),
      Effect.map(() => numbers.map((number) => this.#known.get(number) ?? null)),
    )
  }

  /** Checks that the fork is still the chain. Fails if the nodes are down or have left it. */
  get verify(): Reading<void> {
    return this.#fetch([])
  }

  #fetch(required: ReadonlyArray<number>, optional: ReadonlyArray<number> = []): Reading<void> {
    const { number, hash } = this.end
    return this.#chain.nodes.use((node) =>
      Effect.flatMap(headersOrNull(node, [...required, ...optional, number]), (headers) => {
        if (headers.at(-1)?.hash !== hash) return changed(node, `the node does not have the same block ${number}`)
        const absent = required.find((_, i) => headers[i] === null)
        if (absent !== undefined) return lacks(node, absent)
        for (const header of headers) if (header !== null) this.#known.set(header.number, header)
        return Effect.void
      }),
    )
  }
}
