/* Computes from the simulated blocks what a table must hold. It uses no code of the product. */
import type { SimulatedBlock } from "../../../server/devnet/simulated/view.ts"
import type { Chain } from "./chain.ts"
import type { Release } from "./releases.ts"

/** A match, as a table keeps it. */
export interface Fact {
  readonly network: string
  readonly monitor: string
  readonly block: number
  readonly hash: string
  readonly value: number
}

const nameOf = ({ network, monitor, block, hash, value }: Fact): string =>
  `${value} of ${monitor} in ${network} ${block} (${hash.slice(0, 8)})`

/** The matches of a release on the fork that ends with a block. */
const factsUpTo = ({ network, blocks, start }: Chain, last: SimulatedBlock, { monitors, from }: Release) => {
  const first = from === "beginning" ? start : from[network]
  const own = monitors.filter((monitor) => monitor.network === network)
  const facts: Array<Fact> = []
  for (let block = last; block.number >= first; block = blocks.byHash(block.parentHash)!) {
    for (const { address, data } of block.logs) {
      for (const { id } of own.filter(({ tokens }) => tokens.includes(Number(address))))
        facts.push({ network, monitor: id, block: block.number, hash: block.hash, value: Number(data) })
    }
  }
  return facts
}

const firstFew = (names: ReadonlySet<string>): string => `${names.size} [${[...names].slice(0, 4).join(", ")}]`

/** Null if the facts are the same. */
const differenceOf = (held: ReadonlyArray<Fact>, expected: ReadonlyArray<Fact>): string | null => {
  const [has, wants] = [new Set(held.map(nameOf)), new Set(expected.map(nameOf))]
  if (has.size < held.length) return `has ${held.length - has.size} matches twice`
  const [lacking, extra] = [wants.difference(has), has.difference(wants)]
  return lacking.size + extra.size === 0 ? null : `lacks ${firstFew(lacking)}, and has too many: ${firstFew(extra)}`
}

export class Oracle {
  readonly chains: ReadonlyArray<Chain>

  constructor(chains: ReadonlyArray<Chain>) {
    this.chains = chains
  }

  /** Changes with every block. Null while a network could take its abandoned fork for the chain. */
  get heads(): string | null {
    return this.chains.every(({ isLongest }) => isLongest)
      ? this.chains.map(({ blocks }) => blocks.head.hash).join()
      : null
  }

  differenceFromChains(held: ReadonlyArray<Fact>, release: Release): string | null {
    const expected = this.chains.flatMap((chain) => factsUpTo(chain, chain.blocks.head, release))
    return differenceOf(held, expected)
  }

  /** Compares the rows of one network with the fork of the last one. So a table that is behind passes, and a hole does not. */
  differenceFromFork(held: ReadonlyArray<Fact>, release: Release): string | null {
    const last = held.at(-1)!
    const chain = this.chains.find(({ network }) => network === last.network)!
    return differenceOf(held, factsUpTo(chain, chain.blocks.byHash(last.hash)!, release))
  }
}
