import { once } from "node:events"
import { evmFunction } from "../../../plugins/sources/evm-rpc/index.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import type { Simulation } from "../simulation.ts"
import { balanceAt } from "./events.ts"
import { functionMonitors } from "./function-monitors.ts"
import { RULES_SINK, VAULT } from "./monitors.ts"

/*
 * Every delivered value, also in `previous` and in matches that were retracted later, must be an answer for its own block
 * and arguments, and the only one that is ever delivered for them. The oracle computes the expected matches and alerts
 * from these values.
 */

const questionOf = ({ hash }: { readonly hash: string }, account: string) => `${hash} ${account.toLowerCase()}`

/** A plugin's function that throws, hangs and never gives the same answer twice, and the oracle for its values. */
export class Quotes {
  /** The question of each answer. An answer is its index here. */
  readonly #answered: Array<string> = []
  readonly #delivered = new Map<string, number>()
  readonly #blocks = new Set<string>()
  readonly #simulation: Simulation

  constructor(simulation: Simulation) {
    this.#simulation = simulation
  }

  /** Their oracles need the values that `check` collects. */
  readonly monitors = functionMonitors((block, account) => this.#delivered.get(questionOf(block, account)) ?? NaN)

  readonly plugin = evmFunction({
    signature: "function quote(address account) returns (uint256)",
    run: async ([account], { block, client, signal }): Promise<bigint> => {
      const simulation = this.#simulation
      // Only a block's first run fails, so that no read is given up and every match is required.
      const luck = this.#blocks.has(block.hash) ? 1 : new Random(simulation.seed, block.hash).next()
      this.#blocks.add(block.hash)
      if (luck < 0.03) {
        simulation.log(`quote hangs in ${block.number}`)
        await once(signal, "abort")
        return BigInt(this.#answered.push("a run that was given up") - 1)
      }
      if (luck < 0.1) return -1n
      if (luck < 0.3) throw new Error("simulated")
      const known = simulation.chain.byHash(block.hash)
      const isRight =
        account.toLowerCase() !== VAULT.toLowerCase() ||
        !known ||
        (await client.getBalance({ address: account })) === balanceAt(known, VAULT)
      simulation.log(`quote answers ${this.#answered.length} for ${block.number} ${questionOf(block, account)}`)
      return BigInt(this.#answered.push(isRight ? questionOf(block, account) : "the state of another block") - 1)
    },
  })

  /** Checks every value that was ever delivered, also in matches that were retracted since. */
  check(): void {
    const matches = this.#simulation.receivers.get(RULES_SINK.id)!.accepted.map(({ body }) => JSON.parse(body))
    for (const { type, monitor, event } of matches) {
      if (type !== "match" || !this.monitors.some(({ id }) => id === monitor)) continue
      // The event of an absence is made by its gate, and has no reads.
      if (event.kind === "absence") continue
      for (const { block, args, reads } of event.previous ? [event.previous, event] : [event]) {
        const [question, value] = [questionOf(block, args?.from ?? VAULT), Number(reads.x ?? NaN)]
        const first = this.#delivered.get(question) ?? value
        this.#delivered.set(question, first)
        const place = `${monitor}: block ${block.number} ${question}`
        if (this.#answered[value] !== question)
          this.#simulation.violation(`${place} has the answer to ${this.#answered[value] ?? "nothing"}`)
        else if (value !== first) this.#simulation.violation(`${place} has two values, ${first} and ${value}`)
      }
    }
  }
}
